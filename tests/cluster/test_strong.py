"""Strong buckets: what a client was told stays true, whoever dies, stands still or loses a disk."""

import json
import shutil
import threading
import time

import resp
from harness import SANITIZED, SLOWNESS, ClusterCase, wait_until

BUCKETS = [
    {"name": "default", "db": 0},
    {"name": "locks", "db": 1, "mode": "strong"},
    {"name": "app", "db": 2, "mode": "strong", "transactions": "bucket"},
]
KEYS = 8


class Clients:
    """Append numbers to keys and read them, each client at any node, until stop(). An answer that does not fit what
    others were told before it was asked for is a fault."""

    def __init__(self, nodes, db, count=6):
        self.nodes, self.db = nodes, db
        self.lock = threading.Lock()
        self.stopped = threading.Event()
        self.next, self.acknowledged, self.read = 0, 0, 0
        self.done = [set() for _ in range(KEYS)]  # Acknowledged numbers of each key,
        self.shown = [[] for _ in range(KEYS)]  # and the longest list that anybody was shown.
        self.faults = []
        self.slowest = 0
        self.threads = [threading.Thread(target=self.run, args=(i,)) for i in range(count)]
        for thread in self.threads:
            thread.start()

    def run(self, turn):
        client, place = None, turn + 1
        while not self.stopped.is_set():
            turn += 1
            node = self.nodes[place % len(self.nodes)]
            try:
                client = client or resp.Client(node.port, node.host, 15 * SLOWNESS, self.db)
                begun = time.monotonic()
                self.one(client, turn % KEYS, turn % 3 > 0)
                self.slowest = max(self.slowest, time.monotonic() - begun)
            except (OSError, ValueError):
                client = None  # Its node has died: the outcome is not known.
                place += 1  # A paused node accepts connections, so it must not be tried twice in a row.
        if client is not None:
            client.close()

    def one(self, client, key, writes):
        with self.lock:
            self.next += 1
            number, done, shown = self.next, set(self.done[key]), len(self.shown[key])
        if writes:
            reply = client.call("APPEND", f"k{key}", f"{number},")
            if isinstance(reply, int):
                with self.lock:
                    self.acknowledged += 1
                    self.done[key].add(number)
            return
        reply = client.call("GET", f"k{key}")
        if isinstance(reply, resp.Error):
            return
        seen = [int(x) for x in (reply or b"").split(b",") if x]
        with self.lock:
            self.read += 1
            longest = self.shown[key]
            common = min(len(seen), len(longest))
            if seen[:common] != longest[:common]:
                self.faults.append(f"k{key}: the history forks at {common}")
            if len(seen) < shown or done - set(seen):
                self.faults.append(f"k{key}: a read went back, or misses {sorted(done - set(seen))[:3]}")
            if len(set(seen)) < len(seen):
                self.faults.append(f"k{key}: an append happened twice")
            if len(seen) > len(longest):
                self.shown[key] = seen

    def progress(self):
        with self.lock:
            return self.acknowledged

    def stop(self):
        self.stopped.set()
        for thread in self.threads:
            thread.join()


class StrongBuckets(ClusterCase):
    def strong(self, size=3):
        cluster = self.cluster(size, buckets=BUCKETS)
        for db in (1, 2):
            wait_until(lambda db=db: cluster["n1"].ask("SET", "begun", 1, db=db) == "OK", 20 * SLOWNESS, f"db {db} serves")
        return cluster

    def go_on(self, clients, count=50):
        """Writes are acknowledged again, some of each kind."""
        before = clients.progress()
        wait_until(lambda: clients.progress() > before + count, 30 * SLOWNESS, "writes go on")

    def wait_in_sync(self, cluster):
        wait_until(lambda: not any(bucket["not_in_sync"] for node in cluster for bucket in node.status()["strong"]), 30 * SLOWNESS,
                   "all owners are in sync")

    def test_what_was_said_stays_true_through_kills_pauses_and_restarts(self):
        cluster = self.strong()
        clients = Clients(list(cluster), 1)
        try:
            self.go_on(clients)
            for step in range(6):
                self.wait_in_sync(cluster)  # Else the next one may be the last that has everything.
                node = cluster[f"n{self.random.randrange(3) + 1}"]
                if step % 3 == 0:
                    node.pause()
                    self.go_on(clients)
                    node.resume()
                else:
                    node.kill() if step % 3 == 1 else node.terminate(20 * SLOWNESS)
                    self.go_on(clients)
                    node.start().wait_ready()
                self.go_on(clients)
        finally:
            clients.stop()
        self.assertEqual(clients.faults, [])
        self.say(f"{clients.acknowledged} writes, {clients.read} reads, the slowest took {clients.slowest:.1f} s")

    def test_a_lost_disk_and_other_members_lose_nothing(self):
        cluster = self.strong()
        clients = Clients([cluster["n1"], cluster["n2"]], 1)
        try:
            self.go_on(clients)
            cluster["n3"].kill()
            shutil.rmtree(cluster["n3"].entry["data_dir"])
            cluster["n3"].start().wait_ready()
            self.go_on(clients)
            cluster.newcomer("n4", cluster["n1"]).start()
            wait_until(lambda: cluster["n1"].ctl("plan", "join", "n4", "+", "leave", "n3").returncode == 0 and
                       cluster["n1"].ctl("commit").returncode == 0, 20 * SLOWNESS, "the change is agreed")
            wait_until(lambda: "n3" not in cluster["n1"].members(), 60 * SLOWNESS, "n3 has left")
            self.go_on(clients)
        finally:
            clients.stop()
        self.assertEqual(clients.faults, [])

    def app_in_sync(self, node):
        """-> the names of the owners in sync with the one partition of the bucket app."""
        fields = node.ask("KV.EXPLAIN", "GET", "begun", db=2)[1]
        nodes = [dict(zip(x[::2], x[1::2])) for x in fields[fields.index(b"nodes") + 1]]
        return sorted(x[b"node"].decode() for x in nodes if x[b"role"] in (b"primary", b"in sync"))

    def test_an_operator_gives_up_who_lost_the_last_copy(self):
        cluster = self.strong(5)
        owners = self.app_in_sync(cluster["n1"])
        spare = next(node for node in cluster if node.name not in owners)
        last = cluster[owners[0]]
        for count, name in enumerate(owners[1:], 1):
            cluster[name].kill()
            left = [x for x in owners if x not in owners[1:count + 1]]
            wait_until(lambda left=left: self.app_in_sync(spare) == left, 20 * SLOWNESS, f"only {left} are in sync")
        last.kill()
        shutil.rmtree(last.entry["data_dir"])
        for name in owners:
            cluster[name].start()
        cure = f"`remove {last.name}`"
        wait_until(lambda: any(cure in bucket["waits_for"] for bucket in spare.status()["strong"]), 30 * SLOWNESS, "the cure is named")
        self.assertIn("NOQUORUM", str(spare.ask("GET", "begun", db=2)))
        last.kill()
        wait_until(lambda: spare.ctl("plan", "remove", last.name).returncode == 0 and spare.ctl("commit").returncode == 0,
                   20 * SLOWNESS, "the removal is agreed")
        wait_until(lambda: spare.ask("GET", "begun", db=2) == b"1", 30 * SLOWNESS, "another owner goes on with what it has")

    def scrub(self, node):
        """-> exit code, keys, and in how many copies something differed."""
        code, states = self.repair(node, "--bucket", "locks")
        return code, self.total(states, "keys"), self.total(states, "differences")

    def test_primaries_are_named_although_the_first_node_has_lost_its_disk_before(self):
        cluster = self.cluster(buckets=BUCKETS, start=False)
        for name in ("n1", "n2"):
            cluster[name].start()
        cluster.wait_ready()
        wait_until(lambda: cluster["n2"].ask("SET", "k", 1) == "OK", 20 * SLOWNESS, "n1 and n2 know each other's disks")
        cluster["n1"].kill()
        shutil.rmtree(cluster["n1"].entry["data_dir"])
        for name in ("n1", "n3"):
            cluster[name].start()
        cluster.wait_ready()
        wait_until(lambda: cluster["n3"].ask("INCR", "k", db=1) == 1, 30 * SLOWNESS, "there are primaries")

    def test_what_a_disk_has_lost_is_found_by_a_scrub_and_copied_anew(self):
        cluster = self.strong()
        keys = 600
        with cluster["n1"].client(db=1) as client:
            self.assertEqual(set(client.pipeline([("SET", f"key-{key}", "value") for key in range(keys)])), {"OK"})
        keys += 1  # strong() has written one.
        self.assertEqual(self.scrub(cluster["n1"]), (0, keys, 0))
        node = cluster["n2"]
        node.terminate()
        self.assertEqual(self.lose_objects(node, 1, 4), keys // 4)
        node.start()
        cluster.wait_ready()
        wait_until(lambda: self.scrub(cluster["n3"])[2] > 0, 60, "the damage is found")
        wait_until(lambda: self.scrub(cluster["n3"]) == (0, keys, 0), 60, "all owners hold the same")

    def test_a_scrub_outlives_the_bucket_that_it_is_in(self):
        cluster = self.strong()
        keys = 20_000  # Of one partition: many ranges.
        with cluster["n1"].client(db=2, timeout=60) as client:
            client.pipeline([("SET", f"key-{key}", "value") for key in range(keys)])

        def paused(node):
            with node.client() as client:
                client.call("KV.REPAIR", "START", "BUCKET", "app")
                wait_until(lambda: json.loads(client.call("KV.REPAIR", "STATUS"))["keys"] > 0, 10, "some keys are compared", every=0.001)
                return json.loads(client.call("KV.REPAIR", "PAUSE"))["state"] == "paused"
        node = next(node for node in cluster if json.loads(node.ask("KV.REPAIR", "START", "BUCKET", "app"))["vnodes"] == 1)  # The primary.
        wait_until(lambda: json.loads(node.ask("KV.REPAIR", "STATUS"))["state"] == "finished", 30 * SLOWNESS, "a scrub ends")
        wait_until(lambda: paused(node), 60, "a scrub stands in the middle", every=0.02)
        self.assertEqual(cluster["n1"].ctl("bucket", "drop", "app", "--yes").returncode, 0)
        wait_until(lambda: "app" not in [bucket["bucket"] for bucket in node.status()["strong"]], 20 * SLOWNESS, "it is gone")
        node.ask("KV.REPAIR", "RESUME")
        wait_until(lambda: json.loads(node.ask("KV.REPAIR", "STATUS"))["state"] == "finished", 30 * SLOWNESS, "the scrub ends")

    def test_a_minority_says_so_and_never_answers_with_something_old(self):
        cluster = self.strong()
        with cluster["n1"].client(30 * SLOWNESS, db=1) as client:
            self.assertEqual(client.call("SET", "k", 1), "OK")
            cluster["n2"].kill()
            cluster["n3"].kill()
            self.assert_error(client.call("INCR", "k"), "NOQUORUM")
            self.assert_error(client.call("GET", "k"), "NOQUORUM")  # Before, n1 may have been let read for a moment.
            self.assert_error(client.call("DBSIZE"), "NOQUORUM")

    def test_a_minority_tells_once_who_is_silent(self):
        cluster = self.strong()
        left = cluster["n1"]
        cluster["n2"].kill()
        cluster["n3"].kill()
        wait_until(lambda: all(f"{name} is silent" in left.log_text() for name in ("n2", "n3")), 20 * SLOWNESS, "both are missed")
        since = left.status()["uptime_ms"]
        wait_until(lambda: left.status()["uptime_ms"] > since + 1000, 20, "it has proposed again and again")
        of_last_epoch = left.log_text().rpartition(": epoch ")[2]
        self.assertLessEqual(of_last_epoch.count(" is silent"), 2, of_last_epoch)

    def test_a_new_bucket_deposes_nobody(self):
        cluster = self.cluster()
        wait_until(lambda: all(node.status()["uptime_ms"] > 2000 for node in cluster), 20, "they have not spoken of leases for long")
        self.assertEqual(cluster["n1"].ctl("bucket", "create", "locks", "db=5", "mode=strong").returncode, 0)
        wait_until(lambda: cluster["n1"].ask("DBSIZE", db=5) == 0, 20 * SLOWNESS, "all partitions serve")
        served = cluster["n1"].status()["uptime_ms"]
        wait_until(lambda: cluster["n1"].status()["uptime_ms"] > served + 1000, 20, "each node has had its turn to propose")
        self.assertEqual([node.name for node in cluster if "others are to take over" in node.log_text()], [])

    def test_primaries_go_where_the_clients_are(self):
        cluster = self.strong()
        with cluster["n2"].client(30 * SLOWNESS, db=1) as client:
            sums = [0] * 256

            def all_there():
                for i in range(len(sums)):
                    sums[i] += 1
                self.assertEqual(client.pipeline([("INCR", f"sum{i}") for i in range(len(sums))]), sums)
                return all(cluster[name].status()["counters"]["strong_primaries"] <= 1 for name in ("n1", "n3"))  # Of db 2.
            wait_until(all_there, 60 * SLOWNESS, "n2 is the primary of all partitions", every=0.02)

    def test_transactions_happen_as_a_whole(self):
        cluster = self.strong()
        with cluster["n1"].client(db=2) as one, cluster["n2"].client(db=2) as other:
            self.assertEqual(one.pipeline([("MULTI",), ("SET", "a", 1), ("INCR", "b"), ("EXEC",)]),
                             ["OK", "QUEUED", "QUEUED", ["OK", 1]])
            self.assertEqual(one.pipeline([("MULTI",), ("PING",), ("ECHO", "x"), ("EXEC",)]), ["OK", "QUEUED", "QUEUED", ["PONG", b"x"]])
            self.assertEqual(one.pipeline([("WATCH", "a"), ("GET", "a")]), ["OK", b"1"])
            other.call("SET", "a", 2)
            self.assertEqual(one.pipeline([("MULTI",), ("SET", "a", 3), ("EXEC",)])[-1], None)
            self.assertEqual(other.call("GET", "a"), b"2")
            self.assertEqual(one.pipeline([("MULTI",), ("SET", "a"), ("EXEC",)])[-1].code, "EXECABORT")
        with cluster["n1"].client(db=1) as client:
            self.assertEqual(client.call("MSET", "a", 1, "b", 2), "OK")
            self.assertEqual(client.call("MSET", "{x}a", 1, "{x}b", 2), "OK")

    def test_scripts_and_all_keys(self):
        cluster = self.strong()
        release = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
        with cluster["n1"].client(db=2) as client:
            client.call("FLUSHDB")
            self.assertEqual(client.pipeline([("SET", "lock", "me", "NX", "PX", 60000), ("SET", "lock", "you", "NX")]),
                             ["OK", None])
            self.assertEqual(client.call("EVAL", release, 1, "lock", "you"), 0)
            self.assertEqual(client.call("EVAL", release, 1, "lock", "me"), 1)
            sha = client.call("SCRIPT", "LOAD", release)
            self.assertEqual(client.call("EVALSHA", sha, 1, "lock", "me"), 0)
            client.pipeline([("SET", f"key{i}", i) for i in range(2500)])
            self.assertEqual(client.call("DBSIZE"), 2500)
            found, cursor = set(), b"0"
            while not found or cursor != b"0":
                cursor, keys = client.call("SCAN", cursor, "COUNT", 100)
                found.update(keys)
            self.assertEqual(len(found), 2500)
            self.assertEqual(sorted(client.call("KEYS", "key12?")), [b"key12%d" % i for i in range(10)])
            self.assertEqual(client.pipeline([("FLUSHDB",), ("DBSIZE",), ("RANDOMKEY",)]), ["OK", 0, None])
        with cluster["n1"].client(db=1) as client:
            self.assertEqual(client.call("EVAL", "return redis.call('set', 'elsewhere', 1)", 1, "here"), "OK")
            self.assertEqual(client.call("GET", "elsewhere"), b"1")


class LargeRing(ClusterCase):
    SERIAL = True  # With a sanitizer and a part of a core, each new ring takes longer than a lease.

    def test_thousands_of_partitions(self):
        cluster = self.cluster(buckets=BUCKETS, partitions=4096)
        with cluster["n1"].client(30 * SLOWNESS, db=1) as client:
            def all_serve():
                return client.pipeline([("SET", f"k{i}", i) for i in range(200)]) == ["OK"] * 200
            wait_until(all_serve, 30 * SLOWNESS, "all partitions serve")
            cluster["n2"].kill()
            wait_until(all_serve, 30 * SLOWNESS, "others have taken over")

            def counted():
                """With a sanitizer a ring of this size can hold a node up for longer than a lease, so more may change hands."""
                reply = client.call("DBSIZE")
                if isinstance(reply, resp.Error) and reply.code == "NOQUORUM":
                    return False
                self.assertEqual(reply, 200)
                return True
            wait_until(counted, 30 * SLOWNESS, "all partitions count their keys")

    def test_nodes_that_adopt_rings_slowly_do_not_depose_each_other(self):
        buckets = [{"name": f"b{db}", "db": db, "mode": "strong", "durability": "interval"} for db in range(3)]
        partitions = 512 if SANITIZED else 4096  # A sanitized node takes more than ten times as long for each.
        cluster = self.cluster(buckets=buckets, partitions=partitions, peers={"failover_ms": 400})

        def is_whole():
            counters = [node.status()["counters"] for node in cluster]
            all_led = sum(x.get("strong_primaries", 0) for x in counters) == 3 * partitions
            return all_led and not any(x["strong_owners_lagging"] for x in counters)
        wait_until(is_whole, 60 * SLOWNESS, "all replicas are in sync", every=0.5)
        cluster["n2"].kill()
        wait_until(lambda: self.total([node.status()["counters"] for node in cluster.running()], "strong_primaries") == 3 * partitions,
                   60 * SLOWNESS, "n1 and n3 lead all partitions", every=0.5)
        cluster["n2"].start().wait_ready()
        wait_until(is_whole, 60 * SLOWNESS, "all replicas are in sync again", every=0.5)
        with cluster["n2"].client(30 * SLOWNESS) as client:
            wait_until(lambda: set(client.pipeline([("SET", i, i) for i in range(200)])) == {"OK"}, 30 * SLOWNESS, "all partitions serve")
