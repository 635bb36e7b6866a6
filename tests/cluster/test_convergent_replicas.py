"""The replicas of crdt buckets on RocksDB: busy keys, listings, purges and a restart."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

from harness import ClusterCase, wait_until

PATIENCE, WRITES = 60, 40
BUCKETS = [{"name": mode, "db": db, "mode": mode, "conflict": "crdt"} for db, mode in enumerate(("eventual", "causal"))]


class Replicas(ClusterCase):
    def write(self, node, db, writer):
        with node.client(db=db) as client:
            for i in range(WRITES):
                self.assertIsInstance(client.call("INCR", "counter"), int)
                self.assertEqual(client.call("SADD", "set", f"{writer}:{i}"), 1)
                self.assertEqual(client.call("SREM", "set", writer * WRITES + i), 1)

    def wait_for(self, cluster, db, command, wanted):
        wait_until(lambda: all(node.ask(*command, db=db) == wanted for node in cluster), PATIENCE, f"{command} is {wanted}", every=0.2)

    def test_each_of_five_nodes_numbers_its_burst_of_increments(self):
        cluster = self.cluster(5, buckets=BUCKETS[:1], partitions=8)
        for node in cluster:  # Two of them do not own the key.
            with contextlib.ExitStack() as stack:
                clients = [stack.enter_context(node.client()) for _ in range(30)]
                with ThreadPoolExecutor(len(clients)) as pool:
                    replies = list(pool.map(lambda x: x.pipeline([("MULTI",), ("INCR", "n"), ("EXPIRE", "n", 600), ("EXEC",)]), clients))
                self.assertEqual(sorted(x[-1][0] for x in replies), list(range(1, 31)))
                self.assertEqual(clients[0].call("DEL", "n"), 1)

    def test_keys_that_all_nodes_write_at_once_survive_a_kill(self):
        cluster = self.cluster(3, buckets=BUCKETS, partitions=8)
        for db in (0, 1):
            self.assertEqual(cluster["n1"].ask("SADD", "set", *range(500), db=db), 500)  # Most of its deltas become merge operands.
            self.assertEqual(cluster["n1"].ask("SET", "brief", 1, "PX", 1, db=db), "OK")
            self.wait_for(cluster, db, ("SCARD", "set"), 500)
            with ThreadPoolExecutor(6) as pool:
                for done in [pool.submit(self.write, node, db, i) for i, node in enumerate(list(cluster) * 2)]:
                    done.result()
        wait_until(lambda: sum(int(node.ask("INFO", "stats").split(b"expired_keys:")[1].split()[0]) for node in cluster) >= 2,
                   PATIENCE, "expired keys are purged", every=0.2)
        for node in cluster:
            node.kill()
        node = cluster.start()["n2"]
        for db in (0, 1):
            self.wait_for(cluster, db, ("GET", "counter"), b"%d" % (6 * WRITES))
            self.wait_for(cluster, db, ("SCARD", "set"), 500)
            self.wait_for(cluster, db, ("DBSIZE",), 2)
            self.assertEqual(node.ask("SCAN", 0, "COUNT", 1000, "TYPE", "set", db=db), [b"0", [b"set"]])
        code, states = self.repair(node)
        self.assertEqual((code, self.total(states, "differences")), (0, 0))
        for db in (0, 1):
            self.assertEqual(node.ask("FLUSHDB", db=db), "OK")
            self.wait_for(cluster, db, ("KEYS", "*"), [])
