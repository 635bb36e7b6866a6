"""What the tests of `crema ctl bucket shard` share: a job that takes some seconds, and clients that run until they are stopped."""

import concurrent.futures
import contextlib
import json
import threading

from harness import SLOWNESS, wait_until
from imports import checked, strong
from test_dump import DumpCase

SOON = 60 * SLOWNESS
SLOW_COPIES = {"mb_per_s_max": 1}


def topology(node):
    return json.loads(node.ask("KV.TOPOLOGY", "SHOW"))


def bucket_of(node, db=0):
    return next(bucket for bucket in node.status()["buckets"] if bucket["db"] == db)


class ShardingCase(DumpCase):
    def unsharded(self, size=3, **options):
        """Has more partitions than a sharded bucket gets."""
        cluster = self.cluster(size, buckets=[strong(0, min(size, 3)), strong(1, min(size, 3))], partitions=64, **options)
        wait_until(lambda: cluster["n1"].ask("SADD", "probe", 1) in (0, 1) and cluster["n1"].ask("DEL", "probe") == 1, SOON, "db 0 serves")
        return cluster

    def add_ballast(self, node, megabytes):
        """With SLOW_COPIES, each megabyte takes a second."""
        with node.client(SOON) as client:
            checked(client, [("SET", f"ballast:{i}", self.random.randbytes(10_000)) for i in range(100 * megabytes)])

    def ctl(self, node, *words, code=0):
        """-> both outputs."""
        done = node.ctl(*words, timeout=90)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def shard(self, node, db=0):
        self.assertIn("is sharded: ", self.ctl(node, "bucket", "shard", db, "--yes", "--wait"))

    def begin(self, node, *words):
        """`crema ctl` in the background."""
        process = self.enterContext(node.begin_ctl(*words))
        self.addCleanup(process.kill)
        return process

    def check_ends(self, process, code, text):
        output = "".join(process.communicate(timeout=SOON))
        self.assertEqual(process.returncode, code, output)
        self.assertIn(text, output)

    @contextlib.contextmanager
    def repeating(self, *steps):
        """Calls each step over and over in a thread of its own. Yields a function that waits until all have run some more times."""
        stop, rounds = threading.Event(), [0] * len(steps)

        def repeat(index):
            while not stop.is_set():
                steps[index]()
                rounds[index] += 1

        def wait_for_more(count=5):
            before = list(rounds)
            wait_until(lambda: any(x.done() for x in threads) or all(a >= b + count for a, b in zip(rounds, before)), SOON, "clients go on")

        with concurrent.futures.ThreadPoolExecutor(len(steps)) as pool:
            threads = [pool.submit(repeat, index) for index in range(len(steps))]
            try:
                wait_for_more()
                yield wait_for_more
                wait_for_more()
            finally:
                stop.set()
        for thread in threads:
            thread.result()
