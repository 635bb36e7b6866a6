"""Hash fields expire without being read, stay expired after a failover, and wait for the end of an upgrade."""

import json

from harness import SLOWNESS, ClusterCase, wait_until

BUCKETS = [{"name": "whole", "db": 0, "mode": "strong", "transactions": "bucket"},
           {"name": "sharded", "db": 1, "mode": "strong", "transactions": "slot"},
           {"name": "eventual", "db": 2}]
SOON = 60 * SLOWNESS


class FieldExpiry(ClusterCase):
    TIMEOUT = 180

    def test_expiry_is_announced_and_survives_a_failover(self):
        cluster = self.cluster(3, buckets=BUCKETS, partitions=8)
        node = cluster["n1"]
        self.assertIn("strong", node.ask("HEXPIRE", "h", 9, "FIELDS", 1, "f", db=2))
        self.assertEqual(node.ask("HSETEX", "h", "EX", 1000, "FIELDS", 2, "long", 1, "short", 2), 1)
        deadline = node.ask("HPEXPIRETIME", "h", "FIELDS", 1, "long")
        self.assertEqual(node.ask("CONFIG", "SET", "notify-keyspace-events", "Eh"), "OK")
        with cluster["n2"].client() as subscriber, cluster["n3"].client() as tracker:
            subscriber.call("SUBSCRIBE", "__keyevent@0__:hexpired")
            tracker.call("HELLO", 3)
            self.assertEqual(tracker.call("CLIENT", "TRACKING", "ON", "BCAST", "NOLOOP"), "OK")
            self.assertEqual(tracker.call("HPEXPIRE", "h", 500, "FIELDS", 1, "short"), [1])
            self.assertEqual(subscriber.read_reply()[2], b"h")
            self.assertEqual(tracker.read_reply(), [b"invalidate", [b"h"]])
        wait_until(lambda: all(b"expired_subkeys:1\r" in x.ask("INFO", "stats") for x in cluster), SOON, "all nodes count the field")
        fill = "for i = 1, 3000 do redis.call('HSETEX', KEYS[1], 'PX', 300, 'FIELDS', 1, i, i) end"
        self.assertEqual(node.ask("HSET", "h", "long", 1, db=1), 1)
        for db in (1, 0):
            self.assertIsNone(node.ask("EVAL", fill, 1, "h", db=db, timeout=SOON))
        cluster[node.status()["buckets"][0]["primary"]].kill()
        for survivor in cluster.running():
            wait_until(lambda: survivor.ask("HPEXPIRETIME", "h", "FIELDS", 2, "long", "short") == deadline + [-2], SOON, "a new primary")
            for db in (0, 1):
                wait_until(lambda: survivor.ask("MEMORY", "USAGE", "h", db=db) in range(500), SOON, "the fields are freed")
                self.assertEqual(survivor.ask("HGETALL", "h", db=db), [b"long", b"1"])

    def test_the_first_deadline_waits_for_the_last_upgrade(self):
        cluster = self.cluster(3, start=False, buckets=BUCKETS[:1], partitions=8)
        node, older = cluster["n1"], cluster["n3"]
        older.file = cluster.directory / "older.json"
        older.file.write_text(json.dumps({**json.loads(cluster.file.read_text()), "peers": {"message_version": 28}}))
        cluster.start()
        cluster.wait_ready()
        self.assertEqual(node.ask("HSET", "h", "f", "v"), 1)
        self.assert_error(node.ask("HEXPIRE", "h", 1000, "FIELDS", 1, "f"), "ERR", "n3 runs an older release")
        older.terminate()
        older.file = cluster.file
        older.start().wait_ready()
        wait_until(lambda: node.ask("HEXPIRE", "h", 1000, "FIELDS", 1, "f") == [1], SOON, "all are upgraded")
