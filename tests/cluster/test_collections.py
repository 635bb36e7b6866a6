"""Collections on real nodes: failover, catch-up, refill, scrub, changes of members, the upgrade, rights and notifications.

tests/commands/collections_test.cpp compares the commands themselves with redis-server.
"""

import json
import select
import shutil
import subprocess
import unittest

import resp
from harness import COUNT_REMAINS, SANITIZED, SLOWNESS, ClusterCase, preloaded, wait_until
from test_sloppy import explained
from test_strong_recovery import RECOVERS, STRONG, answers

BUCKETS = [STRONG, {"name": "plain", "db": 1}, {"name": "feed", "db": 2, "mode": "causal"}, {"name": "sharded", "db": 3, "mode": "strong"}]
READS = [("HGETALL", "hash"), ("LRANGE", "list", 0, -1), ("SMEMBERS", "set"), ("ZRANGE", "zset", 0, -1, "WITHSCORES"),
         ("XRANGE", "stream", "-", "+"), ("XPENDING", "stream", "group"), ("GET", "bits")]


def owners(cluster, key, db=0):
    """The primary of the key first, then the backups that are in sync."""
    rows = explained(cluster.running()[0].ask("KV.EXPLAIN", key, db=db, timeout=RECOVERS))[1]
    return [cluster[row["node"].decode()] for role in (b"primary", b"in sync") for row in rows if row["role"] == role]


def wait_in_sync(cluster, key="k", count=3):
    return wait_until(lambda: len(found := owners(cluster, key)) == count and found, RECOVERS, f"{count} owners are in sync")


class CollectionCase(ClusterCase):
    def app(self, size=3, **options):
        cluster = self.cluster(size, buckets=BUCKETS, partitions=8, **options)
        answers(cluster["n1"], "OK", "SET", "k", "v")
        return cluster

    def fill(self, node, numbers, db=0):
        """Adds to a key of each type, so that each has many pages."""
        commands = [("XGROUP", "CREATE", "stream", "group", 0, "MKSTREAM")] if numbers[0] == 0 else []
        for i in numbers:
            commands += [("HSET", "hash", f"field-{i}", "x" * 50), ("RPUSH", "list", f"item-{i}"), ("SADD", "set", f"member-{i}"),
                         ("ZADD", "zset", i % 97, f"member-{i}"), ("XADD", "stream", f"{i + 1}-0", "n", i), ("SETBIT", "bits", i * 999, 1)]
        commands.append(("XREADGROUP", "GROUP", "group", "worker", "COUNT", 100, "STREAMS", "stream", ">"))
        with node.client(RECOVERS, db) as client:
            self.assertEqual([x for x in client.pipeline(commands) if isinstance(x, resp.Error)], [])

    def contents(self, node, db=0):
        def read():
            with node.client(RECOVERS, db) as client:
                replies = client.pipeline(READS)
            return not any(isinstance(x, resp.Error) for x in replies) and replies
        return wait_until(read, RECOVERS, "all collections are read")


class Replication(CollectionCase):
    def test_each_owner_can_serve_them_after_a_catch_up_or_a_refill(self):
        cluster = self.app()
        self.fill(cluster["n1"], range(1000))
        primary, late, emptied = wait_in_sync(cluster)
        late.kill()
        self.fill(primary, range(1000, 2000))
        late.start().wait_ready()
        wait_in_sync(cluster)
        emptied.kill()
        shutil.rmtree(emptied.entry["data_dir"])
        self.fill(primary, range(2000, 2100))
        emptied.start().wait_ready()
        expected = self.contents(primary)
        self.assertEqual([len(x) for x in expected[:5]], [4200, 2100, 2100, 4200, 2100])
        wait_in_sync(cluster)
        code, states = self.repair(primary, "--bucket", "app")
        self.assertEqual((code, self.total(states, "differences")), (0, 0))
        for _ in range(2):
            primary, other, _ = wait_in_sync(cluster)
            primary.kill()
            self.assertEqual(self.contents(other), expected)
            primary.start().wait_ready()

    def test_they_move_with_their_partitions_when_members_change(self):
        cluster = self.app()
        n1 = cluster["n1"]
        expected = {}
        for db in (0, 3):
            wait_until(lambda db=db: n1.ask("SET", "k", "v", db=db) == "OK", RECOVERS, f"db {db} serves")
            self.fill(n1, range(500), db)
            expected[db] = self.contents(n1, db)
        new = [cluster.newcomer(name, n1).start() for name in ("n4", "n5", "n6")]
        plan = "join n4 + join n5 + join n6 + leave n1 + leave n2 + leave n3".split()
        wait_until(lambda: n1.ctl("plan", *plan).returncode == 0 and n1.ctl("commit").returncode == 0, RECOVERS, "the change is agreed")
        wait_until(lambda: set(new[0].members()) == {"n4", "n5", "n6"}, 3 * RECOVERS, "the old members have left")
        self.assertEqual({db: self.contents(new[1], db) for db in expected}, expected)
        self.assertEqual(new[2].ask("DBSIZE"), 7)

    def test_a_scrub_finds_lost_pages_and_copies_them_anew(self):
        cluster = self.app()
        self.fill(cluster["n1"], range(1000))
        expected = self.contents(cluster["n1"])
        primary, damaged, _ = wait_in_sync(cluster)
        damaged.terminate()
        self.assertGreater(self.lose_objects(damaged, 0, 10), 5)  # The bucket has seven keys, so most of these are pages.
        damaged.start()
        wait_in_sync(cluster)
        wait_until(lambda: self.total(self.repair(primary, "--bucket", "app")[1], "differences") > 0, RECOVERS, "the damage is found")
        wait_until(lambda: self.repair(primary, "--bucket", "app")[0] == 0, RECOVERS, "all owners hold the same")
        self.assertEqual(self.contents(damaged), expected)

    def test_the_pages_of_removed_keys_are_erased_in_the_background(self):
        cluster = self.cluster(1, buckets=[{**STRONG, "n": 1}], partitions=8)
        node = cluster["n1"]
        answers(node, "OK", "SET", "k", "v")
        self.fill(node, range(3000))

        def records():
            node.terminate()
            counted = subprocess.run([COUNT_REMAINS, f"{node.entry['data_dir']}/db"], stdout=subprocess.PIPE, check=True)
            answers(node.start().wait_ready(), "OK", "SET", "k", "v")
            return json.loads(counted.stdout)["objects"]
        self.assertGreater(records(), 100)
        with node.client() as client:
            removals = [("DEL", "hash", "bits"), ("SET", "list", "v"), ("PEXPIRE", "set", 1), ("RENAME", "zset", "stream"),
                        ("UNLINK", "stream", "list")]
            self.assertEqual(client.pipeline(removals), [2, "OK", 1, "OK", 2])
        wait_until(lambda: records() <= 3, 2 * RECOVERS, "only one key and the partition's own records are left", every=1)


class Use(CollectionCase):
    def test_other_modes_name_the_way_to_a_strong_bucket(self):
        node = self.app()["n1"]
        for db in (1, 2):
            for command in (("HSET", "h", "f", 1), ("LRANGE", "l", 0, 1), ("BLPOP", "l", 0), ("XADD", "x", "*", "f", 1), ("PFADD", "p")):
                self.assert_error(node.ask(*command, db=db), "ERR", "strong bucket", "crema ctl bucket create")

    def test_keys_are_listed_and_counted_without_their_pages(self):
        node = self.app()["n2"]
        self.fill(node, range(300))
        self.assertEqual(sorted(node.ask("KEYS", "*")), [b"bits", b"hash", b"k", b"list", b"set", b"stream", b"zset"])
        self.assertEqual(node.ask("DBSIZE"), 7)
        self.assertEqual(node.ask("SCAN", 0, "TYPE", "zset", "COUNT", 100), [b"0", [b"zset"]])
        self.assertEqual(node.ask("KV.EXPLAIN", "HGET", "hash", "field-1")[0], b"x" * 50)
        self.assertEqual([node.ask(*x) for x in (("FLUSHDB",), ("HLEN", "hash"), ("HSET", "hash", "f", 1))], ["OK", 0, 1])

    def test_a_reply_beyond_the_limit_is_refused_and_changes_nothing(self):
        node = self.app()["n1"]
        with node.client(RECOVERS) as client:
            for count in range(1, 71):
                self.assertEqual(client.call("RPUSH", "list", bytes([count]) * (1 << 20)), count)
            self.assert_error(client.call("LPOP", "list", 70), "TOOBIG", "nothing was changed")
            self.assertEqual(client.call("LLEN", "list"), 70)
            self.assertEqual([x[0] for x in client.call("LPOP", "list", 10)], list(range(1, 11)))

    def test_other_buckets_are_served_during_a_command_with_many_elements(self):
        cluster = self.cluster(1, buckets=[{**STRONG, "n": 1}, {**STRONG, "name": "other", "db": 1, "n": 1}], storage={"shards": 1},
                               timeouts={"write_ms": 30_000})
        node = cluster["n1"]
        answers(node, 1, "SADD", "first", "a")
        with node.client(RECOVERS) as large, node.client(RECOVERS, 1) as other:
            large.socket.sendall(resp.encode(("SADD", "set", *range(300_000))))
            served_meanwhile = 0  # Only replies after the node has read the whole command count.
            wait_until(lambda: node.status()["counters"]["in_flight"] > 0, RECOVERS, "the command has begun", every=0)
            while not select.select([large.socket], [], [], 0)[0]:
                served_meanwhile += other.call("GET", "k") is None
            self.assertEqual(large.read_reply(), 300_000)
        self.assertGreater(served_meanwhile, 20)

    def test_rights_cover_the_new_commands_and_the_keys_that_they_reach(self):
        node = self.app()["n1"]
        self.assertEqual(node.ask("RPUSH", "app:list", "a"), 1)
        self.assertEqual(node.ask("ACL", "SETUSER", "app", "on", "nopass", "~app:*", "+@list", "+@scripting", "-lset"), "OK")
        with node.client() as client:
            self.assertEqual(client.call("AUTH", "app", ""), "OK")
            self.assertEqual(client.call("SORT", "app:list", "ALPHA"), [b"a"])
            for command in (("HSET", "app:hash", "f", 1), ("LSET", "app:list", 0, "b"), ("LMOVE", "app:list", "other", "LEFT", "LEFT"),
                            ("BLMPOP", 0, 2, "app:list", "other", "LEFT"), ("SORT", "app:list", "ALPHA", "STORE", "other")):
                self.assert_error(client.call(*command), "NOPERM")
            self.assertIsInstance(client.call("SORT", "app:list", "BY", "nosort", "GET", "k*"), resp.Error)
            self.assertIsInstance(client.call("EVAL", "return redis.call('lset', KEYS[1], 0, 'b')", 1, "app:list"), resp.Error)
            self.assertEqual(client.call("LRANGE", "app:list", 0, -1), [b"a"])

    def test_notifications_reach_every_node_and_go_on_after_a_failover(self):
        cluster = self.app()
        primary, *others = wait_in_sync(cluster)
        self.assertEqual(others[0].ask("CONFIG", "SET", "notify-keyspace-events", "KEA"), "OK")
        for node in cluster:
            wait_until(lambda node=node: node.ask("CONFIG", "GET", "notify-keyspace-events")[1] == b"AKE", RECOVERS, "it is known")
        listeners = [self.enterContext(node.client(RECOVERS)) for node in others]
        for listener in listeners:
            listener.call("SUBSCRIBE", "__keyspace@0__:jobs")

        def check_events():
            with others[1].client(RECOVERS) as client:
                self.assertEqual(client.pipeline([("RPUSH", "jobs", "a", "b"), ("LPOP", "jobs"), ("PEXPIRE", "jobs", 50)]), [2, b"a", 1])
            for listener in listeners:
                self.assertEqual([listener.read_reply()[2] for _ in range(4)], [b"rpush", b"lpop", b"expire", b"expired"])
        check_events()
        primary.kill()
        answers(others[1], "OK", "SET", "k", "w")
        check_events()

    @unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
    def test_a_read_that_waits_for_the_disk_does_not_stall_its_lane(self):
        cluster = self.cluster(1, buckets=[{**STRONG, "n": 1}], storage={"shards": 1})
        node = cluster["n1"]
        answers(node, "OK", "SET", "k", "v")
        values = [self.random.randbytes(1000) for _ in range(5000)]
        with node.client(RECOVERS) as client:
            client.pipeline([("RPUSH", "list", x) for x in values] + [("SET", f"text:{i}", values[i]) for i in range(100)])
        library = preloaded(cluster.directory, "slow_read")
        hold, held = cluster.directory / "hold", cluster.directory / "held"
        node.terminate()
        node.environment = {"LD_PRELOAD": library, "HOLD_FILE": str(hold), "HELD_FILE": str(held)}
        answers(node.start().wait_ready(), "OK", "SET", "k", "v")
        for command, expected in ((("LINDEX", "list", 3000), values[3000]), (("KEYS", "text:7"), [b"text:7"])):
            hold.touch()
            with node.client(RECOVERS) as cold:
                cold.socket.sendall(resp.encode(command))
                wait_until(held.exists, RECOVERS, "the read waits for the disk")
                self.assertEqual([node.ask("SET", "k", command[0]), node.ask("GET", "k")], ["OK", command[0].encode()])
                hold.unlink()
                self.assertEqual(cold.read_reply(), expected)
            held.unlink()
        answers(node, values[:1000], "LRANGE", "list", 0, 999)  # So many loads make it run in slices.


class Upgrade(CollectionCase):
    def test_nothing_is_stored_in_the_new_format_until_every_member_knows_it(self):
        cluster = self.cluster(start=False, buckets=BUCKETS, partitions=8)
        n1, old = cluster["n1"], cluster["n3"]
        old.file = cluster.directory / "older.json"
        old.file.write_text(json.dumps({**cluster.config, "peers": {"message_version": 22}}))
        cluster.start()
        answers(n1, "OK", "SET", "k", "v")
        self.assert_error(n1.ask("HSET", "hash", "f", 1), "ERR", "upgrade")
        self.assertEqual(n1.ask("SETBIT", "bits", 8_000_000, 1), 0)  # Stays a plain string, which the old member can read.
        self.assertEqual(old.ask("STRLEN", "bits"), 1_000_001)
        old.terminate()
        cluster.wait_down("n3", RECOVERS)
        self.assertIsInstance(n1.ask("HSET", "hash", "f", 1, timeout=RECOVERS), resp.Error)
        old.file = None
        old.start()
        answers(n1, 1, "HSET", "hash", "f", 1)
        self.assertEqual([n1.ask("SETBIT", "bits", 7, 1), old.ask("BITCOUNT", "bits")], [0, 2])

    def test_the_first_collection_needs_no_member_that_was_seen_with_this_release(self):
        cluster = self.app()
        cluster["n3"].kill()
        for name in ("n1", "n2"):
            cluster[name].terminate(20 * SLOWNESS)
            cluster[name].start()
        answers(cluster["n1"], 1, "LPUSH", "list", "a")
