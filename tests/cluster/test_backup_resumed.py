"""A backup, restore or load that continues an interrupted one gives the same result as one that was not interrupted."""

import os
import re
import shlex
import signal
import subprocess
import unittest

from harness import BINARY, SANITIZED, moved_clock, wait_until
from test_backup_coverage import SETTLES, CoverageCase, named

APP = {"name": "app", "db": 0, "mode": "strong", "n": 1, "transactions": "bucket"}
FED = {"name": "carts", "db": 0, "n": 1, "keep_changes_s": 3600}


class ResumedCase(CoverageCase):
    def interrupt(self, node, words, has_begun):
        """-> what the tool has said."""
        with subprocess.Popen([BINARY, *map(str, words), "--address", f"{node.host}:{node.port}"], cwd=node.cluster.directory,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as run:
            try:
                wait_until(has_begun, SETTLES, "it has begun", every=0.005)
            finally:
                run.send_signal(signal.SIGINT)
            told = run.stderr.read()
        self.assertIn("interrupted", told)
        return told

    def go_on(self, node, told):
        words = shlex.split(re.sub(r"--rate \d+", "", re.search("to go on: crema (.*)", told)[1]))
        done = subprocess.run([BINARY, *words], cwd=node.cluster.directory, capture_output=True, text=True, timeout=SETTLES, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)


class Restores(ResumedCase):
    def test_keys_that_were_refused_are_not_skipped(self):
        node = self.cluster(1, buckets=[APP])["n1"]
        keys = named("a", 20) | named("b", 3000)
        self.put(node, 0, keys)
        self.backup([node])
        self.tool([node], "dump", "--output", "dump")
        for words in (("restore", "saved", "--overwrite"), ("load", "dump")):
            self.assertEqual([node.ask("FLUSHDB"), node.ask("ACL", "SETUSER", "default", "resetkeys", "~b*")], ["OK"] * 2)
            told = self.interrupt(node, (*words, "--rate", 500), lambda: node.ask("GET", "b100"))
            self.assertEqual(node.ask("ACL", "SETUSER", "default", "~*"), "OK")
            self.go_on(node, told)
            self.assertEqual(node.ask("DBSIZE"), len(keys), words)

    def test_live_settings_stay_as_in_a_restore_that_is_not_interrupted(self):
        node = self.cluster(1, buckets=[APP])["n1"]
        self.put(node, 0, named("k", 3000))
        self.assertEqual(node.ask("CONFIG", "SET", "notify-keyspace-events", "Kl"), "OK")
        self.backup([node])
        self.assertEqual([node.ask("FLUSHDB"), node.ask("CONFIG", "SET", "notify-keyspace-events", "Ex")], ["OK"] * 2)
        self.go_on(node, self.interrupt(node, ("restore", "saved", "--rate", 500), lambda: node.ask("DBSIZE")))
        self.assertEqual((node.ask("DBSIZE"), set(node.ask("CONFIG", "GET", "notify-keyspace-events")[1])), (3000, set(b"Ex")))

    def test_pruning_in_between_does_not_shift_the_keys(self):
        node = self.cluster(1, buckets=[FED], partitions=8)["n1"]
        self.put(node, 0, named("cart", 3000))
        with node.client() as client:
            client.pipeline([("SET", key, 1, "PX", 4000) for key in named("session", 2000)])
        self.backup([node])
        wait_until(lambda: not node.ask("KEYS", "session*"), SETTLES, "the sessions expire", every=0.2)
        self.backup([node])
        self.assertEqual(node.ctl("bucket", "create", "copy", "db=1", "n=1").returncode, 0)
        told = self.interrupt(node, ("restore", "saved", "--bucket", "carts", "--into", "copy", "--rate", 500),
                              lambda: len(node.ask("KEYS", "cart*", db=1)) > 500)
        self.backup([node], "--keep", 2)
        self.go_on(node, told)
        self.assertEqual(len(node.ask("KEYS", "cart*", db=1)), 3000)

    def test_a_full_cache_gets_its_budget_when_all_keys_are_back(self):
        cache = {"name": "cache", "db": 0, "mode": "strong", "n": 1, "transactions": "bucket", "maxmemory": "2mb",
                 "maxmemory_policy": "allkeys-lru"}
        node = self.cluster(1, buckets=[cache, {"name": "other", "db": 1, "n": 1}])["n1"]
        with node.client() as client:
            for first in range(0, 5000, 50):
                client.pipeline([("SET", i, os.urandom(500)) for i in range(first, first + 50)])
        self.backup([node])
        self.assertEqual(node.ctl("bucket", "drop", "cache", "--yes").returncode, 0)
        self.go_on(node, self.interrupt(node, ("restore", "saved", "--rate", 500), lambda: isinstance(node.ask("RANDOMKEY"), bytes)))
        self.assertEqual(next(b["maxmemory"] for b in node.status()["buckets"] if b["name"] == "cache"), 2 << 20)


class Backups(ResumedCase):
    def interrupt_second_backup(self, node, *options):
        folder = node.cluster.directory / "saved" / "0002"
        self.interrupt(node, ("backup", "saved", "--rate", 200, *options), lambda: any(x.stat().st_size for x in folder.glob("*values*")))

    def test_a_partial_backup_does_not_build_on_half_a_collection(self):
        cluster = self.cluster(buckets=[{"name": "app", "db": 0, "mode": "strong", "transactions": "bucket", "keep_changes_s": 3600}])
        node = cluster["n1"]
        self.put(node, 0, {"plain"})

        def fill(mark):
            with node.client() as client:
                for first in range(0, 10000, 100):
                    client.call("HSET", "h", *[x for i in range(first, first + 100) for x in (i, mark + os.urandom(999))])
        fill(b"1")
        self.backup([node])
        fill(b"2")
        self.interrupt_second_backup(node)
        for name in ("n2", "n3"):
            cluster[name].kill()
            cluster.wait_down(name, SETTLES)
        self.assertEqual(self.backup([node], "--timeout", 1, code=1)["state"], "partial")
        target = self.cluster(1, buckets=[{"name": "other", "db": 1, "n": 1}])["n1"]
        self.tool([target], "restore", cluster.directory / "saved")
        self.assertEqual(sorted(x[:1] for x in target.ask("HVALS", "h")), [b"1"] * 10000)

    def test_a_flush_after_an_interrupted_point_is_noticed(self):
        node = self.cluster(1, buckets=[FED, {"name": "jobs", "db": 1, "mode": "strong", "n": 1, "transactions": "bucket"}])["n1"]
        self.put(node, 1, named("old"))
        self.backup([node])
        with node.client() as client:
            client.pipeline([("SET", key, os.urandom(20000)) for key in named("k", 600)])
        self.interrupt_second_backup(node)
        self.assertEqual(node.ask("FLUSHDB", db=1), "OK")
        wait_until(lambda: node.status()["buckets"][1]["keys"] == 0, SETTLES, "the status shows the flush")
        with subprocess.Popen([BINARY, "backup", "saved", "--follow", "--address", f"{node.host}:{node.port}"],
                              cwd=node.cluster.directory, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as follower:
            line = follower.stdout.readline()
            follower.terminate()
        self.assertIn("is complete", line)
        self.assertEqual(self.restored(node, "jobs"), set())

    @unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
    def test_a_wrong_clock_of_the_tool_drops_no_keys(self):
        node = self.cluster(1, buckets=[FED], partitions=8)["n1"]
        self.assertEqual(node.ask("SET", "session", 1, "EX", 3600), "OK")
        for environment in ({}, moved_clock(node.cluster.directory, 7200), {}):
            self.backup([node], "--keep", 1, environment=environment)
        self.assertEqual(self.restored(node, "carts"), {"session"})
