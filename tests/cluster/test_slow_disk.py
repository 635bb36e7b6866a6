"""A sync that takes long holds up the writes that need it, and nobody else."""

import concurrent.futures
import unittest

import resp
from harness import ADDRESS_SANITIZED, SLOWNESS, ClusterCase, preloaded, wait_until

BUCKETS = [{"name": "synced", "db": 0, "n": 1, "r": 1, "w": 1, "durability": "fsync"},
           {"name": "plain", "db": 1, "n": 1, "r": 1, "w": 1, "durability": "interval"},
           {"name": "strong", "db": 2, "n": 1, "mode": "strong"}]


@unittest.skipIf(ADDRESS_SANITIZED, "AddressSanitizer wants to be loaded first")
class SlowDisk(ClusterCase):
    def start_with_hold(self, cluster):
        """-> for each node the file that makes its syncs wait."""
        library = preloaded(cluster.directory, "hold_sync")
        holds = {node.name: cluster.directory / f"hold-{node.name}" for node in cluster}
        for node in cluster:
            node.environment = {"LD_PRELOAD": library, "HOLD_FILE": str(holds[node.name])}
        cluster.start()
        return holds

    def test_a_fallback_stands_in_for_a_disk_that_hangs(self):
        cluster = self.cluster(3, buckets=[{"name": "two", "db": 0, "n": 2, "r": 1, "w": 2, "durability": "fsync"}], start=False)
        holds = self.start_with_hold(cluster)
        n1 = cluster.wait_complete()["n1"]
        holds["n2"].touch()
        writes = [("SET", f"k{i}", i) for i in range(40)]
        with n1.client() as client:
            client.pipeline(writes)
            wait_until(lambda: "n2 is unfit; all buckets still serve" in n1.ctl("status").stdout, 30 * SLOWNESS, "the disk hangs")
            self.assertEqual(client.pipeline(writes), ["OK"] * len(writes))
        holds["n2"].unlink()

    def test_a_strong_bucket_goes_on_without_a_disk_that_hangs(self):
        cluster = self.cluster(3, buckets=[{"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}], start=False,
                               timeouts={"write_ms": 30_000})
        holds = self.start_with_hold(cluster)
        for count, (name, hold) in enumerate(holds.items()):  # One of them is the primary.
            client = next(node for node in cluster if node.name != name)
            wait_until(lambda: client.ask("GETRANGE", "k", 0, -1, timeout=40) == b"x" * count and not any(
                bucket["not_in_sync"] for node in cluster for bucket in node.status()["strong"]), 60, "all owners are in sync")
            hold.touch()
            try:
                self.assertEqual(client.ask("APPEND", "k", "x", timeout=40), count + 1)
            finally:
                hold.unlink()

    def test_a_lane_that_syncs_by_itself_serves_on_when_the_disk_hangs(self):
        cluster = self.cluster(1, buckets=BUCKETS, start=False, timeouts={"write_ms": 60_000})
        hold, node = self.start_with_hold(cluster)["n1"], cluster["n1"]
        self.assertEqual(node.ask("SET", "other", "v", db=1), "OK")
        with node.client(60, db=0) as writer, node.client(db=1) as reader:
            for _ in range(5):  # The lane takes the sync of a lone write only if the last one was quick.
                for _ in range(20):
                    self.assertEqual(writer.call("SET", "k", "old"), "OK")
                hold.touch()
                writer.socket.sendall(resp.encode(("SET", "k", "new")))
                wait_until(lambda: node.ask("GET", "k") == b"new", 5, "it is written, and waits for the disk")
                self.assertEqual(reader.call("GET", "other"), b"v")
                hold.unlink()
                self.assertEqual(writer.read_reply(), "OK")

    def test_reads_and_other_buckets_go_on(self):
        cluster = self.cluster(1, buckets=BUCKETS, start=False, timeouts={"write_ms": 60_000})
        hold, node = self.start_with_hold(cluster)["n1"], cluster["n1"]
        self.assertEqual([node.ask("SET", "k", "old", db=db) for db in range(3)], ["OK"] * 3)
        hold.touch()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            held = pool.submit(node.ask, "SET", "k", "new")
            wait_until(lambda: node.ask("GET", "k") == b"new", 5, "it is written, and waits for the disk")
            self.assertEqual(node.ask("GET", "k", db=2), b"old")
            self.assertEqual(node.ask("SET", "k", "new", db=1), "OK")
            self.assertFalse(held.done())
            hold.unlink()
            self.assertEqual(held.result(), "OK")
