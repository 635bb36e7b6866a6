"""Tombstones that wait for a dead member: operators see them, and a removal frees them."""

import os

from disks import Disk, own_mounts
from harness import SLOWNESS, ClusterCase, wait_until

SOON = 60 * SLOWNESS


class Tombstones(ClusterCase):
    TIMEOUT = 300

    def write_until_refused(self, node, pause):
        with node.client(SOON) as client:
            wait_until(lambda: "OK" not in client.pipeline([("SET", os.urandom(2000), "v", "PX", 1) for _ in range(50)]),
                       SOON, "writes are refused", pause)

    def test_the_limit_is_visible_and_expired_values_are_emptied(self):
        n1, _, n3 = self.cluster(partitions=8, sync={"tombstones_mb_max": 1, "interval_ms": 100})
        n3.kill()
        self.write_until_refused(n1, 0.1)
        wait_until(lambda: n1.ask("KV.READY", 0) != "OK", SOON, "the bucket is not ready", 0.1)
        self.assert_error(n1.ask("KV.READY", 0), "BUSY", "sync.tombstones_mb_max", "plan remove n3")
        self.assertEqual(n1.ask("KV.READY"), "OK")
        status = n1.status()
        self.assertIn("writes are refused", status["tombstones"])
        self.assertEqual([status["counters"][x] for x in ("tombstone_level", "tombstone_bytes_max")], [2, 1 << 20])
        wait_until(lambda: n1.status()["counters"]["keys_emptied"] > 0, SOON, "values are emptied", 0.2)
        self.assertIn("tombstones for absent members", n1.log_text())
        n3.start()
        wait_until(lambda: n1.ask("KV.READY", 0) == "OK" and "tombstones" not in n1.status(), SOON, "the warning ends", 0.1)

    def test_a_removal_ends_on_disks_that_tombstones_have_filled(self):
        own_mounts(self)
        cluster = self.cluster(4, start=False, partitions=32, buckets=[{"name": "default", "sloppy": False}], sync={"interval_ms": 200})
        for node in cluster:
            node.entry["data_dir"] = str(Disk(self, cluster.directory / f"disk-{node.name}", 64).path / "node")
        cluster.write_config()
        cluster.start()
        n1, n4 = cluster["n1"], cluster["n4"]
        with n1.client(SOON) as client:
            for i in range(2000):
                self.assertEqual(client.call("SET", i, os.urandom(10_000)), "OK")
        n4.kill()
        cluster.wait_down("n4", SOON)
        self.assertEqual(n1.ask("DEL", *range(20)), 20)
        self.write_until_refused(n1, 0.02)
        self.assertEqual([n1.ctl("plan", "remove", "n4").returncode, n1.ctl("commit").returncode], [0, 0])
        wait_until(lambda: "n4" not in n1.members() and n1.ask("SET", "new", "v") == "OK", SOON, "writes resume", 0.2)
        self.assertEqual([n1.ask("EXISTS", *range(20)), n1.ask("EXISTS", *range(20, 2000))], [0, 1980])
