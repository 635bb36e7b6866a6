"""Strong buckets with too few owners, and clusters whose data directories were copied: what operators see, and the way out."""

import json
import shutil

from harness import SLOWNESS, ClusterCase, wait_until
from test_sloppy import explained

STRONG = {"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}
RECOVERS = 30 * SLOWNESS


def answers(node, expected, *command):
    wait_until(lambda: node.ask(*command, timeout=RECOVERS) == expected, RECOVERS, f"{command} gives {expected!r}")


class TooFewOwners(ClusterCase):
    def test_writes_fail_and_reads_go_on_until_the_operator_allows_one_copy(self):
        cluster = self.cluster(5, buckets=[STRONG])
        answers(cluster["n1"], "OK", "SET", "k", "old")
        owners = [cluster[row["node"].decode()] for row in explained(cluster["n1"].ask("KV.EXPLAIN", "k"))[1]]
        primary, backups = owners[0], owners[1:]
        for node in backups:
            node.kill()
        wait_until(lambda: primary.status()["counters"]["strong_partitions_read_only"] == 1, RECOVERS, "the backups are dropped")
        self.assert_error(primary.ask("SET", "k", "new"), "NOQUORUM", "too few owners are in sync", "min_in_sync is 2")
        self.assertEqual(primary.ask("GET", "k"), b"old")
        for node in backups:
            self.assertIn(node.name, primary.status()["strong"][0]["waits_for"])
        self.assertEqual(primary.ctl("bucket", "set", "app", "min_in_sync=1").returncode, 0)
        answers(primary, "OK", "SET", "k", "new")

    def test_the_setting_is_checked_and_follows_the_file(self):
        cluster = self.cluster(buckets=[{**STRONG, "min_in_sync": 3}, {"name": "plain", "db": 1}])
        node = cluster["n1"]
        answers(node, "OK", "SET", "k", "v")
        self.assertEqual(node.status()["buckets"][0]["min_in_sync"], 3)
        self.assertIn("min_in_sync = 3 does not fit n = 2", node.ctl("bucket", "set", "app", "n=2").stderr)
        self.assertIn("only in a strong bucket", node.ctl("bucket", "set", "plain", "min_in_sync=2").stderr)
        self.assertIn("the cluster is as the file says", node.ctl("apply", cluster.file).stdout)
        del cluster.config["buckets"][0]["min_in_sync"]
        cluster.write_config()
        self.assertEqual([node.ctl(*words).returncode for words in (("apply", cluster.file), ("commit",))], [0, 0])
        wait_until(lambda: node.status()["buckets"][0]["min_in_sync"] == 2, RECOVERS, "it has the default again")


class CopiedDirectories(ClusterCase):
    def move_and_start(self, cluster):
        data = cluster.directory / "data"
        shutil.copytree(data.rename(cluster.directory / "old"), data)
        for node in cluster:
            node.start()

    def stop_in_good_order(self, cluster):
        self.assertEqual({node.terminate()[0] for node in cluster}, {0})

    def test_copies_of_stopped_nodes_recover_without_help_and_survive_a_crash(self):
        for size in (1, 3):
            cluster = self.cluster(size, buckets=[STRONG])
            answers(cluster["n1"], "OK", "SET", "order", 17)
            self.stop_in_good_order(cluster)
            self.move_and_start(cluster)
            answers(cluster["n1"], 18, "INCR", "order")
            cluster.stop()
            cluster.start()
            answers(cluster["n1"], b"18", "GET", "order")
            cluster.stop()

    def test_copies_of_a_cluster_that_was_never_changed_can_agree_on_a_first_change(self):
        cluster = self.cluster()
        self.stop_in_good_order(cluster)
        self.move_and_start(cluster)
        answers(cluster["n2"], "OK", "ACL", "SETUSER", "app", "on", ">secret")

    def test_the_plan_that_the_status_names_for_a_missing_member_is_accepted(self):
        cluster = self.cluster(buckets=[STRONG])
        node = cluster["n1"]
        answers(node, "OK", "SET", "order", 17)
        self.stop_in_good_order(cluster)
        del cluster.nodes["n3"]
        self.move_and_start(cluster)
        wait_until(lambda: node.ctl("force-epoch", "new-disks", "--yes").returncode == 0, RECOVERS, "the epoch is forced")
        cure = wait_until(lambda: node.status()["strong"][0]["waits_for"], RECOVERS, "the status names a cure")
        plan = cure.split("`")[1].replace("NEW_NODE", "n4").split()
        cluster.newcomer("n4", node).start()
        wait_until(lambda: node.ctl("plan", *plan).returncode == 0 and node.ctl("commit").returncode == 0, RECOVERS, f"{plan} is agreed")
        answers(node, 18, "INCR", "order")

    def test_copies_of_killed_nodes_name_the_command_that_recovers(self):
        cluster = self.cluster(buckets=[STRONG])
        node = cluster["n1"]
        answers(node, "OK", "SET", "order", 17)
        cluster.stop()
        self.move_and_start(cluster)
        wait_until(lambda: "crema ctl force-epoch new-disks" in node.ctl("status").stdout, RECOVERS, "the status names the command")
        wait_until(lambda: "MAY BE LOST" in node.ctl("force-epoch", "new-disks").stdout, RECOVERS, "it says what may be lost")
        wait_until(lambda: node.ctl("force-epoch", "new-disks", "--yes").returncode == 0, RECOVERS, "the epoch is forced")
        answers(cluster["n2"], b"17", "GET", "order")
        wait_until(lambda: "blocked" not in json.loads(node.ctl("status", "--json").stdout), RECOVERS, "the status is clear")
