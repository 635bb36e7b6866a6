"""Replica groups of different sizes: what the ring shows, a copy on every node, and listings of a part of the cluster."""

import json
import subprocess
import urllib.request

from harness import BINARY, SLOWNESS, ClusterCase, wait_until

GROUPS = {"n1": "a", "n2": "a", "n3": "a", "n4": "b", "n5": "b"}
KEYS = [f"k{i}" for i in range(100)]
SETTLES = 30 * SLOWNESS


def scan(node, *options, db=0):
    """Returns the keys, and the reason for each partition that was left out."""
    cursor, keys, left_out = b"0", set(), {}
    while True:
        cursor, found, skipped = node.ask("SCAN", cursor, *options, db=db)
        keys.update(key.decode() for key in found)
        left_out.update((partition, why.decode()) for partition, why in skipped)
        if cursor == b"0":
            return keys, left_out


class UnevenGroups(ClusterCase):
    def groups(self, *buckets):
        cluster = self.cluster(5, start=False, buckets=list(buckets), partitions=16)
        for entry in cluster.config["nodes"]:
            entry["group"] = GROUPS[entry["name"]]
        cluster.write_config()
        cluster.start()
        for db in range(len(buckets)):
            self.assertEqual({cluster["n1"].ask("SET", key, "v", db=db) for key in KEYS}, {"OK"})
        return cluster

    def row_sizes(self, node):
        return {len(row) for row in json.loads(node.ask("KV.TOPOLOGY", "SHOW"))["owners"]}

    def test_the_ring_names_only_nodes_with_a_copy_until_the_bucket_uses_the_whole_group(self):
        cluster = self.groups({"name": "feed", "mode": "causal", "n": 2})
        node = cluster["n1"]
        self.assertEqual(self.row_sizes(node), {2})
        self.assertEqual(sum(m["partitions"] for m in node.status()["members"]), 2 * 16)
        self.assertIn("needs a fixed number of copies", node.ctl("bucket", "create", "plain", "n=group").stderr)
        self.assertEqual(node.ctl("bucket", "set", "feed", "n=group").returncode, 0)
        self.assertEqual(node.ctl("jobs", "--watch", timeout=SETTLES).returncode, 0)
        self.assertEqual(self.row_sizes(node), {2, 3})
        self.assertIn("needs replica groups", node.ctl("plan", "set-groups", "none").stderr)
        cluster.config["buckets"][0]["n"] = "group"
        cluster.write_config()
        self.assertIn("the cluster is as the file says", node.ctl("apply", cluster.file).stdout)
        for name in ("n2", "n3", "n4"):
            cluster[name].kill()
            cluster.wait_down(name, SETTLES, by=[node])
        self.assertEqual(node.ask("MGET", *KEYS), [b"v"] * len(KEYS))

    def test_listings_leave_out_a_group_that_is_down_and_say_so(self):
        cluster = self.groups({"name": "feed", "mode": "causal", "n": "group"}, {"name": "shop", "mode": "strong", "n": "group"},
                              {"name": "plain", "n": 2})
        node = cluster["n1"]
        in_a, others = scan(node, "GROUP", "a")
        self.assertEqual(set(others.values()), {"in group b"})
        self.assertEqual(in_a ^ scan(node, "GROUP", "b")[0], set(KEYS))
        self.assertEqual(scan(node, "REACHABLE"), (set(KEYS), {}))
        self.assert_error(node.ask("SCAN", 0, "GROUP", "c"), "ERR", "no such replica group", "a, b")
        for name in ("n4", "n5"):
            cluster[name].kill()
        cluster.wait_down("n4", SETTLES)
        cluster.wait_down("n5", SETTLES)
        for db in range(3):
            wait_until(lambda db=db: scan(node, "REACHABLE", db=db)[0] == in_a, SETTLES, f"db {db} lists group a")
            self.assertEqual(scan(node, "REACHABLE", db=db)[1].keys(), others.keys())
        for query in ("group=a", "reachable=true"):
            url = f"http://{node.host}:{node.entry['http_port']}/buckets/feed/keys?{query}"
            with urllib.request.urlopen(url, timeout=SETTLES) as reply:
                listing = json.load(reply)
            self.assertEqual((set(listing["keys"]), {x["partition"] for x in listing["left_out"]}), (in_a, set(others)))
        for options in (["--group", "a"], ["--reachable"]):
            done = subprocess.run([BINARY, "dump", "--address", f"{node.host}:{node.port}", "--quiet", *options],
                                  capture_output=True, text=True, timeout=SETTLES, check=True)
            self.assertEqual(done.stdout.count('{"bucket":'), 3 * len(in_a))
            self.assertIn(f"left out of bucket feed: {len(others)} partitions", done.stderr)
