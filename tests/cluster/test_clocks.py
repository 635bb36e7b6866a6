"""Nodes whose hosts show a wrong time: what is written through them neither wins for hours nor is gone at once."""

import pathlib
import shutil
import subprocess
import time
import unittest

from harness import SANITIZED, SLOWNESS, ClusterCase, wait_until

HOUR = 3600


@unittest.skipIf(shutil.which("cc") is None, "no C compiler")
@unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
class Clocks(ClusterCase):
    def setUp(self):
        self.library = self.directory() / "move_clock.so"
        source = pathlib.Path(__file__).with_name("move_clock.c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.library, source], check=True)

    def cluster_with_clocks(self, ahead=0, **fields):
        """Three nodes. The clock of n2 is moved by what move() says, at first by `ahead` seconds."""
        cluster = self.cluster(start=False, **fields)
        self.move(cluster, ahead)
        cluster["n2"].environment = {"LD_PRELOAD": str(self.library), "SKEW_FILE": str(cluster.directory / "skew")}
        return cluster.start()

    def move(self, cluster, seconds):
        new = cluster.directory / "skew.new"
        new.write_text(str(seconds))
        new.rename(cluster.directory / "skew")

    def host_is_ahead(self, node):
        return int(node.ask("TIME")[0]) - time.time()

    def assert_everywhere(self, cluster, command, check, what):
        for node in cluster:
            wait_until(lambda node=node: check(node.ask(*command)), 10 * SLOWNESS, f"{what} through {node.name}")

    def test_one_wrong_clock_of_two_ends_no_lock_after_an_outage(self):
        cluster = self.cluster_with_clocks(buckets=[{"name": "locks", "mode": "strong", "transactions": "bucket"}])
        self.assert_everywhere(cluster, ("SET", "lock", "mine", "EX", HOUR), lambda reply: reply == "OK", "the lock is taken")
        cluster.stop()
        self.move(cluster, 2 * HOUR)
        node = cluster["n1"].start()
        cluster["n2"].start()
        wait_until(lambda: node.ask("SET", "plain", 1) == "OK", 30 * SLOWNESS, "keys without an expiry are served")
        self.assert_error(node.ask("SET", "lock", "thief", "NX"), "NOQUORUM", "clocks")
        self.assertIn("clocks", node.status()["strong"][0]["waits_for"])
        cluster["n3"].start()
        self.assert_everywhere(cluster, ("GET", "lock"), lambda reply: reply == b"mine", "the lock is still held")

    def test_later_writes_win_over_one_through_a_node_whose_clock_was_ahead(self):
        cluster = self.cluster_with_clocks()
        self.move(cluster, 2 * HOUR)
        self.assertGreater(self.host_is_ahead(cluster["n2"]), HOUR)
        self.assertEqual(cluster["n2"].ask("SET", "k", "future"), "OK")
        self.move(cluster, 0)
        self.assertEqual(cluster["n1"].ask("SET", "k", "later"), "OK")
        self.assert_everywhere(cluster, ("GET", "k"), lambda value: value == b"later", "the later value")
        self.assertEqual(cluster["n3"].ask("DEL", "k"), 1)
        self.assert_everywhere(cluster, ("GET", "k"), lambda value: value is None, "nothing")

    def test_a_value_lives_as_long_as_asked_through_a_node_whose_clock_is_wrong(self):
        for ahead in (-HOUR, HOUR):
            with self.subTest(ahead=ahead):
                cluster = self.cluster_with_clocks(ahead)
                self.assertEqual(cluster["n2"].ask("SET", "k", "v", "EX", "100"), "OK")
                self.assert_everywhere(cluster, ("TTL", "k"), lambda left: 60 <= left <= 101, "some 100 s to live")
                wait_until(lambda cluster=cluster: "the clock of this host is" in cluster["n2"].log_text(), 10 * SLOWNESS, "a warning")
                cluster.stop()

    def test_a_moment_of_expiry_is_the_same_through_every_node(self):
        cluster = self.cluster_with_clocks(-HOUR)
        moment = int(time.time()) + 1000
        for node in cluster:
            self.assertEqual(node.ask("SET", node.name, "v", "EXAT", moment), "OK")
            self.assert_everywhere(cluster, ("PTTL", node.name), lambda left: abs(left - (moment - time.time()) * 1000) < 5000,
                                   "the time until then")
        self.assertEqual(cluster["n2"].ask("SET", "k", "v", "PXAT", int(time.time() * 1000) - 10_000), "OK")
        self.assert_everywhere(cluster, ("GET", "k"), lambda value: value is None, "nothing")


if __name__ == "__main__":
    unittest.main()
