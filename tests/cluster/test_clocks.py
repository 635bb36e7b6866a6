"""Nodes whose hosts show a wrong time: what is written through them neither wins for hours nor is gone at once."""

import shutil
import time
import unittest

from harness import SANITIZED, SLOWNESS, ClusterCase, moved_clock, wait_until

HOUR = 3600


@unittest.skipIf(shutil.which("cc") is None, "no C compiler")
@unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
class Clocks(ClusterCase):
    def cluster_with_clocks(self, ahead=0, **fields):
        """Three nodes. The clock of n2 is moved by what move() says, at first by `ahead` seconds."""
        cluster = self.cluster(start=False, **fields)
        cluster["n2"].environment = moved_clock(cluster.directory, ahead)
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

    def test_a_minority_with_a_fast_clock_neither_hides_a_key_nor_sets_an_expiry(self):
        buckets = [{"name": rule, "db": db, "conflict": rule, "n": 4} for db, rule in enumerate(("lww", "siblings", "crdt"))]
        cluster = self.cluster_with_clocks(size=4, buckets=[{**x, "r": 2, "w": 2} for x in buckets])
        node = cluster["n1"]
        for db in range(3):
            self.assertEqual(node.ask("SET", "session", "mine", "EX", HOUR, db=db), "OK")
        self.assertEqual(node.ctl("sync-point").returncode, 0)
        cluster.stop()
        self.move(cluster, 2 * HOUR)
        node.start()
        cluster["n2"].start()
        wait_until(lambda: "the clock of this host is" in cluster["n2"].log_text().rpartition("has started")[2], 30 * SLOWNESS,
                   "the clocks are compared")
        for db in range(3):
            wait_until(lambda db=db: cluster["n2"].ask("GET", "session", db=db) == b"mine", 30 * SLOWNESS, "the key is alive")
            self.assert_error(node.ask("SET", "other", 1, "EX", HOUR, db=db), "NOQUORUM", "clocks")
            self.assert_error(node.ask("EXPIRE", "session", 60, db=db), "NOQUORUM", "clocks")
            self.assertEqual(node.ask("SET", "plain", 1, db=db), "OK")
        cluster["n3"].start()
        cluster["n4"].start()
        wait_until(lambda: node.ask("EXPIRE", "session", 60) == 1, 30 * SLOWNESS, "a majority of the clocks agrees")

    def test_a_fast_clock_that_starts_alone_does_not_move_the_timestamps_of_all(self):
        cluster = self.cluster_with_clocks(buckets=[{"name": "carts", "db": 0, "conflict": "lww"}])
        node, fast = cluster["n1"], cluster["n2"]
        for i in range(100):
            node.ask("KV.PUT", f"session{i}", "mine", "PX", HOUR * 1000, "W", "all")
        cluster.stop()
        self.move(cluster, 2 * HOUR)
        fast.start()
        wait_until(lambda: isinstance(fast.ask("KV.GET", "k", "R", 1), list), 30 * SLOWNESS, "the node serves alone")
        time.sleep(2)  # Its replicas report once a second.
        node.start()
        cluster["n3"].start()
        cluster.wait_ready()
        self.assertEqual(node.ctl("sync-point").returncode, 0)
        self.assertEqual(node.ask("SET", "k", "v"), "OK")
        self.assertLess(node.ask("KV.GET", "k", "TIMES")[2][0] / 1e6, time.time() + HOUR)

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
