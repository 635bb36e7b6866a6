"""If `crema backup` or `crema dump` exits with 0, its result has every acknowledged write, or names the nodes whose writes it may lack."""

import json
import os
import pty
import shutil
import signal
import socket
import subprocess
import unittest

from disks import Disk, own_mounts
from harness import ADDRESS_SANITIZED, BINARY, SLOWNESS, ClusterCase, long, preloaded, wait_until
from network import Network
from test_dump import MARK

SETTLES = 30 * SLOWNESS
LEADERLESS = [
    {"name": "default", "db": 0},
    {"name": "feed", "db": 1, "mode": "causal"},
    {"name": "one", "db": 2, "r": 1, "w": 1, "conflict": "siblings"},
    {"name": "sets", "db": 3, "mode": "causal", "conflict": "crdt"},
]


def named(prefix, count=40):
    return {f"{prefix}{i}" for i in range(count)}


class CoverageCase(ClusterCase):
    TIMEOUT = 240

    def run_tool(self, nodes, *words, environment=None):
        addresses = ",".join(f"{node.host}:{node.port}" for node in nodes)
        return subprocess.run([BINARY, *map(str, words), "--address", addresses], cwd=nodes[0].cluster.directory, capture_output=True,
                              text=True, errors="replace", timeout=150 * SLOWNESS, check=False, env={**os.environ, **(environment or {})})

    def tool(self, nodes, *words, code=0, environment=None):
        done = self.run_tool(nodes, *words, environment=environment)
        self.assertEqual(done.returncode, code, done.stdout[-1000:] + done.stderr)
        return done

    def backup(self, nodes, *words, **options):
        return json.loads(self.tool(nodes, "backup", "saved", "--json", *words, **options).stdout)

    def listed(self, node):
        return json.loads(self.tool([node], "backup", "saved", "--list", "--json").stdout)["backups"]

    def dumped(self, nodes, *words, code=0):
        """-> the keys by bucket, and the standard error."""
        done = self.tool(nodes, "dump", *words, code=code)
        keys = {}
        for line in map(json.loads, done.stdout.splitlines()):
            if line["key"] != MARK:
                keys.setdefault(line["bucket"], set()).add(line["key"])
        return keys, done.stderr

    def put(self, node, db, keys):
        with node.client(db=db) as client:
            wait_until(lambda: set(client.pipeline([("SET", key, "v") for key in keys])) == {"OK"}, SETTLES, f"db {db} takes writes")

    def restored(self, node, bucket, *words):
        """-> the keys of a bucket of the backup, restored beside it."""
        self.copies = getattr(self, "copies", 0) + 1
        copy = f"copy{self.copies}"
        self.tool([node], "restore", "saved", "--bucket", bucket, "--into", copy, *words)
        keys = self.dumped([node], "--bucket", copy)[0].get(copy, set())
        self.assertEqual(node.ctl("bucket", "drop", copy, "--yes").returncode, 0)
        return keys

    def level(self, node):
        self.assertEqual(node.ctl("sync-point").returncode, 0)


class StaleNodes(CoverageCase):
    @unittest.skipIf(ADDRESS_SANITIZED, "AddressSanitizer wants to be loaded first")
    def test_a_node_whose_disk_hangs(self):
        buckets = [{"name": "feed", "db": 0, "mode": "causal"}, {"name": "synced", "db": 1, "durability": "fsync"},
                   {"name": "app", "db": 2, "mode": "strong"}]
        cluster = self.cluster(buckets=buckets, partitions=8, start=False)
        n1, _, n3 = cluster
        library, hold = preloaded(cluster.directory, "hold_sync"), cluster.directory / "hold"
        n3.environment = {"LD_PRELOAD": library, "HOLD_FILE": str(hold)}
        cluster.start().wait_complete()
        for db in range(3):
            self.put(n1, db, named("before"))
        hold.touch()
        for db in range(3):
            self.put(n1, db, named("after"))
        wait_until(lambda: "n3 is unfit" in n1.ctl("status").stdout, SETTLES, "the disk is found to hang")
        self.assertEqual(self.backup([n1])["keys"], 240)
        self.assertIn("complete except for the last writes of n3", self.tool([n1], "backup", "saved", "--list").stdout)
        self.assertIn("that backup is complete except for the last writes of n3", self.tool([n1], "backup", "saved", "--check").stdout)
        self.assertEqual(self.dumped([n3, n1])[0], {x["name"]: named("before") | named("after") for x in buckets})

    def test_a_node_that_is_cut_off_and_returns(self):
        network = Network(self, 3)
        cluster = self.cluster(network=network, buckets=LEADERLESS, partitions=8)
        near, far = cluster["n1"], cluster["n3"]
        for bucket in LEADERLESS:
            self.put(near, bucket["db"], named("old"))
        self.level(near)
        self.assertEqual(self.backup([far])["marks"], [])
        network.cut(2)
        cluster.wait_down("n3", SETTLES, by=[near, cluster["n2"]])
        wait_until(lambda: list(far.members().values()).count("up") == 1, SETTLES, "n3 is alone")
        large = [f"member-{i:040}" for i in range(3000)]
        for bucket in LEADERLESS:
            self.put(near, bucket["db"], named("new"))
            self.assertEqual(near.ask("DEL", "old0", db=bucket["db"]), 1)
            if bucket["db"] > 0:
                self.put(far, bucket["db"], named("far"))
        self.assertEqual(near.ask("SADD", "large", *large, db=3), len(large))

        # The tools leave the node for one that reaches a majority.
        told = self.backup([far, near], "--keep", 1)
        self.assertEqual((told["state"], told["missing_nodes"], told["keys"]), ("complete", ["n3"], 4 * 79 + 1))
        self.assertEqual([b["may_lack_keys"] for b in told["buckets"]], [False, True, True, True])
        keys, errors = self.dumped([far, near], "--quiet")
        self.assertEqual(keys["feed"], named("old") - {"old0"} | named("new"))
        self.assertIn("buckets feed, one, sets: the last writes of n3", errors)

        told = self.backup([far], "--timeout", 1, "--keep", 1, code=1)
        self.assertEqual((told["state"], told["gone"]), ("partial", 0))
        keys, errors = self.dumped([far], "--timeout", 1, code=1)
        self.assertEqual(keys["feed"], named("old") | named("far"))
        self.assertIn("only 1 of 3 members can be reached", errors)
        table = self.tool([far], "backup", "saved", "--list").stdout
        self.assertRegex(table, r"(?s)\n *1 .* complete\n *2 .* complete except for the last writes of n3\n *3 .* partial\n")
        self.assertIn("backup 3: buckets default, feed, one, sets: keys may be missing", table)

        network.heal()
        told = self.backup([far], "--keep", 2)
        for bucket in LEADERLESS:
            expected = named("old") - {"old0"} | named("new") | ({"large"} if bucket["db"] == 3 else set())
            if bucket["db"] > 0 and not told["missing_nodes"]:
                expected |= named("far")
            self.assertLessEqual(expected, found := self.restored(near, bucket["name"]), bucket["name"])
            self.assertNotIn("old0", found)
        self.assertLessEqual(named("new") | named("far"), self.restored(near, "feed", "--at", 3))
        shown = self.tool([near], "restore", "saved", "--at", 3, "--overwrite", "--dry-run")
        self.assertIn("keys may be missing", shown.stdout + shown.stderr)

    def test_a_member_that_is_being_refilled_makes_no_majority(self):
        cluster = self.cluster(buckets=[{"name": "default", "db": 0, "sloppy": False}], partitions=8)
        n1, n2, n3 = cluster
        self.put(n1, 0, named("old"))
        self.level(n1)
        n3.kill()
        self.put(n1, 0, named("new"))
        self.backup([n1])
        n1.kill()
        n2.kill()
        shutil.rmtree(n2.entry["data_dir"])
        n3.start()
        n2.start()
        n3.wait_ready()
        wait_until(lambda: n3.sees("n2", "up"), SETTLES, "two members are up")
        told = self.backup([n3], "--timeout", 1, code=1)
        self.assertEqual((told["state"], told["keys"], told["gone"]), ("partial", 80, 0))
        self.assertIn("only 1 of 3 members can be reached: n1 down, n2 incomplete", told["marks"][0])

    def test_pruning_keeps_the_last_writes_of_a_node_that_is_gone(self):
        network = Network(self, 3)
        cluster = self.cluster(network=network, buckets=[{"name": "feed", "db": 0, "mode": "causal"}], partitions=8)
        near, far = cluster["n1"], cluster["n3"]
        self.put(near, 0, named("old"))
        self.level(near)
        self.backup([near])
        network.cut(2)
        wait_until(lambda: list(far.members().values()).count("up") == 1, SETTLES, "n3 is alone")
        self.put(far, 0, named("far"))
        self.backup([far], "--timeout", 1, code=1)
        far.kill()
        for _ in range(2):
            self.backup([near], "--keep", 1)
        self.assertEqual([(x["backup"], x["keys"]) for x in self.listed(near)], [(1, 40), (2, 80), (4, 40)])
        self.tool([near], "backup", "saved", "--check")

    def test_writes_that_only_fallbacks_and_one_owner_have(self):
        buckets = [{"name": "default", "db": 0, "n": 2, "r": 1, "w": 1}, {"name": "strict", "db": 1, "sloppy": False}]
        cluster = self.cluster(4, buckets=buckets, partitions=8, sync={"interval_ms": 2000})
        self.put(cluster["n3"], 1, named("old"))
        for name in ("n1", "n2"):
            cluster[name].kill()
            cluster.wait_down(name, SETTLES)
        self.put(cluster["n3"], 0, named("hinted", 200))
        self.assertGreater(sum(cluster[name].status()["counters"]["hint_vnodes"] for name in ("n3", "n4")), 0)
        with cluster["n4"].client(db=1) as client:
            client.pipeline([("KV.PUT", key, "v", "W", "one") for key in named("weak")])
            weak = {key for key in named("weak") if client.call("KV.GET", key, "R", "one")[1] == [b"v"]}
        self.assertTrue(weak)
        for name in ("n1", "n2"):
            cluster[name].start()
        cluster.wait_ready()
        told = self.backup([cluster["n1"]])
        self.assertEqual(([b["keys"] for b in told["buckets"]], told["marks"]), ([200, 40 + len(weak)], []))

    @long(covered_by="test_a_node_that_is_cut_off_and_returns")
    def test_local_quorums_need_the_other_site(self):
        bucket = {"name": "default", "db": 0, "n_per_zone": 2, "r": "local", "w": "local", "sloppy": False}
        cluster = self.cluster(4, buckets=[bucket], each=[{"zone": zone} for zone in "aabb"], partitions=8)
        self.put(cluster["n1"], 0, named("k"))
        cluster["n1"].kill()
        cluster.wait_down("n1", SETTLES)
        told = self.backup([cluster["n3"]])
        self.assertEqual((told["keys"], told["missing_nodes"]), (40, []))
        cluster["n2"].kill()
        cluster.wait_down("n2", SETTLES)
        self.assertIn("only 2 of 4 members", self.backup([cluster["n3"]], "--timeout", 1, code=1)["marks"][0])

    def test_a_user_without_the_right_to_read_all_owners_needs_a_sync_point(self):
        cluster = self.cluster(buckets=LEADERLESS[:2], partitions=8)
        node = cluster["n1"]
        for db in (0, 1):
            self.put(node, db, named("k"))
        login = {"CREMA_USER": "saver", "CREMA_PASSWORD": "secret"}
        for refused in (["+kv.readfrom", "-kv.scan"], ["+kv.scan", "-kv.readfrom"]):
            self.assertEqual(node.ask("ACL", "SETUSER", "saver", "on", ">secret", "~*", "+@all", *refused), "OK")
            self.assertEqual(self.backup([node], "--full", environment=login)["keys"], 80)
        self.assertEqual(node.ask("ACL", "SETUSER", "saver", "-kv.syncpoint"), "OK")
        told = self.backup([node], "--full", code=1, environment=login)
        self.assertEqual([(b["keys"], b["may_lack_keys"]) for b in told["buckets"]], [(40, False), (40, True)])
        self.assertIn("KV.READFROM", told["marks"][0])

    def test_the_commands_name_their_sources_and_take_no_other(self):
        cluster = self.cluster(buckets=[*LEADERLESS[:2], {"name": "shop", "db": 2, "mode": "strong"}], partitions=8)
        self.put(cluster["n1"], 1, ["k"])
        self.level(cluster["n1"])
        cluster["n3"].kill()
        cluster.wait_down("n3", SETTLES)
        for db, coverage in ((0, b"quorums"), (1, b"majority")):
            cursor, keys, left_out, rows = cluster["n1"].ask("KV.SCAN", 0, "COUNT", 100, db=db)
            self.assertEqual((cursor, keys, left_out), (b"0", [b"k"] * db, []))
            self.assertEqual([(row[0], row[1], sorted(row[2]), row[3]) for row in rows],
                             [(partition, coverage, [b"n1", b"n2"], [b"n3"]) for partition in range(8)])
        with cluster["n1"].client(db=1) as client:
            for owners, error in ((["n1", "n3"], "n3 down"), (["n1", "n7"], "does not own"), (["n2"], None), ([], None)):
                self.assertEqual(client.call("KV.READFROM", *owners), "OK")
                reply = client.call("GET", "k")
                self.assert_error(reply, "NOQUORUM", error) if error else self.assertEqual(reply, b"v")
            self.assert_error(client.call("KV.SCAN", 0, "TYPE", "string"), "ERR", "syntax")
        self.assert_error(cluster["n1"].ask("KV.SCAN", 0, db=2), "ERR")


class Restarts(CoverageCase):
    def test_a_sharded_bucket_is_read_again_twice_more_for_each_node(self):
        cluster = self.cluster(1, buckets=[{"name": "default", "db": 0, "mode": "strong", "n": 1}], partitions=8)
        node = cluster["n1"]
        self.put(node, 0, named("a", 3000))
        words = [BINARY, "backup", "saved", "--rate", "1000", "--address", f"{node.host}:{node.port}"]
        backup = self.enterContext(subprocess.Popen(words, cwd=cluster.directory, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(backup.kill)
        os.set_blocking(backup.stderr.fileno(), False)
        told = bytearray()

        def has_begun_again_five_times():
            for _ in range(9):  # These end all earlier snapshots of the partition.
                node.ask("KV.SNAPSHOT", 7, "OPEN")
            told.extend(backup.stderr.read() or b"")
            return told.count(b"is read again") >= 5 or backup.poll() is not None
        wait_until(has_begun_again_five_times, 2 * SETTLES, "five tries have failed", 0.1)
        self.assertGreaterEqual(told.count(b"is read again"), 5, told)
        self.assertEqual(backup.wait(2 * SETTLES), 0)


class AfterARestore(CoverageCase):
    def test_its_temporary_keys_do_not_count_as_gone(self):
        node = self.cluster(1, buckets=[{"name": "shop", "db": 0, "mode": "strong", "n": 1, "keep_changes_s": 600}], partitions=8)["n1"]
        self.assertEqual(node.ask("RPUSH", "queue", *range(5000)), 5000)
        self.backup([node])
        self.assertEqual(node.ask("FLUSHDB"), "OK")
        self.backup([node])
        self.tool([node], "restore", "saved", "--at", 1, "--missing")
        told = self.backup([node])
        self.assertEqual((told["keys"], told["changed"], told["gone"]), (1, 1, 0))


class Vacated(CoverageCase):
    def test_a_member_that_its_vacating_did_not_wait_for_may_have_the_last_copy(self):
        cluster = self.cluster(4, buckets=[{"name": "default", "db": 0, "r": 1, "w": 2, "sloppy": False, "keep_changes_s": 600}],
                               partitions=8, vacate_after_s=5)
        node = cluster["n1"]
        self.put(node, 0, named("a"))
        self.tool([node], "backup", "followed")
        self.assertEqual(node.ctl("ok-to-stop", "--wait", int(SETTLES), timeout=2 * SETTLES).returncode, 0)
        cluster["n4"].kill()
        wait_until(lambda: node.status()["members"][3].get("vacated"), 2 * SETTLES, "n4 is vacated", 0.2)
        self.assertEqual(node.status()["buckets"][0]["last_copies_may_be_at"], ["n4"])
        for directory in ("saved", "followed"):  # The first lists the keys, and the second reads the feed.
            self.assertIn("complete except for the last writes of n4", self.tool([node], "backup", directory).stdout)
        wait_until(lambda: "MAY BE LOST" in node.ctl("plan", "remove", "n4").stdout, SETTLES, "the plan warns", 0.2)


class LostBuckets(CoverageCase):
    def test_a_run_begins_although_db_0_is_not_served(self):
        cluster = self.cluster(buckets=[{"name": "default", "db": 0, "mode": "strong"}, LEADERLESS[1]], partitions=8)
        node = cluster["n1"]
        self.put(node, 1, named("k"))
        for name in ("n2", "n3"):
            cluster[name].kill()
            cluster.wait_down(name, SETTLES)
        told = self.backup([node], "--timeout", 1, code=1)
        self.assertEqual((told["state"], [b["keys"] for b in told["buckets"]]), ("partial", [0, 40]))

    def test_a_mark_names_each_node_that_is_down(self):
        cluster = self.cluster(5, buckets=[{"name": "default", "db": 0, "mode": "strong", "n": 1}], partitions=16)
        self.put(cluster["n1"], 0, named("k"))
        for name in ("n2", "n3"):
            cluster[name].kill()
        for name in ("n2", "n3"):
            cluster.wait_down(name, SETTLES)
        errors = self.dumped([cluster["n1"]], "--timeout", 1, code=1)[1]
        self.assertEqual([name for name in ("n1", "n2", "n3", "n4") if name in errors], ["n2", "n3"], errors)

    def test_the_other_buckets_and_partitions_are_saved(self):
        buckets = [{"name": "default", "db": 0, "n": 1, "r": 1, "w": 1}, {"name": "cache", "db": 1, "mode": "strong", "n": 1},
                   {"name": "jobs", "db": 2, "mode": "strong", "transactions": "bucket", "n": 1},
                   {"name": "orders", "db": 3, "mode": "strong"}]
        cluster = self.cluster(buckets=buckets, partitions=8)
        for bucket in buckets:
            self.put(cluster["n1"], bucket["db"], named("old"))
        self.backup([cluster["n1"]])
        for bucket in buckets:
            self.put(cluster["n1"], bucket["db"], named("new"))
        lost = cluster[next(b["primary"] for b in cluster["n1"].status()["buckets"] if b["name"] == "jobs")]
        lost.kill()
        cluster.wait_down(lost.name, SETTLES)
        node = cluster.running()[0]
        self.put(node, 3, named("new"))

        told = self.backup([node], "--timeout", 1, code=1)
        counts = {b["name"]: b["keys"] for b in told["buckets"]}
        self.assertEqual([b["name"] for b in told["buckets"] if not b["may_lack_keys"]], ["orders"])
        self.assertEqual((counts["jobs"], counts["orders"], told["gone"]), (40, 80, 0))
        keys, errors = self.dumped([node], "--timeout", 1, code=1)
        self.assertEqual(keys["orders"], named("old") | named("new"))
        for name in ("default", "cache"):
            self.assertRegex(errors, rf"bucket {name}: keys may be missing in \d of 8 partitions")
            self.assertTrue(0 < len(keys[name]) < 80)
        self.assertIn("bucket jobs: keys may be missing", errors)

        chosen = self.backup([node], "--bucket", "3", "--keep", 1)
        self.assertEqual((chosen["state"], chosen["changed"]), ("complete", 0))
        self.assertEqual(chosen["marks"], ["--bucket has left out default, cache, jobs"])
        self.assertIn("there is no bucket", self.backup([node], "--bucket", "orders,nonsense", code=1)["errors"][0])
        self.assertEqual([x["backup"] for x in self.listed(node)], [1, 2, 3], "the last whole backup stays, and the newer keys of default")
        lost.start()
        cluster.wait_ready()
        self.assertEqual(self.restored(node, "orders"), named("old") | named("new"))
        self.assertEqual(self.restored(node, "cache", "--at", 1), named("old"))
        for name in ("default", "cache"):
            self.assertEqual(counts[name], len(named("old") | keys[name]))


class Files(CoverageCase):
    def setUp(self):
        self.node = self.cluster(1, partitions=8)["n1"]
        self.saved = self.node.cluster.directory / "saved"

    def damage(self, name):
        with open(self.saved / name, "r+b") as file:
            file.seek(20)
            file.write(b"XXXX")

    def test_no_backup_builds_on_a_damaged_file(self):
        self.put(self.node, 0, named("a"))
        self.put(self.node, 1, named("a"))
        self.backup([self.node])
        self.damage("0001/default-1.values.zst")
        told = self.backup([self.node])
        self.assertEqual((told["changed"], [b["full"] for b in told["buckets"]]), (40, [True, False]))
        self.assertEqual(self.restored(self.node, "default"), named("a"))
        self.assertEqual(self.backup([self.node], "--full")["changed"], 80)
        checked = json.loads(self.tool([self.node], "backup", "saved", "--check", "--json", code=1).stdout)
        self.assertEqual([x["damage"] for x in checked["backups"]], [["0001/default-1.values.zst is damaged"], [], []])
        self.assertRegex(self.tool([self.node], "backup", "saved", "--list").stdout,
                         r"(?s)\n *1 .* damaged\n *2 .* complete\n *3 .* complete\n\nbackup 1: 0001/default-1.values.zst is damaged\n$")

    def test_a_list_names_the_backups_that_it_has_not_read(self):
        for number in range(51):
            self.node.ask("SET", "key", number)
            self.backup([self.node], "--full")
        listed = self.listed(self.node)
        read = [x["backup"] for x in listed if "damage" in x]
        self.assertEqual(read[-1], 51)
        self.assertIn(f"the files up to backup {read[0] - 1} were not read", self.tool([self.node], "backup", "saved", "--list").stdout)

    def test_pruning_counts_only_backups_that_can_be_restored(self):
        for prefix in "abc":
            self.put(self.node, 0, named(prefix))
            self.backup([self.node])
        self.damage("0003/default-1.values.zst")
        self.backup([self.node], "--keep", 2)
        self.assertEqual([x["backup"] for x in self.listed(self.node)], [2, 3, 4])
        self.assertEqual(self.restored(self.node, "default", "--at", 2), named("a") | named("b"))
        self.backup([self.node], "--keep", 2)
        self.assertEqual([x["backup"] for x in self.listed(self.node)], [4, 5])

    def test_a_pruning_that_fails_leaves_no_copy_behind(self):
        for db in (0, 1):
            self.put(self.node, db, named("a"))
        for _ in range(2):
            self.backup([self.node])
        (self.saved / "0002" / "carts+all-1.keys.zst").mkdir()  # The second bucket's copy cannot be written.
        self.assertIn("older ones were not removed", self.backup([self.node], "--keep", 2, code=1)["errors"][0])
        self.assertEqual([x.name for x in (self.saved / "0002").iterdir()], ["backup.json"])
        self.assertEqual(self.restored(self.node, "default", "--at", 2), named("a"))

    def test_a_lower_keep_makes_room_on_a_full_disk(self):
        own_mounts(self)
        disk = Disk(self, self.saved, 4)
        self.put(self.node, 0, named("a"))
        for _ in range(3):
            self.backup([self.node], "--full")
        disk.fill()
        self.assertIn("a lower --keep", self.backup([self.node], "--keep", 3, code=1)["errors"][-1])
        self.assertIn("has now removed", self.backup([self.node], "--keep", 1, code=1)["errors"][-1])
        self.assertEqual(self.restored(self.node, "default"), named("a"))
        self.backup([self.node], "--keep", 1)

    def test_pruning_keeps_the_last_copy_of_each_bucket(self):
        self.put(self.node, 1, named("a"))
        self.backup([self.node], "--bucket", "carts")
        self.put(self.node, 1, named("b"))
        self.backup([self.node], "--bucket", "carts")
        for _ in range(2):
            told = self.tool([self.node], "backup", "saved", "--bucket", "default", "--keep", 1).stdout
        self.assertIn("backup 2 is kept", told)
        self.assertEqual([x["backup"] for x in self.listed(self.node)], [2, 4])
        self.assertEqual(self.restored(self.node, "carts", "--at", 2), named("a") | named("b"))

    def test_what_the_user_may_not_read_is_an_exception(self):
        self.assertEqual(self.node.ask("ACL", "SETUSER", "saver", "on", ">secret", "~*", "+@all", "-acl", "-config"), "OK")
        self.backup([self.node], environment={"CREMA_USER": "saver", "CREMA_PASSWORD": "secret"})
        self.assertIn("complete except for users and settings", self.tool([self.node], "backup", "saved", "--list").stdout)
        self.assertIn("users and their rights are not in this backup", self.tool([self.node], "restore", "saved").stderr)
        self.backup([self.node])
        self.backup([self.node], "--keep", 1, environment={"CREMA_USER": "saver", "CREMA_PASSWORD": "secret"})
        self.assertEqual([x["backup"] for x in self.listed(self.node)], [2, 3], "the last backup with the users stays")

    def test_a_rule_that_is_not_utf8_comes_back(self):
        self.assertEqual(self.node.ask("ACL", "SETUSER", "app", "on", ">secret", b"~\xac\xed*", "+@read"), "OK")
        rules = self.node.ask("ACL", "LIST")
        self.backup([self.node])
        self.assertEqual(self.node.ask("ACL", "DELUSER", "app"), 1)
        self.tool([self.node], "restore", "saved")
        self.assertEqual(self.node.ask("ACL", "LIST"), rules)

    def test_a_damaged_manifest_is_named_and_pruned_in_its_turn(self):
        for _ in range(2):
            self.backup([self.node])
        self.damage("0002/backup.json")
        self.backup([self.node], "--keep", 2)
        self.assertIn("or delete saved/0002", self.tool([self.node], "backup", "saved", "--list", code=1).stderr)
        self.backup([self.node], "--keep", 2)
        self.assertEqual(sorted(x.name for x in self.saved.iterdir()), ["0003", "0004"])
        self.tool([self.node], "backup", "saved", "--check")

    def test_a_node_that_fails_at_the_first_question_is_passed_over(self):
        listener = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(listener.close)
        address = f"127.0.0.1:{listener.getsockname()[1]},{self.node.host}:{self.node.port}"
        with subprocess.Popen([BINARY, "dump", "--quiet", "--address", address]) as dump:
            listener.settimeout(SETTLES)
            with listener.accept()[0] as client, socket.create_connection((self.node.host, self.node.port)) as node:
                while b"KV.STATUS" not in (request := client.recv(4096)):
                    self.assertTrue(request)
                    node.sendall(request)
                    client.sendall(node.recv(4096))
            listener.close()
            self.assertEqual(dump.wait(SETTLES), 0)

    def test_a_bucket_in_one_partition_that_is_replaced_by_a_sharded_one_is_not_complete(self):
        self.assertEqual(self.node.ctl("bucket", "create", "shop", "db=7", "mode=strong", "n=1", "transactions=bucket").returncode, 0)
        self.put(self.node, 7, named("a", 10000))
        self.assertEqual(self.node.ask("ACL", "SETUSER", "default", "-kv.snapshot"), "OK")  # The dump then reads key by key.
        address, directory = f"{self.node.host}:{self.node.port}", self.directory()
        words = "dump", "--output", directory / "dump", "--bucket", "shop", "--rate", "2000", "--address", address
        run = self.enterContext(subprocess.Popen([BINARY, *words], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True))
        wait_until(lambda: any(x.stat().st_size for x in directory.glob("dump*")), SETTLES, "it has read some keys", 0.01)
        run.send_signal(signal.SIGSTOP)
        changes = ("drop", "shop", "--yes"), ("create", "shop", "db=7", "mode=strong", "n=1")
        codes = [self.node.ctl("bucket", *words).returncode for words in changes]
        run.send_signal(signal.SIGCONT)
        self.assertEqual(codes, [0, 0])
        self.assertIn("dropped while it was read", run.communicate(timeout=SETTLES)[1])
        self.assertEqual(run.returncode, 1)

    def test_a_bucket_that_is_replaced_while_it_is_read_is_not_complete(self):
        self.put(self.node, 0, named("a", 3000))
        address, directory = f"{self.node.host}:{self.node.port}", self.directory()
        runs = [self.enterContext(subprocess.Popen([BINARY, *words, "--bucket", "default", "--rate", "1000", "--address", address],
                                                   stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True))
                for words in (("backup", directory / "saved"), ("dump", "--output", directory / "dump"))]
        wait_until(lambda: list(directory.glob("saved/0001/*values*")) and list(directory.glob("dump*")), SETTLES, "both have begun", 0.01)
        for run in runs:
            run.send_signal(signal.SIGSTOP)
        codes = [self.node.ctl("bucket", *words).returncode for words in (("drop", "default", "--yes"), ("create", "default"))]
        for run in runs:
            run.send_signal(signal.SIGCONT)
        self.assertEqual(codes, [0, 0])
        for run in runs:
            self.assertIn("dropped while it was read", run.communicate(timeout=SETTLES)[1])
            self.assertEqual(run.returncode, 1)

    def test_a_terminal_shows_the_progress(self):
        self.put(self.node, 0, named("a", 2000))
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        subprocess.run([BINARY, "backup", self.saved, "--rate", "3000", "--address", f"{self.node.host}:{self.node.port}"],
                       stdout=subprocess.DEVNULL, stderr=theirs, timeout=SETTLES, check=True)
        os.set_blocking(ours, False)
        self.assertRegex(os.read(ours, 1 << 16), rb"\r\x1b\[K.*\d+ keys, ")
