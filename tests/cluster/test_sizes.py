"""Operators see the sizes of buckets at every node, and plans go by them."""

import json
import os
import urllib.request

from harness import SLOWNESS, ClusterCase, wait_until
from serve import SECRET, Served

SOON = 30 * SLOWNESS
MB = 1_000_000


def fill_megabyte(node, db):
    """Ten keys that do not compress."""
    with node.client(db=db) as client:
        commands = [("SET", number, os.urandom(MB // 10)) for number in range(10)]
        wait_until(lambda: set(client.pipeline(commands)) == {"OK"}, SOON, "the keys are written")


def http_address(node):
    return f"http://127.0.0.1:{node.options[node.options.index('--http-port') + 1]}/"


def bucket_of(node, db):
    return next(bucket for bucket in node.status()["buckets"] if bucket["db"] == db)


class Sizes(ClusterCase):
    TIMEOUT = 240

    def test_dbs_are_shown_and_spread_by_their_sizes(self):
        nodes = Served(self)
        first = nodes.add("--secret", SECRET).start().wait_ready()
        for db in range(4):
            fill_megabyte(first, db)
        for count in 2, 1:
            for _ in range(count):
                last = nodes.add("--secret", SECRET, "--join", first.address).start()
            nodes.wait_safe()
        for node in nodes:
            wait_until(lambda: [bucket.get("keys") for bucket in node.status()["buckets"]] == [10] * 4 + [0] * 12, SOON, "all are counted")
        status = last.status()
        self.assertEqual([member["bytes"] // MB for member in status["members"]], [3] * 4)
        self.assertEqual(sum(member["primaries"] for member in status["members"]), 16)

        text = last.ctl("status").stdout
        for line in ("partitions +16 of 256 in use\n", "unused dbs +4-15\n", " 25 % ",
                     r"db3 +3 +strong +10 +97\d\.\d KiB +[\d.]+ +127\.0\.0\.1-"):
            self.assertRegex(text, line)
        self.assertNotIn("db9", text)
        self.assertIn("db9", last.ctl("status", "--details").stdout)
        with urllib.request.urlopen(http_address(last) + "metrics") as answer:
            metrics = answer.read().decode()
        self.assertIn('crema_bucket_keys{bucket="db3",db="3"} 10\n', metrics)
        self.assertIn('crema_bucket_primary_partitions{bucket="db3",db="3",primary="127.0.0.1-', metrics)
        self.assertNotIn("db9", metrics)

        plan = json.loads(first.ctl("plan", "leave", status["node"], "--json").stdout)
        self.assertEqual(sorted(node["bytes_to_get"] // MB for node in plan["nodes"]), [0, 1, 1, 1])

        with first.client(db=9) as client:
            wait_until(lambda: client.pipeline([("GET", "k")] * 1000) and bucket_of(last, 9)["requests_per_second"] > 160, SOON,
                       "another node sees the requests", every=1)
        first.pause()
        wait_until(lambda: [bucket_of(last, db).get("keys") for db in range(4)] == [10] * 4, SOON, "the other replicas report")
        first.resume()

    def test_a_plan_leaves_out_a_dropped_leaderless_bucket(self):
        node = self.cluster(4, partitions=8)["n1"]
        for db in 0, 1:
            fill_megabyte(node, db)
        wait_until(lambda: [bucket_of(node, db).get("keys") for db in (0, 1)] == [10, 10], SOON, "the keys are sampled")
        self.assertFalse(bucket_of(node, 0)["exact"])
        self.assertEqual(node.ctl("bucket", "drop", "1", "--yes").returncode, 0)
        members = node.status()["members"]
        self.assertEqual(sum(member["bytes"] for member in members) // MB, 3)
        self.assertEqual(json.loads(node.ctl("plan", "leave", "n4", "--json").stdout)["bytes"], members[3]["bytes"])
