"""The cost of listings follows the question and not the size of the bucket, in every mode."""

import json
import re
import urllib.error
import urllib.request

from harness import SLOWNESS, ClusterCase, wait_until
from test_sloppy import explained

BUCKETS = [{"name": "whole", "db": 0, "mode": "strong", "transactions": "bucket"}, {"name": "slots", "db": 1, "mode": "strong"},
           {"name": "plain", "db": 2}, {"name": "feed", "db": 3, "mode": "causal"}]
DBS = range(len(BUCKETS))
SETTLES = 30 * SLOWNESS
PREFIX = "{all in one partition}:"
CLEAR = """
local cursor, largest = '0', 0
repeat
  local page = redis.call('SCAN', cursor, 'MATCH', ARGV[1], 'COUNT', 50)
  cursor, largest = page[1], math.max(largest, #page[2])
  for _, key in ipairs(page[2]) do redis.call('DEL', key) end
until cursor == '0'
return largest"""


def keyspace(node):
    lines = re.findall(r"^db(\d+):keys=(\d+),expires=(\d+)", node.ask("INFO", "keyspace").decode(), re.MULTILINE)
    return {int(db): (int(keys), int(expiring)) for db, keys, expiring in lines}


class Listings(ClusterCase):
    def fill(self, node, db, name, count):
        keys = [f"{PREFIX}{name}:{i}".encode() for i in range(count)]
        with node.client(db=db) as client:
            for at in range(0, count, 500):
                self.assertEqual(client.call("MSET", *(word for key in keys[at:at + 500] for word in (key, "x"))), "OK")
        return sorted(keys)

    def scan(self, nodes, db, cursor=0):
        """Asks another node each time."""
        found = []
        while cursor != b"0":
            nodes = nodes[1:] + nodes[:1]
            cursor, page = nodes[0].ask("SCAN", cursor, "COUNT", 20, db=db)
            self.assertLessEqual(len(page), 20)
            found += page
        return found

    def test_cursors_and_counts_are_the_same_at_every_node(self):
        nodes = list(self.cluster(4, buckets=BUCKETS))
        for db in DBS:
            keys = self.fill(nodes[0], db, "k", 300)
            wait_until(lambda db=db: len(nodes[1].ask("KEYS", "*", db=db)) == 300, SETTLES, "all keys are listed")
            self.assertEqual(self.scan(nodes[::-1], db), keys)  # Each node has to ask for the cursor.
        for db in (0, 1):
            self.assertEqual([nodes[0].ask("SET", "brief", "x", "EX", 1000, db=db), nodes[1].ask("DBSIZE", db=db)], ["OK", 301])
            wait_until(lambda db=db: all(keyspace(node).get(db) == (301, 1) for node in nodes), SETTLES, "INFO is exact")
        cursor, page = nodes[0].ask("SCAN", 0, db=2)
        self.assertEqual(len(nodes[1].ask("SCAN", cursor, db=2)[1]), 10)
        nodes[0].kill()
        self.assertEqual(page + self.scan(nodes[1:], 2, cursor), keys)
        nodes[1].pause()
        nodes[2].pause()
        self.assertEqual(keyspace(nodes[3])[1], (301, 1))

    def test_listings_are_served_with_the_quorum_of_a_read(self):
        buckets = [{"name": "plain", "db": 0}, {"name": "strict", "db": 1, "sloppy": False}, {**BUCKETS[1], "db": 2}]
        cluster = self.cluster(5, buckets=buckets)
        node = cluster["n1"]
        keys = {f"k{i}".encode() for i in range(100)}
        for db in (0, 1):
            with node.client(db=db) as client:
                self.assertEqual(client.call("KV.QUORUM", "W", "all"), "OK")
                self.assertEqual(client.call("MSET", *(word for key in keys for word in (key, "x"))), "OK")
        for name in ("n4", "n5"):
            cluster[name].kill()
        for name in ("n4", "n5"):
            cluster.wait_down(name, SETTLES)

        def over_http(bucket, query):
            try:
                with urllib.request.urlopen(f"http://{node.host}:{node.entry['http_port']}/buckets/{bucket}/keys?{query}") as reply:
                    return {key.encode() for key in json.load(reply)["keys"]}
            except urllib.error.HTTPError as error:
                return error.code

        self.assertEqual(set(node.ask("KEYS", "*")), keys)
        self.assertEqual(set(node.ask("SCAN", 0, "COUNT", 1000, "R", 1, db=1)[1]), keys)
        self.assertEqual([over_http("strict", "r=1"), over_http("plain", "pr=4"), over_http("slots", "r=1")], [keys, 400, 400])
        self.assert_error(node.ask("SCAN", 0, "R", 1, db=2), "ERR", "needs an eventual or causal bucket")
        self.assert_error(node.ask("SCAN", 0, "COUNT", 1000, "PR", 2), "NOQUORUM", "needed 2 owners", "n4, n5")

    def test_a_tag_is_listed_in_its_partition_alone(self):
        nodes = list(self.cluster(3, buckets=[{**bucket, "n": 1} for bucket in BUCKETS[1:]]))
        keys = {db: self.fill(nodes[0], db, "k", 2500) for db in DBS[1:]}
        self.assertEqual(nodes[0].ask("MSET", "a", 1, "b", 2, "c", 3, db=1), "OK")  # Listings of several pages now need a cut.
        for db in DBS[1:]:
            self.assertEqual(nodes[1].ask("SCAN", 0, "MATCH", PREFIX + "*", "COUNT", 5000, db=db), [b"0", keys[db]])
        first_row = explained(nodes[0].ask("KV.EXPLAIN", PREFIX, db=2))[1][0]
        owner = next(node for node in nodes if node.name.encode() == first_row["node"])
        next(node for node in nodes if node is not owner).kill()
        for db in DBS[1:]:
            self.assertEqual(owner.ask("KEYS", PREFIX + "*", db=db), keys[db])
            self.assertEqual(owner.ask("SCAN", 0, "MATCH", PREFIX + "*", "COUNT", 5000, db=db), [b"0", keys[db]])

    def test_info_lists_a_db_on_other_nodes_during_an_upgrade(self):
        cluster = self.cluster(2, start=False, buckets=[{**BUCKETS[0], "n": 1}], peers={"message_version": 24})
        cluster.start()
        cluster.wait_ready()
        self.fill(cluster["n1"], 0, "k", 50)
        wait_until(lambda: all(keyspace(node) == {0: (50, 0)} for node in cluster), SETTLES, "both nodes list the db")

    def test_a_script_goes_on_with_the_cursor_of_any_node(self):
        nodes = list(self.cluster(5, buckets=BUCKETS[:1]))
        keys = self.fill(nodes[0], 0, "k", 50)
        for node in nodes:
            def goes_on(node=node):
                cursor, first = node.ask("SCAN", 0)
                return first + node.ask("EVAL", "return redis.call('SCAN', ARGV[1])", 0, cursor)[1] == keys[:20]
            wait_until(goes_on, SETTLES, "the primary knows the cursor")

    def test_a_scan_goes_on_after_a_restart(self):
        node, = self.cluster(1, buckets=[{**bucket, "n": 1} for bucket in BUCKETS])
        keys = [self.fill(node, db, "k", 200) for db in DBS]
        begun = [node.ask("SCAN", 0, "COUNT", 70, db=db) for db in DBS]
        node.terminate()
        node.start().wait_ready()
        for db, (cursor, page) in enumerate(begun):
            self.assertEqual(page + self.scan([node], db, cursor), keys[db])
            self.assertEqual(self.scan([node], db, int(cursor) ^ 1), keys[db], "an unknown cursor begins its partition again")

    def test_filters_and_samples_read_little(self):
        node, = self.cluster(1, buckets=[{**bucket, "n": 1} for bucket in BUCKETS])
        for db in DBS:
            _, middle, last = (self.fill(node, db, name, count) for name, count in (("a", 1000), ("m", 3), ("z", 1000)))
            self.assertNotEqual(node.ask("SCAN", 0, "MATCH", "*none", db=db)[0], b"0")
            self.assertEqual(node.ask("SCAN", 0, "MATCH", PREFIX + "m*", db=db), [b"0", middle])
            self.assertAlmostEqual(sum(node.ask("RANDOMKEY", db=db) in last for _ in range(60)), 30, delta=22)
        self.assertNotEqual(node.ask("SCAN", 0, "TYPE", "hash")[0], b"0")

    def test_random_keys_follow_the_sizes_of_strong_partitions(self):
        node, = self.cluster(1, buckets=[{**BUCKETS[1], "db": 0, "n": 1}])
        crowded = set(self.fill(node, 0, "k", 2000))
        for i in range(50):
            node.ask("SET", f"elsewhere:{i}", "x")
        wait_until(lambda: sum(node.ask("RANDOMKEY") in crowded for _ in range(30)) >= 25, SETTLES, "most draws are crowded")

    def test_a_run_of_deleted_keys_hides_no_others(self):
        node, = self.cluster(1, buckets=[{**BUCKETS[0], "n": 1}])
        deleted, kept = self.fill(node, 0, "a", 20_000), self.fill(node, 0, "z", 200)
        self.assertEqual(node.ask("DEL", *deleted), len(deleted))
        self.assertEqual([self.scan([node], 0), node.ask("KEYS", "*")], [kept, kept])
        self.assertIn(node.ask("RANDOMKEY"), kept)
        self.assertIn(node.ask("EVAL", "return redis.call('RANDOMKEY')", 0), kept)
        node.ask("EVAL", CLEAR, 0, "*[^0]?")
        self.assertEqual(node.ask("SCAN", 0, "COUNT", 20), [b"0", [key for key in kept if key[-2:-1] == b"0"]])
        self.assertEqual([node.ask("FLUSHDB"), node.ask("SCAN", 0)], ["OK", [b"0", []]])

    def test_scripts_list_a_large_bucket(self):
        node, = self.cluster(1, buckets=[{**BUCKETS[0], "n": 1}])
        keys = self.fill(node, 0, "cache", 1000)
        self.fill(node, 0, "kept", 100_000)
        self.assertEqual(node.ask("EVAL", "return #redis.call('KEYS', '*')", 0), 101_000)
        cursor, first = node.ask("SCAN", 0)
        cursor, second = node.ask("EVAL", "return redis.call('SCAN', ARGV[1])", 0, cursor)
        self.assertEqual(first + second + node.ask("SCAN", cursor)[1], keys[:30])
        self.assertEqual([node.ask("EVAL", CLEAR, 0, PREFIX + "cache:*"), node.ask("DBSIZE")], [50, 100_000])
