"""Large values are kept in blob files in every mode, survive a crash there, and give their space back."""

import contextlib
import pathlib
import random

from harness import SLOWNESS, ClusterCase, wait_until

BUCKETS = [{"name": "strong", "db": 0, "mode": "strong", "durability": "interval"}, {"name": "lww", "db": 1},
           {"name": "causal", "db": 2, "mode": "causal"}]
KEYS, VALUE_BYTES = 400, 100 << 10


def value(db, key):
    return random.Random(db * KEYS + key).randbytes(VALUE_BYTES)


def megabytes(node, pattern):
    total = 0
    for file in pathlib.Path(node.entry["data_dir"], "db").glob(pattern):
        with contextlib.suppress(FileNotFoundError):
            total += file.stat().st_size
    return total >> 20


class LargeValues(ClusterCase):
    TIMEOUT = 240

    def test_space_comes_back_after_scattered_deletes(self):
        node = self.cluster(1, buckets=BUCKETS, partitions=8)["n1"]
        for db in range(len(BUCKETS)):
            with node.client(db=db) as client:
                self.assertEqual(set(client.pipeline([("SET", f"small{key}", key) for key in range(10 * KEYS)])), {"OK"})  # Most keys stay.
                for key in range(KEYS):
                    self.assertEqual(client.call("SET", key, value(db, key)), "OK")
        node.kill()
        node.start().wait_ready()
        self.assertGreater(megabytes(node, "*.blob"), 110)
        self.assertLess(megabytes(node, "*.sst"), 5)
        for db in range(len(BUCKETS)):
            with node.client(db=db) as client:
                self.assertEqual(set(client.pipeline([("DEL", key) for key in range(KEYS) if key % 4])), {1})
        wait_until(lambda: megabytes(node, "*") < 55, 120 * SLOWNESS, "the space of three quarters of the values is free", every=0.5)
        for db in range(len(BUCKETS)):
            with node.client(db=db) as client:
                for key in range(0, KEYS, 2):
                    self.assertTrue(client.call("GET", key) == (None if key % 4 else value(db, key)), key)
