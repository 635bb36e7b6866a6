"""A strong bucket knows its size, is flushed in one step, and removes expired keys as fast as they come."""

import json

from harness import SLOWNESS, ClusterCase, wait_until

BUCKETS = [{"name": "whole", "db": 0, "mode": "strong", "transactions": "bucket"},
           {"name": "sharded", "db": 1, "mode": "strong", "transactions": "slot"}]
ONE_STEP = "stores flushes in one step"


class FlushAndCounts(ClusterCase):
    TIMEOUT = 180

    def fill(self, node, db, keys):
        with node.client(db=db) as client:
            for first in range(0, keys, 500):
                self.assertEqual(client.call("MSET", *(x for key in range(500) for x in (f"{{{first}}}{key}", "v"))), "OK")

    def test_a_flush_reaches_a_replica_that_was_down(self):
        cluster = self.cluster(3, buckets=BUCKETS, partitions=8)
        for db in (0, 1):
            self.fill(cluster["n1"], db, 20_000)
        cluster["n3"].terminate()
        for db in (0, 1):
            with cluster["n1"].client(db=db) as client:
                self.assertEqual(client.pipeline([("DBSIZE",), ("FLUSHDB",), ("SET", "new", "v"), ("DBSIZE",)]), [20_000, "OK", "OK", 1])
        self.assertIn(ONE_STEP, cluster["n1"].log_text())
        cluster["n3"].start().wait_ready()
        cluster["n1"].kill()
        for db in (0, 1):
            wait_until(lambda: cluster["n3"].ask("SET", "new", "w", db=db) == "OK", 60 * SLOWNESS, "the replica has caught up")
            with cluster["n3"].client(db=db) as client:
                self.assertEqual([client.call(*x) for x in (("DBSIZE",), ("KEYS", "*"), ("GET", "{0}0"))], [1, [b"new"], None])

    def test_a_script_counts_and_flushes_a_large_bucket(self):
        node = self.cluster(1, buckets=BUCKETS, partitions=8)["n1"]
        self.fill(node, 0, 120_000)
        script = """local before = redis.call('DBSIZE'); redis.call('FLUSHDB'); redis.call('SET', '{0}1', 'new')
                    return {before, redis.call('DBSIZE'), redis.call('KEYS', '*')}"""
        with node.client() as watcher:
            self.assertEqual(watcher.call("WATCH", "{0}0"), "OK")
            self.assertEqual(node.ask("EVAL", script, 0), [120_000, 1, [b"{0}1"]])
            self.assertEqual(watcher.pipeline([("MULTI",), ("SET", "x", "y"), ("EXEC",)]), ["OK", "QUEUED", None])
        node.kill()
        node.start().wait_ready()
        self.assertEqual([node.ask("DBSIZE"), node.ask("MGET", "{0}0", "{0}1")], [1, [None, b"new"]])

    def test_a_flush_beside_an_older_member_stores_nothing_new(self):
        cluster = self.cluster(3, start=False, buckets=BUCKETS, partitions=8)
        cluster["n3"].file = cluster.directory / "older.json"
        cluster["n3"].file.write_text(json.dumps({**json.loads(cluster.file.read_text()), "peers": {"message_version": 24}}))
        cluster.start()
        cluster.wait_ready()
        self.fill(cluster["n1"], 0, 5000)
        self.assertEqual([cluster["n1"].ask(x) for x in ("DBSIZE", "FLUSHDB", "DBSIZE")], [5000, "OK", 0])
        self.assertNotIn(ONE_STEP, cluster["n1"].log_text())

    def test_the_first_flush_needs_no_majority(self):
        cluster = self.cluster(3, buckets=[{**BUCKETS[0], "n": 1}], partitions=8)
        self.fill(cluster["n1"], 0, 2000)
        owner = cluster[cluster["n1"].status()["buckets"][0]["primary"]]
        for node in cluster:
            if node is not owner:
                node.kill()
        self.assertEqual([owner.ask(x) for x in ("DBSIZE", "FLUSHDB", "DBSIZE")], [2000, "OK", 0])

    def test_keys_that_expire_together_are_all_removed(self):
        node = self.cluster(1, buckets=BUCKETS, partitions=8)["n1"]
        self.assertIsNone(node.ask("EVAL", "for i = 1, 100000 do redis.call('SET', i, 'v', 'PX', 100) end", 0, timeout=60 * SLOWNESS))
        wait_until(lambda: b"expired_keys:100000\r" in node.ask("INFO", "stats"), 60 * SLOWNESS, "all have expired", every=0.2)
        self.assertEqual(node.ask("DBSIZE"), 0)
