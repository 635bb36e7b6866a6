"""A node of `crema serve` that has never had a peer."""

from harness import ClusterCase, wait_until
from imports import PATIENCE
from serve import Served


class SingleNode(ClusterCase):
    def test_new_leaderless_buckets_take_writes(self):
        node = Served(self).add().start().wait_ready()
        for db, mode in (16, "eventual"), (17, "causal"):
            self.assertEqual(node.ctl("bucket", "create", mode, f"db={db}", f"mode={mode}").returncode, 0)
            with node.client(db=db) as client:
                wait_until(lambda: client.call("SET", "k", "v") == "OK", PATIENCE, "the bucket takes a write")
