"""Disks that fill: writes that add data are refused, everything else goes on, and writes resume when there is room."""

import concurrent.futures
import itertools
import os
import subprocess
import time
import urllib.error
import urllib.request

import resp
from disks import Disk, own_mounts
from harness import BINARY, SLOWNESS, ClusterCase, wait_until
from test_sloppy import fields

STRONG, EVENTUAL, SIBLINGS, CAUSAL = range(4)
BUCKETS = [{"name": "strong", "db": STRONG, "mode": "strong", "transactions": "bucket"},
           {"name": "eventual", "db": EVENTUAL, "mode": "eventual"},
           {"name": "siblings", "db": SIBLINGS, "mode": "eventual", "conflict": "siblings"},
           {"name": "causal", "db": CAUSAL, "mode": "causal"}]
SHARDED = [{"name": "sharded", "db": STRONG, "mode": "strong", "transactions": "slot"}]
SOON = 60 * SLOWNESS
LIBRARY = """#!lua name=disk
local function set(keys) return redis.call('SET', keys[1], 'v') end
redis.register_function('plain', set)
redis.register_function{function_name = 'allowed', callback = set, flags = {'allow-oom'}}"""


class FullDisk(ClusterCase):
    TIMEOUT = 300

    def cluster_on(self, *megabytes, buckets=BUCKETS):
        """Each node gets a disk of that size as `node.disk`."""
        own_mounts(self)
        size = len(megabytes)
        cluster = self.cluster(size, start=False, partitions=8, buckets=[{**bucket, "n": size} for bucket in buckets],
                               timeouts={"write_ms": 30_000, "read_ms": 30_000})
        for node, capacity in zip(cluster, megabytes):
            node.disk = Disk(self, cluster.directory / f"disk-{node.name}", capacity)
            node.entry["data_dir"] = str(node.disk.path / "node")
        cluster.write_config()
        cluster.start()
        for db in range(len(buckets)):
            self.wait_for_write(cluster["n1"], db, "order")
        self.wait_in_sync(cluster)
        return cluster

    def wait_for_write(self, node, db, key="probe"):
        wait_until(lambda: node.ask("SET", key, "17", db=db, timeout=SOON) == "OK", SOON, f"db {db} takes writes", 0.1)

    def wait_in_sync(self, cluster):
        wait_until(lambda: not any(node.status()["strong"][0]["not_in_sync"] for node in cluster), SOON, "all are in sync", 0.1)

    def levels(self, node):
        return [member["disk"] for member in node.status()["members"]]

    def fill(self, node, db, value_bytes=250_000, writers=4):
        """Writes until every writer is refused. -> the keys that were acknowledged"""
        self.tokens = {}  # By key. A causal read sees a write for certain only in the session of its writer.
        numbers = itertools.count(self.random.randrange(1 << 40))

        def write(_):
            keys = []
            with node.client(SOON, db) as client:
                while (reply := client.call("SET", key := f"page:{next(numbers)}", os.urandom(value_bytes))) == "OK":
                    keys.append(key)
                self.assert_error(reply, "OOM", "disk is full")
                self.assertNotIn("unknown", reply)
                self.assertEqual(client.call("EXISTS", key), 0)
                if db == CAUSAL:
                    self.tokens.update(dict.fromkeys(keys, client.call("KV.SESSION", "TOKEN")))
            return keys
        with concurrent.futures.ThreadPoolExecutor(writers) as pool:
            return list(itertools.chain(*pool.map(write, range(writers))))

    def test_equal_disks_fill_in_each_mode_and_deletes_give_them_room(self):
        cluster = self.cluster_on(60, 60, 60)
        n1, n2, n3 = cluster
        for db in range(len(BUCKETS)):
            keys = self.fill(n1, db)
            self.assertGreater(len(keys), 40)
            for node in cluster:
                self.assertEqual([node.ask("GET", "order", db=x, timeout=SOON) for x in range(len(BUCKETS))], [b"17"] * len(BUCKETS))
            with n1.client(SOON, db) as client:
                if db in (STRONG, EVENTUAL):
                    self.assertEqual(client.call("EXPIRE", keys[0], 1000), 1)
                for key in keys:
                    if db == CAUSAL:
                        self.assertEqual(client.call("KV.SESSION", "RESUME", self.tokens[key]), "OK")
                    self.assertEqual(client.call("DEL", key), 1, "no acknowledged write is lost")
            wait_until(lambda: self.levels(n2) == ["ample"] * 3, SOON, "the space comes back", 0.1)
            self.wait_for_write(n3, db)
            self.wait_in_sync(cluster)

    def push(self, node, key, megabytes):
        for _ in range(megabytes):
            self.assertIsInstance(node.ask("RPUSH", key, *(os.urandom(2000) for _ in range(500)), timeout=SOON), int)

    def leave_room(self, node, megabytes):
        """Another program takes the rest."""
        def has_no_more():
            surplus = node.status()["counters"]["disk_room_bytes"] - (megabytes << 20)
            if surplus > 0:
                with open(node.disk.path / "filler", "ab") as filler:
                    os.posix_fallocate(filler.fileno(), filler.tell(), surplus // 2 + (1 << 18))
            return surplus <= 0
        wait_until(has_no_more, SOON, f"{node.name} has {megabytes} MiB of room", 0.5)

    def other_partition(self, node, key):
        """-> a key in another partition"""
        def partition(name):
            return fields(node.ask("KV.EXPLAIN", name))["partition"]
        return next(name for i in range(100) if partition(name := f"{key}:{i}") != partition(key))

    def test_a_full_disk_refuses_to_copy_a_collection_whatever_the_command(self):
        node = self.cluster_on(200, buckets=SHARDED)["n1"]
        self.push(node, "log", 2)
        target = self.other_partition(node, "log")
        self.leave_room(node, 40)
        with node.client(SOON) as client:
            for command in ("RENAME",), ("RENAMENX",), ("COPY",), ("EVAL", "return redis.call('RENAME', KEYS[1], KEYS[2])", 2):
                self.assert_error(client.call(*command, "log", target), "OOM")
            self.assert_error(client.pipeline([("MULTI",), ("DEL", "order"), ("RENAME", "log", target), ("EXEC",)])[-1], "OOM")
            self.assertEqual(client.pipeline([("GET", "order"), ("LLEN", "log"), ("EXISTS", target)]), [b"17", 1000, 0])
            self.assertEqual(len(client.call("LMOVE", "log", target, "LEFT", "LEFT")), 2000)
            self.assertEqual(client.call("RENAME", "log", "{log}:old"), "OK", "within a partition nothing is copied")
            self.assertEqual(client.call("DEL", "{log}:old", target, "order"), 3)

    def test_a_write_that_is_larger_than_the_room_of_any_strong_owner_is_refused(self):
        cluster = self.cluster_on(400, 400, 40, buckets=SHARDED)
        n1 = cluster["n1"]
        self.push(n1, "log", 7)
        target = self.other_partition(n1, "log")
        self.wait_in_sync(cluster)
        self.assert_error(n1.ask("RENAME", "log", target, timeout=SOON), "OOM", "of this size")
        for key in "abcd":  # They have different primaries.
            self.assert_error(n1.ask("SETRANGE", key, 0, bytes(15 << 20), timeout=SOON), "OOM", "of this size")
        long_keys = [word for i in range(4000) for word in (f"{{a}}{i:04000}", "")]
        self.assert_error(n1.ask("MSET", *long_keys, timeout=SOON), "OOM", "of this size")
        self.assertEqual([n1.ask("LLEN", "log"), n1.ask("SET", target, "v"), n1.ask("DBSIZE")], [3500, "OK", 3])

    def test_concurrent_copies_leave_room_for_reads_and_deletes(self):
        node = self.cluster_on(100, buckets=SHARDED)["n1"]
        self.push(node, "log", 4)
        self.leave_room(node, 45)
        targets = [f"{prefix}:{i}" for i in range(12) for prefix in ("{log}", "copy")]
        with concurrent.futures.ThreadPoolExecutor(len(targets)) as pool:
            replies = list(pool.map(lambda key: node.ask("COPY", "log", key, timeout=SOON), targets))
        self.assertEqual({x.code if isinstance(x, resp.Error) else x for x in replies}, {1, "OOM"})
        self.assertEqual([node.ask("GET", "order", timeout=SOON), node.ask("DEL", *targets, timeout=SOON)], [b"17", replies.count(1)])

    def test_large_leaderless_writes_that_arrive_together_do_not_count_on_the_same_room(self):
        node = self.cluster_on(100)["n1"]
        self.leave_room(node, 45)
        value, keys = os.urandom(4 << 20), [f"page:{i}" for i in range(16)]
        with concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
            replies = list(pool.map(lambda key: node.ask("SET", key, value, db=EVENTUAL, timeout=SOON), keys))
        self.assertEqual({x.code if isinstance(x, resp.Error) else x for x in replies}, {"OK", "OOM"})
        self.assertLessEqual(replies.count("OK") * 4, 45 - 8, "a flush and a compaction of the last value still fit")
        self.assertEqual(node.ask("DEL", *keys, db=EVENTUAL, timeout=SOON), replies.count("OK"))

    def test_a_write_that_too_few_owners_have_room_for_is_stored_nowhere(self):
        n1 = self.cluster_on(400, 30, 30, buckets=[BUCKETS[STRONG], *({**x, "w": 2} for x in BUCKETS[EVENTUAL:])])["n1"]
        for db in EVENTUAL, SIBLINGS, CAUSAL:
            self.assert_error(n1.ask("SET", "huge", bytes(12 << 20), db=db, timeout=SOON), "OOM")
            self.assertEqual(n1.ask("EXISTS", "huge", db=db, timeout=SOON), 0)

    def test_a_pop_whose_reply_would_use_up_the_reserve_is_refused(self):
        client = self.enterContext(self.cluster_on(60)["n1"].client(SOON))
        while isinstance(reply := client.call("RPUSH", "jobs", os.urandom(400_000)), int):
            count = reply
        for taken in (count - 1, count):
            self.assert_error(client.call("LPOP", "jobs", taken), "OOM", "fewer elements")
        self.assertEqual([len(client.call("LPOP", "jobs")) for _ in range(count)], [400_000] * count)

    def test_flushdb_of_small_keys_does_not_use_up_the_reserve(self):
        node = self.cluster_on(24)["n1"]
        for db in (STRONG, EVENTUAL):
            with node.client(4 * SOON, db) as client:
                while set(client.pipeline([("SET", os.urandom(40).hex(), "1") for _ in range(500)])) == {"OK"}:
                    pass
                self.assertEqual([client.call("FLUSHDB"), client.call("DBSIZE")], ["OK", 0])
            wait_until(lambda: self.levels(node) == ["ample"], 2 * SOON, "the space comes back", 0.1)

    def test_expired_values_give_their_room_back_while_a_member_is_absent(self):
        n1, n2, n3 = self.cluster_on(60, 60, 60)
        n3.kill()
        for db in (EVENTUAL, SIBLINGS):
            with n1.client(SOON, db) as client:
                for i in range(240):  # Together they are as large as the disk.
                    command = ("SET", f"page:{i}", os.urandom(250_000), "PX", 500)
                    wait_until(lambda: client.call(*command) == "OK", SOON, "expired values make room", 0.2)
        self.assertGreater(n2.status()["counters"]["keys_emptied"], 0)
        n3.start().wait_ready()
        self.assertEqual([n3.ask("GET", "page:0", db=db, timeout=SOON) for db in (EVENTUAL, SIBLINGS)], [None, None])

    def test_what_a_node_at_its_reserve_refuses_and_what_it_says(self):
        cluster = self.cluster_on(200)
        node = cluster["n1"]
        self.assertEqual(node.ask("RPUSH", "jobs", *"abcd"), 4)
        self.assertEqual(node.ask("FUNCTION", "LOAD", LIBRARY), b"disk")
        self.assertEqual(self.levels(node), ["ample"])
        with open(node.disk.path / "filler", "wb") as filler:
            for level, room in (("low", 80), ("full", 44)):  # The reserve is 50 MB, and the node uses about 5.
                os.posix_fallocate(filler.fileno(), 0, (200 - room) << 20)
                wait_until(lambda: self.levels(node) == [level], SOON, f"the disk is {level}")
                self.assertIn("the disk of n1 is " + ("nearly full" if level == "low" else "full"), node.ctl("status").stdout)
        self.assertEqual(node.status()["counters"]["disk_level"], 2)
        with node.client() as client:
            replies = client.pipeline([("LPOP", "jobs"), ("RPUSH", "jobs", "e"), ("BLMOVE", "jobs", "taken", "LEFT", "LEFT", 0)])
            self.assertEqual([x.code if isinstance(x, resp.Error) else x for x in replies], [b"a", "OOM", b"b"])
            self.assert_error(client.pipeline([("MULTI",), ("DEL", "order"), ("SET", "k", "v"), ("EXEC",)])[-1], "OOM")
            self.assertEqual(client.call("GET", "order"), b"17")
            self.assert_error(client.call("FCALL", "plain", 1, "k"), "OOM")
            self.assertEqual(client.call("FCALL", "allowed", 1, "k"), "OK")
        for bucket in BUCKETS:
            url = f"http://127.0.0.1:{node.entry['http_port']}/buckets/{bucket['name']}/keys/new"
            with self.assertRaises(urllib.error.HTTPError) as refused:
                urllib.request.urlopen(urllib.request.Request(url, b"v", method="PUT"))
            with refused.exception as response:
                self.assertEqual(response.code, 507)
        subprocess.run([BINARY, "backup", "--address", f"{node.host}:{node.port}", self.directory() / "backup"], check=True)
        for db in range(len(BUCKETS)):
            self.assertEqual(node.ask("FLUSHDB", db=db), "OK")
        node.disk.free()
        self.wait_for_write(node, STRONG)

    def test_a_disk_that_shrinks_under_a_running_cluster_ends_no_node(self):
        cluster = self.cluster_on(400, 400, 400)
        for node in cluster:
            node.disk.resize(60)
        wait_until(lambda: all(x.status()["counters"]["disk_reserve_bytes"] == 15 << 20 for x in cluster), SOON, "the nodes notice")
        for i in range(15):
            self.assertEqual(cluster["n1"].ask("SET", f"first:{i}", os.urandom(1_000_000), timeout=SOON), "OK")
        self.assert_error(cluster["n1"].ask("SET", "huge", os.urandom(16 << 20), timeout=SOON), "OOM")
        keys = self.fill(cluster["n1"], STRONG, value_bytes=1_000_000, writers=1)
        for node in cluster:
            self.assertEqual(node.ask("GET", "order", timeout=SOON), b"17")
            self.assertEqual(node.ask("DEL", keys.pop(), timeout=SOON), 1)

    def test_buckets_go_on_without_one_full_replica_which_returns_by_the_deletes_that_it_has_missed(self):
        cluster = self.cluster_on(400, 400, 60)
        n1, _, n3 = cluster
        pages = [f"page:{i}" for i in range(320)]
        with n3.client(SOON) as client:
            for key in pages:
                self.assertEqual(client.call("SET", key, os.urandom(250_000)), "OK")
        wait_until(lambda: "n3" in n1.status()["strong"][0]["not_in_sync"], SOON, "n3 is left out")
        for db in range(len(BUCKETS)):
            self.assertEqual([node.ask("SET", node.name, "new", db=db, timeout=SOON) for node in cluster], ["OK"] * 3)
        self.assertEqual(n3.ask("DEL", *pages, timeout=SOON), len(pages))
        try:
            wait_until(lambda: self.levels(n1) == ["ample"] * 3, SOON, "n3 has room", 0.1)
        except AssertionError as error:
            self.fail(f"{error}: {self.levels(n1)}, {n3.status()['counters']['disk_room_bytes']} bytes, {n1.status()['strong']}")
        self.wait_in_sync(cluster)
        n1.kill()
        self.wait_for_write(n3, STRONG)
        self.assertEqual(n3.ask("MGET", "n1", pages[0], timeout=SOON), [b"new", None])

    def test_one_disk_that_another_program_fills_stops_no_bucket(self):
        cluster = self.cluster_on(200, 200, 200)
        for full in cluster:  # One of them is the primary.
            full.disk.fill()
            wait_until(lambda: all("exhausted" in self.levels(node) for node in cluster), SOON, "all nodes know")
            for db, node in itertools.product(range(len(BUCKETS)), cluster):
                self.assertEqual(node.ask("SET", f"{full.name}-{node.name}", os.urandom(100_000), db=db, timeout=SOON), "OK")
            full.disk.free()
            wait_until(lambda: all(self.levels(node) == ["ample"] * 3 for node in cluster), SOON, "all nodes know")
            self.wait_in_sync(cluster)

    def test_reads_of_one_replica_pass_over_an_exhausted_disk(self):
        cluster = self.cluster_on(200, 200, 200, buckets=[BUCKETS[STRONG], {**BUCKETS[EVENTUAL], "r": 1, "w": 2}])
        n1, _, n3 = cluster
        n3.disk.fill()
        wait_until(lambda: all("exhausted" in self.levels(node) for node in cluster), SOON, "all nodes know")
        for number in range(20):
            self.assertEqual([n1.ask("SET", "order", number, db=EVENTUAL), n3.ask("GET", "order", db=EVENTUAL)], ["OK", b"%d" % number])

    def test_a_node_joins_only_when_its_disk_has_room(self):
        cluster = self.cluster_on(200)
        disk = Disk(self, cluster.directory / "disk-n2", 200)
        with open(disk.path / "filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, 160 << 20)
        newcomer = cluster.newcomer("n2", cluster["n1"], data_dir=str(disk.path / "node")).start()
        wait_until(lambda: "asks to join only when" in newcomer.log_text(), SOON, "n2 says why it waits")
        self.assertNotEqual(cluster["n1"].ctl("plan", "join", "n2").returncode, 0)
        disk.free()
        wait_until(lambda: cluster["n1"].ctl("plan", "join", "n2").returncode == 0, SOON, "n2 waits to join", 0.1)

    def test_no_tool_calls_the_copies_on_an_exhausted_disk_level(self):
        cluster = self.cluster_on(200, 200, 200)
        n1, _, n3 = cluster
        n3.disk.fill()
        wait_until(lambda: all("exhausted" in self.levels(node) for node in cluster), SOON, "all nodes know")
        self.assertEqual(n1.ask("SET", "k", os.urandom(100_000), db=STRONG, timeout=SOON), "OK")
        wait_until(lambda: n1.status()["strong"][0]["not_in_sync"], SOON, "n3 is left out")
        done = n1.ctl("sync-point", "--timeout", 1)
        self.assertEqual((done.returncode, "not in sync (n3: 1)" in done.stderr), (1, True), done.stderr)
        self.assertEqual(n1.ask("SET", "k", os.urandom(100_000), db=EVENTUAL, timeout=SOON), "OK")
        done = n1.ctl("repair", "--bucket", "eventual", timeout=SOON)
        self.assertEqual((done.returncode, "n3 has no room" in done.stderr), (1, True), done.stdout + done.stderr)
        status = n1.status()
        self.assertEqual([b["copies_live"] for b in status["buckets"]], [2] * len(BUCKETS))
        self.assertNotIn("some replicas are behind", str(status["verdict"]))
        n3.disk.free()
        self.assertEqual(n1.ctl("sync-point", "--timeout", int(SOON), timeout=2 * SOON).returncode, 0)

    def test_nodes_start_on_disks_without_a_free_byte_and_deletes_give_them_room(self):
        cluster = self.cluster_on(100, 100, 100)
        n1 = cluster["n1"]
        for db in (STRONG, EVENTUAL):
            for i in range(80):
                self.assertEqual(n1.ask("SET", f"page:{i}", os.urandom(250_000), db=db, timeout=SOON), "OK")
        for node in cluster:
            node.kill()
            node.disk.fill()
        cluster.start()
        for db in (STRONG, EVENTUAL):
            wait_until(lambda: n1.ask("DBSIZE", db=db, timeout=SOON) == 81, SOON, "all keys are there", 0.1)
            wait_until(lambda: str(n1.ask("SET", "k", "v", db=db, timeout=SOON)).startswith("OOM"), SOON, "writes are refused")
        for db in (STRONG, EVENTUAL):
            wait_until(lambda: n1.ask("FLUSHDB", db=db, timeout=SOON) == "OK", SOON, "the keys are deleted", 0.1)
        self.wait_for_write(n1, STRONG)
        self.wait_for_write(n1, EVENTUAL)

    def test_a_node_outlives_a_program_that_takes_every_byte_which_it_frees(self):
        cluster = self.cluster_on(100)
        node = cluster["n1"]
        keys = self.fill(node, STRONG, value_bytes=3000, writers=16)
        with node.client(SOON) as client, concurrent.futures.ThreadPoolExecutor() as pool:
            deletes = pool.submit(client.pipeline, [("DEL", key) for key in keys])
            for _ in range(200):  # Writes, flushes and compactions find no space meanwhile.
                (node.disk.path / "node/db/BALLAST").unlink(missing_ok=True)
                node.disk.fill()
                time.sleep(0.02)
            node.disk.free()
            self.assertEqual(deletes.result(), [1] * len(keys))
        self.wait_for_write(node, STRONG)
        self.assertEqual(node.terminate(SOON)[0], 0)
