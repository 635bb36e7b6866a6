"""Every node shows the age and outcome of the last backup."""

import json
import re
import urllib.request

from harness import SLOWNESS, wait_until
from test_backup import BackupCase

SOON = 20 * SLOWNESS


def fetch(node, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{node.entry['http_port']}/{path}", timeout=10 * SLOWNESS) as answer:
        return answer.read().decode()


def metrics(node):
    return {name: float(value) for name, value in re.findall(r"^crema_backup_(\w+) (\S+)", fetch(node, "metrics"), re.MULTILINE)}


class LastBackup(BackupCase):
    def wait_for(self, nodes, **fields):
        for node in nodes:
            wait_until(lambda: fields.items() <= node.status().get("backup", {}).items(), SOON, f"{node.name} shows {fields}")

    def test_every_node_shows_the_last_backup_also_after_restarts(self):
        cluster = self.cluster()
        n1, n2, n3 = cluster
        self.assertNotIn("backup", n1.status())
        self.assertEqual(metrics(n1), {"late": 0, "failed": 0, "excepted": 0})
        self.crema(cluster, "backup", cluster.file, code=1)
        self.wait_for(cluster, outcome="failed", failed=False, late=False)  # The cluster has never had a backup.

        n3.terminate()
        self.crema(cluster, "backup", "backups")
        self.wait_for([n1, n2], outcome="complete", failed=False, late=False, late_after_ms=26 * 3600 * 1000)
        self.assertRegex(n2.ctl("status").stdout, r"the last backup was complete, \d+ m?s ago\n")
        self.assertEqual(json.loads(fetch(n2, "status"))["backup"]["outcome"], "complete")

        # The node that was told is down when the absent one returns.
        n1.terminate()
        n2.terminate()
        n2.start()
        n3.start()
        cluster.wait_ready()
        self.wait_for([n2, n3], outcome="complete")

        self.crema(cluster, "backup", "backups", "--list")
        self.crema(cluster, "backup", cluster.file, "--late-after", "1s", code=1)
        self.wait_for([n2, n3], outcome="failed", failed=True, late=True)
        self.assertRegex(n3.ctl("status").stdout,
                         r"the last backup failed, .* ago; the last complete one is .* old;\s+the next one is late")
        found = metrics(n3)
        self.assertEqual((found["late"], found["failed"]), (1, 1))
        self.assertGreater(found["age_seconds"], 1)

        n1.start()
        cluster.wait_ready()
        self.crema(cluster, "backup", "backups", "--late-after", "8d")
        self.wait_for(cluster, outcome="complete", failed=False, late=False)
        self.crema(cluster, "backup", "backups")
        self.wait_for(cluster, late_after_ms=8 * 86400 * 1000)

    def test_an_exception_is_shown_until_a_backup_has_none(self):
        cluster = self.cluster(buckets=[{"name": "feed", "db": 0, "mode": "causal"}], partitions=8)
        n1, n2, n3 = cluster
        n3.kill()
        cluster.wait_down("n3", SOON)
        self.crema(cluster, "backup", "backups", "--late-after", "8d")
        self.wait_for([n1, n2], outcome="complete", failed=False, **{"except": "the last writes of n3"})
        self.assertRegex(n2.ctl("status").stdout, r"the last backup was complete except for the last writes of n3, \d+ m?s ago\n")
        self.assertEqual(metrics(n2)["excepted"], 1)
        self.assert_error(n2.ask("KV.EVENTS", "BACKUP", "failed", "EXCEPT", "x"), "ERR", "COMPLETE")
        self.assertEqual(n2.ask("KV.EVENTS", "BACKUP", "complete"), "OK")
        self.assertEqual(metrics(n2)["excepted"], 0)

    def test_an_outcome_outlasts_the_node_that_got_it(self):
        n1, n2, n3 = self.cluster()
        wait_until(lambda: n1.ask("KV.EVENTS", "NOTE", "hello") and all(b"hello" in x.ask("KV.EVENTS") for x in (n2, n3)), SOON,
                   "the gateways know each other")
        self.assertEqual(n1.ask("KV.EVENTS", "BACKUP", "failed"), "OK")
        n1.kill()
        self.assertEqual([x.status()["backup"]["outcome"] for x in (n2, n3)], ["failed", "failed"])

    def test_a_run_that_leaves_out_buckets_clears_no_warning(self):
        cluster = self.cluster(1)
        self.crema(cluster, "backup", "backups", "--late-after", "1s")
        self.crema(cluster, "backup", cluster.file, code=1)
        self.wait_for(cluster, failed=True, late=True)
        self.assertIn("has no effect", self.crema(cluster, "backup", "backups", "--bucket", "carts", "--late-after", "8d")[1])
        self.wait_for(cluster, failed=True, late=True)
        self.assertIn("--bucket has left out default", self.crema(cluster, "backup", "backups", "--check")[0].decode())
        self.assertIn("did you mean", self.crema(cluster, "backup", "list", "--bucket", "carts")[1])
        self.crema(cluster, "backup", "backups", "--bucket", "carts,default")
        self.wait_for(cluster, outcome="complete", failed=False)

    def test_a_continuous_backup_is_late_sooner_until_a_single_one_follows(self):
        cluster = self.cluster(1)
        self.assertEqual(cluster["n1"].ask("KV.EVENTS", "BACKUP", "complete", "DUE", 1), "OK")
        self.wait_for(cluster, late=True, late_after_ms=1000)
        self.crema(cluster, "backup", "backups")
        self.wait_for(cluster, late=False, late_after_ms=26 * 3600 * 1000)

    def test_a_backup_succeeds_if_it_may_not_report(self):
        cluster = self.cluster(1)
        node = cluster["n1"]
        self.assert_error(node.ask("KV.EVENTS", "BACKUP", "fine"), "ERR", "COMPLETE")
        self.assert_error(node.ask("KV.EVENTS", "BACKUP", "complete", -1), "ERR", "out of range")
        self.crema(cluster, "backup", "backups", "--late-after", "soon", code=2)
        self.assertEqual(node.ask("ACL", "SETUSER", "admin", "on", ">secret", "~*", "&*", "+@all"), "OK")
        self.assertEqual(node.ask("ACL", "SETUSER", "default", "-kv.events"), "OK")
        _, notes = self.crema(cluster, "backup", "backups")
        self.assertIn("lacks the right +kv.events", notes)
        self.assertNotIn("backup", node.status())
