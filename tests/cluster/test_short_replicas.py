"""A replica of a strong partition that has silently lost keys makes no short backup and no short copy."""

import shutil

from harness import wait_until
from test_collections import wait_in_sync
from test_dump import DumpCase
from test_strong_recovery import RECOVERS, STRONG, answers

KEYS = 3000


class ShortReplicas(DumpCase):
    def with_short_primary(self, size):
        """-> the cluster, whose nodes are stopped, and its nodes with the damaged one first."""
        cluster = self.cluster(size, buckets=[{**STRONG, "n": size}])
        answers(cluster["n1"], "OK", "SET", "key:0", "v")
        self.fill(cluster["n1"], KEYS)
        nodes = wait_in_sync(cluster, count=size)
        for node in nodes:
            node.kill()
        self.assertEqual(self.lose_objects(nodes[0], 0, 3), KEYS // 3)
        return cluster, nodes

    def test_a_backup_or_dump_of_the_only_replica_fails(self):
        cluster, (node,) = self.with_short_primary(1)
        cluster.start()
        answers(node, KEYS, "DBSIZE")
        _, error = self.crema(cluster, "backup", cluster.directory / "saved", code=1)
        self.assertIn("it lists 2000 of the 3000 keys", error)
        lines, error = self.crema(cluster, "dump", code=1)
        self.assertIn("it lists 2000 of the 3000 keys", error)
        self.assertEqual(len(self.keys_in(lines)), 2000)
        self.assertEqual(node.ask("SET", "k", "v"), "OK")

    def test_a_new_disk_and_a_backup_get_all_keys(self):
        cluster, (damaged, renewed, intact) = self.with_short_primary(3)
        shutil.rmtree(renewed.entry["data_dir"])
        cluster.start()
        answers(intact, KEYS, "DBSIZE")
        wait_until(lambda: self.repair(intact)[0] == 0, 2 * RECOVERS, "all owners hold the same")
        wait_in_sync(cluster)
        told, _ = self.crema(cluster, "backup", cluster.directory / "saved")
        self.assertIn(b"complete: 3000 keys", told)
        damaged.kill()
        answers(renewed, "OK", "SET", "k", "v")
        self.check_filled(renewed, KEYS)
