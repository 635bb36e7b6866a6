"""A sync that takes long holds up the writes that need it, and nobody else."""

import concurrent.futures
import pathlib
import subprocess
import unittest

from harness import SANITIZED, ClusterCase, wait_until

BUCKETS = [{"name": "synced", "db": 0, "n": 1, "r": 1, "w": 1, "durability": "fsync"},
           {"name": "plain", "db": 1, "n": 1, "r": 1, "w": 1, "durability": "interval"},
           {"name": "strong", "db": 2, "n": 1, "mode": "strong"}]


@unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
class SlowDisk(ClusterCase):
    def test_reads_and_other_buckets_go_on(self):
        cluster = self.cluster(1, buckets=BUCKETS, start=False, timeouts={"write_ms": 60_000})
        library, hold, node = cluster.directory / "hold_sync.so", cluster.directory / "hold", cluster["n1"]
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("hold_sync.c")], check=True)
        node.environment = {"LD_PRELOAD": str(library), "HOLD_FILE": str(hold)}
        cluster.start()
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
