"""Large values are kept in blob files in every mode, survive a crash there, and give their space back."""

import contextlib
import pathlib
import random

from harness import SLOWNESS, ClusterCase, amount, shortened, wait_until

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

    @shortened
    def test_siblings_beyond_the_size_of_a_message_are_copied_read_and_merged(self):
        cluster = self.cluster(buckets=[{"name": "drafts", "db": 0, "conflict": "siblings"}], partitions=8,
                               timeouts={"read_ms": 20000, "write_ms": 20000}, peers={"suspect_after_ms": 10000})
        wait_until(lambda: all(isinstance(node.ask("KV.GET", "draft", "R", "all"), list) for node in cluster), 30 * SLOWNESS, "all serve")
        drafts = [bytes([number]) * (amount(12, 2) << 20) for number in range(6)]
        for node in cluster:
            node.terminate()
        for number, node in enumerate(cluster):  # Each node takes two values that the others do not know.
            node.start().wait_ready()
            for draft in drafts[2 * number:2 * number + 2]:
                wait_until(lambda: isinstance(node.ask("KV.PUT", "draft", draft, "W", 1), bytes), 30 * SLOWNESS, "the node takes a write")
            node.terminate()
        cluster.start()
        cluster.wait_ready()
        lost_links = sum(node.log_text().count("connection lost") for node in cluster)
        for node in cluster:
            self.assertEqual(node.ctl("sync-point", timeout=120 * SLOWNESS).returncode, 0)
        context, values = cluster["n1"].ask("KV.GET", "draft", "R", "all", timeout=60 * SLOWNESS)
        self.assertTrue(sorted(values) == drafts)
        if sum(map(len, drafts)) > 32 << 20:
            self.assert_error(cluster["n2"].ask("KV.PUT", "draft", "more"), "TOOBIG", "siblings")
        self.assertIsInstance(cluster["n2"].ask("KV.PUT", "draft", "merged", "CONTEXT", context), bytes)
        self.assertEqual(cluster["n3"].ask("KV.GET", "draft", timeout=60 * SLOWNESS)[1], [b"merged"])
        self.assertEqual(sum(node.log_text().count("connection lost") for node in cluster), lost_links)
