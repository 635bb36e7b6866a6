"""Causal buckets while owners are down: reads that must be served, and what they cost."""

from harness import SLOWNESS, ClusterCase, wait_until
from test_causal import carry

SOON = 20 * SLOWNESS


class OwnersDown(ClusterCase):
    def test_a_read_does_not_wait_for_a_write_that_was_overwritten(self):
        buckets = [{"name": "feed", "mode": "causal"}, {"name": "carts", "mode": "causal", "conflict": "siblings"}]
        cluster = self.cluster(2, buckets=buckets)
        n1, n2 = cluster
        self.assertEqual(n1.ctl("sync-point").returncode, 0)
        n2.terminate()
        tokens = {}
        for db in range(2):
            for who, command in (("writer", ("SET", "x", 1)), ("reader", ("GET", "x"))):
                with n1.client(db=db) as client:
                    self.assertIn(client.call(*command), ("OK", b"1"))
                    tokens[who, db] = client.call("KV.SESSION", "TOKEN")
        n1.kill()
        n2.start().wait_ready()
        for db in range(2):
            with n2.client(db=db) as writer, n2.client(db=db) as reader, n2.client(db=db) as follower:
                writer.call("KV.SESSION", "RESUME", tokens["writer", db])
                reader.call("KV.SESSION", "RESUME", tokens["reader", db])
                self.assert_error(reader.call("GET", "x"), "CAUSALWAIT")
                self.assertEqual(writer.call("SET", "x", 2), "OK")
                self.assertEqual(carry(writer, follower), "OK")
                for client in (writer, reader, follower):
                    self.assertEqual([client.call("GET", "x"), client.call("MGET", "x", "y"), client.call("KEYS", "*")],
                                     [b"2", [b"2", None], [b"x"]])

    def test_an_mget_reads_each_key_a_few_times_at_most(self):
        cluster = self.cluster(buckets=[{"name": "feed", "mode": "causal"}], timeouts={"read_ms": 30000, "write_ms": 30000})
        node = cluster["n1"]
        cluster["n3"].kill()
        cluster.wait_down("n3", SOON)
        keys = [f"k{i}" for i in range(2000)]
        for part in range(4):
            with cluster[f"n{part % 2 + 1}"].client() as client:
                self.assertEqual(set(client.pipeline([("SET", key, "v") for key in keys[part::4]])), {"OK"})
        wait_until(lambda: node.ask("DBSIZE") == len(keys), SOON, "all keys are there")
        before = node.status()["counters"]["requests"]
        self.assertEqual(node.ask("MGET", *keys), [b"v"] * len(keys))
        self.assertLess(node.status()["counters"]["requests"] - before, 4 * len(keys))
