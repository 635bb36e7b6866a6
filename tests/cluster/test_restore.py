"""`crema restore` gives back what was saved: rights, shards, siblings, and with --exact the absence of later keys."""

import json
import os
import pty
import subprocess
import time

from harness import SLOWNESS, wait_until
from test_backup import BackupCase


def buckets(*names, **fields):
    return [{"name": name, "db": db, "n": 1, **fields} for db, name in enumerate(names) if name]


class Users(BackupCase):
    def test_rules_follow_their_bucket_to_another_db(self):
        source = self.cluster(1, buckets=buckets("default", "stats", "logs"), partitions=8)
        source["n1"].ask("ACL", "SETUSER", "reports", "on", "nopass", "~*", "+@all", "db=1,5,9", "(~* +get bucket:2)")
        self.crema(source, "backup", "saved")
        target = self.cluster(1, buckets=buckets("default", "payroll", None, None, "logs", "secrets"), partitions=8)
        target["n1"].ask("ACL", "SETUSER", "guest", "db=3")
        said = self.crema(target, "restore", source.directory / "saved")[1]
        self.assertEqual({x["name"]: x["db"] for x in target["n1"].status()["buckets"]}["stats"], 6)
        self.assertRegex(target["n1"].ask("ACL", "LIST")[-1], rb"resetbuckets bucket:6 bucket:9 \+@all \(.*resetbuckets bucket:4 -@all")
        self.assertRegex(said, "user reports gets db 6 instead of 1.*loses db 5")
        self.assertIn("users restored: 1 (reports)", said)

    def test_rules_for_select_follow_their_bucket_too(self):
        source = self.cluster(1, buckets=buckets("default", "stats"), partitions=8)
        source["n1"].ask("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@read", "+select|1", "(+select|1)", "(+get +select|3)")
        self.crema(source, "backup", "saved")
        target = self.cluster(1, buckets=buckets("default", "payroll", None, "secrets"), partitions=8)
        self.assertRegex(self.crema(target, "restore", source.directory / "saved")[1], "user app gets db 2 instead of 1.*loses db 3")
        with target["n1"].client() as client:
            client.call("AUTH", "app", "any")
            self.assertEqual([client.call("SELECT", db) == "OK" for db in (1, 2, 3)], [False, True, False])

    def test_clients_without_a_login_get_no_more_rights_than_in_the_backup(self):
        source, target = (self.cluster(1, buckets=buckets("default"), partitions=8) for _ in range(2))
        source["n1"].ask("ACL", "SETUSER", "default", "-flushdb")
        self.crema(source, "backup", "saved")
        self.assertIn("do not log in now have the rights", self.crema(target, "restore", source.directory / "saved")[1])
        self.assert_error(target["n1"].ask("FLUSHDB"), "NOPERM")

    def test_many_users_take_few_epochs(self):
        source, target = (self.cluster(1, buckets=buckets("default"), partitions=8) for _ in range(2))
        self.assertEqual(source["n1"].ask("KV.ACL", "".join(f"user u{i} on nopass ~u{i}:* +@read\n" for i in range(3000))), "OK")
        self.crema(source, "backup", "saved")
        epoch = target["n1"].status()["epoch"]
        self.assertIn("users restored: 3000", self.crema(target, "restore", source.directory / "saved")[1])
        self.assertEqual(target["n1"].ask("ACL", "LIST"), source["n1"].ask("ACL", "LIST"))
        self.assertLess(target["n1"].status()["epoch"] - epoch, 10)


class Shapes(BackupCase):
    def test_an_empty_bucket_is_sharded_again_unless_it_is_another_one(self):
        source = self.cluster(1, buckets=buckets("shop", mode="strong"), partitions=8)
        self.fill(source["n1"], 100)
        self.crema(source, "backup", "saved")
        target = self.cluster(2, buckets=buckets("shop", "copy", mode="strong", transactions="bucket"), partitions=8)
        saved = source.directory / "saved"
        self.assertIn(b"stays in one partition", self.crema(target, "restore", saved, "--bucket", "shop", "--into", "copy")[0])
        self.assertEqual(json.loads(self.crema(target, "restore", saved, "--json")[0])["restored"], 100)
        self.assertEqual({x["name"]: x["transactions"] for x in target["n1"].status()["buckets"]}, {"shop": "slot", "copy": "bucket"})
        self.check_filled(target["n1"], 100)

    def test_a_bucket_that_lacks_its_budget_is_named_with_the_cure(self):
        source = self.cluster(1, buckets=buckets("cache", mode="strong", maxmemory=1 << 22, maxmemory_policy="allkeys-lru"), partitions=8)
        self.crema(source, "backup", "saved")
        target = self.cluster(1, buckets=buckets("cache", mode="strong"), partitions=8)
        restore = ("restore", source.directory / "saved", "--quiet")
        cure = self.crema(target, *restore)[1].partition("crema ctl ")[2].split()
        self.assertEqual(target["n1"].ctl(*cure).returncode, 0, cure)
        self.assertEqual(target["n1"].status()["buckets"][0]["maxmemory"], 1 << 22)
        self.assertEqual(self.crema(target, *restore)[1], "")

    def test_all_siblings_come_back_also_beyond_the_limit_for_clients(self):
        kinds = [{"name": mode, "db": db, "mode": mode, "conflict": "siblings"} for db, mode in enumerate(("eventual", "causal"))]
        cluster = self.cluster(buckets=kinds, partitions=8)
        node = cluster["n1"]
        for db in range(2):
            for key, count in ("many", 150), ("few", 3):
                context = node.ask("KV.GET", key, db=db)[0]
                with node.client(db=db) as client:
                    client.call("CLIENT", "NO-LIMIT", "ON")
                    for number in range(count):
                        client.call("KV.PUT", key, number, "CONTEXT", context)
        node.ctl("sync-point")
        saved = [self.content(node, db) for db in range(2)]
        self.assertEqual([len(x[b"many"][0]) for x in saved], [150, 150])
        self.crema(cluster, "backup", "saved")
        self.crema(cluster, "dump", "--output", "keys.jsonl")
        for words in ("restore", "saved", "--overwrite"), ("load", "keys.jsonl"):
            for db in range(2):
                node.ask("SET", "many", "later", db=db)
            self.crema(cluster, *words)
            node.ctl("sync-point")
            self.assertEqual([self.content(node, db) for db in range(2)], saved, words)


class Expiry(BackupCase):
    def test_a_hash_whose_fields_have_all_expired_replaces_no_key(self):
        cluster = self.cluster(1, buckets=buckets("shop", mode="strong"), partitions=8)
        node = cluster["n1"]
        ends = int(time.time() * 1000 + 2500 * SLOWNESS)
        for key, value in ("small", "v"), ("large", "v" * 700_000), ("mixed", "v" * 700_000):
            node.ask("HSET", key, *(["lasting", 1] if key == "mixed" else []), "a", value, "b", value, "c", value)
            self.assertEqual(node.ask("HPEXPIREAT", key, ends, "FIELDS", 3, "a", "b", "c"), [1, 1, 1])
        self.crema(cluster, "backup", "saved")
        self.crema(cluster, "dump", "--output", "keys.jsonl")
        wait_until(lambda: time.time() * 1000 > ends, 10 * SLOWNESS, "the fields have expired")
        node.ask("MSET", "small", "live", "large", "live", "mixed", "live")
        report = json.loads(self.crema(cluster, "restore", "saved", "--overwrite", "--json")[0])
        self.assertEqual((report["restored"], report["expired"]), (1, 2))
        self.assertIn("2 keys have expired", self.crema(cluster, "load", "keys.jsonl")[1])
        self.assertEqual([node.ask("MGET", "small", "large"), node.ask("HKEYS", "mixed"), node.ask("DBSIZE")],
                         [[b"live"] * 2, [b"lasting"], 3])


class Marks(BackupCase):
    def test_exact_warns_of_the_last_writes_of_a_node_that_was_down(self):
        cluster = self.cluster(buckets=[{"name": "feed", "db": 0, "mode": "causal"}], partitions=8)
        node = cluster["n1"]
        self.fill(node, 20)
        node.ctl("sync-point")
        cluster["n3"].terminate()
        self.crema(cluster, "backup", "saved")
        cluster["n3"].start().wait_ready()
        wait_until(lambda: node.sees("n3", "up"), 20 * SLOWNESS, "the node is back")
        node.ask("SET", "later", 1)
        node.ctl("sync-point")
        self.assertRegex(self.crema(cluster, "restore", "saved", "--exact", code=1)[1], "(?s)writes that only n3 had.*pass --yes")
        self.assertEqual(json.loads(self.crema(cluster, "restore", "saved", "--exact", "--yes", "--json")[0])["removed"], 1)

    def test_a_partial_backup_counts_only_the_keys_that_it_has(self):
        cluster = self.cluster(1, buckets=buckets("shop", mode="strong"), partitions=8)
        with cluster["n1"].client() as client:
            client.pipeline([("SET", "string", 1), ("SADD", "set", 1), ("ACL", "SETUSER", "default", "-kv.snapshot")])
        self.crema(cluster, "backup", "saved", code=1)
        report = json.loads(self.crema(cluster, "restore", "saved", "--overwrite", "--json")[0])
        self.assertEqual((report["buckets"][0]["keys"], report["restored"]), (1, 1))

    def test_an_unfinished_import_is_named(self):
        cluster = self.cluster(1, buckets=buckets("shop", mode="strong"), partitions=8)
        cluster["n1"].ask("SET", "crema:import", "position")
        self.assertIn("import --finish", self.crema(cluster, "backup", "saved")[1])
        cluster["n1"].ask("DEL", "crema:import")
        self.assertEqual(self.crema(cluster, "backup", "saved")[1], "")
        self.assertIn("import --finish", self.crema(cluster, "restore", "saved", "--at", 1, "--quiet")[1])

    def test_a_mark_about_settings_points_to_no_older_backup(self):
        cluster = self.cluster(1, buckets=buckets("default"), partitions=8)
        self.crema(cluster, "backup", "saved")
        cluster["n1"].ask("ACL", "SETUSER", "default", "-function")
        self.crema(cluster, "backup", "saved")
        said = self.crema(cluster, "restore", "saved", "--dry-run")[1]
        self.assertIn("function libraries are not in this backup", said)
        self.assertNotIn("--at", said)

    def test_a_partial_backup_is_named_as_such_and_removes_no_key(self):
        cluster = self.cluster(buckets=buckets("spread", "other"), partitions=8)
        node = cluster["n1"]
        self.fill(node, 50)
        self.crema(cluster, "backup", "saved")
        cluster["n3"].terminate()
        self.crema(cluster, "backup", "saved", "--timeout", 1, "--bucket", "spread", code=1)
        cluster["n3"].start().wait_ready()
        wait_until(lambda: node.sees("n3", "up"), 20 * SLOWNESS, "the node is back")
        report, said = self.crema(cluster, "restore", "saved", "--bucket", "spread", "--into", "copy", "--quiet", "--json")
        self.assertRegex(said, r"(?s)warning: backup 2 \(partial\): .*keys may be missing.*--at 1")
        self.assertIn(json.loads(report)["marks"][0], said)
        self.assertIn("may lack keys of bucket spread", self.crema(cluster, "restore", "saved", "--exact", "--yes", code=1)[1])
        self.assertEqual(json.loads(self.crema(cluster, "restore", "saved", "--bucket", "other", "--json")[0])["backup"], 1)


class Exact(BackupCase):
    def on_terminal(self, cluster, answer, *words):
        """-> the exit code, and what the terminal has shown."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        os.write(ours, answer + b"\n")
        done = subprocess.run(self.words(cluster, *words), cwd=cluster.directory, stdin=theirs, stdout=theirs, stderr=theirs,
                              timeout=60 * SLOWNESS, check=False)
        os.close(theirs)
        return done.returncode, os.read(ours, 1 << 16).decode()

    def test_it_is_refused_while_a_member_is_vacated(self):
        cluster = self.cluster(4, buckets=[{"name": "feed", "db": 0}], partitions=8)
        node = cluster["n1"]
        self.assertEqual(node.ask("CONFIG", "SET", "vacate-after-s", 5), "OK")
        self.crema(cluster, "backup", "saved")
        cluster["n4"].kill()
        wait_until(lambda: any("vacated" in x for x in node.status()["members"]), 40 * SLOWNESS, "the node is vacated")
        self.assertRegex(self.crema(cluster, "restore", "saved", "--exact", "--yes", code=1)[1], "could return from n4.*start or remove")

    def test_it_asks_and_then_makes_buckets_of_all_kinds_equal(self):
        cluster = self.serving(partitions=8)
        node, dbs = cluster["n1"], range(5)
        for db in dbs:
            self.fill(node, 20, db)
        node.ctl("sync-point")
        saved = [self.content(node, db) for db in dbs]
        ends = int(time.time() * 1000 + 1500 * SLOWNESS)
        with node.client(db=2) as client:
            client.pipeline([("SET", "brief", 1, "PXAT", ends), ("SADD", "members", 1), ("PEXPIREAT", "members", ends)])
            self.crema(cluster, "backup", "saved")
            client.pipeline([("SET", "brief", 2), ("SET", "members", 2), ("RPUSH", "list", 1)])
        for db in dbs:
            with node.client(db=db) as client:
                client.pipeline([("SET", "later", 1), ("SET", "key:1", "changed"), ("DEL", "key:2")])
        node.ctl("sync-point")
        exact = ("restore", "saved", "--exact")
        self.assertIn("pass --yes", self.crema(cluster, *exact, given=b"y\n", code=1)[1])
        code, shown = self.on_terminal(cluster, b"n", *exact)
        self.assertRegex(shown, r"(?s)bucket carts: 20 keys, into the bucket, from which 1 keys are removed.*\[y/N\]")
        self.assertEqual([code, node.ask("GET", "later")], [1, b"1"])

        wait_until(lambda: time.time() * 1000 > ends, 10 * SLOWNESS, "the saved keys have expired")
        code, shown = self.on_terminal(cluster, b"y", *exact, "--rate", 200)
        self.assertEqual(code, 0, shown)
        self.assertIn("keys/s, ", shown)  # The line of progress.
        node.ctl("sync-point")
        self.assertEqual([self.content(node, db) for db in dbs], saved)

        cluster["n3"].terminate()
        wait_until(lambda: node.sees("n3", "down"), 20 * SLOWNESS, "the node is missed")
        report = json.loads(self.crema(cluster, *exact, "--yes", "--json", "--bucket", "carts", code=1)[0])
        self.assertEqual(report["result"], "refused")
        self.assertIn("could return from n3", report["errors"][0])
