"""Data that is in no cache: the reads of a request, and those of many clients, wait for the disk at the same time."""

import contextlib
import time
import unittest

import resp
from harness import ADDRESS_SANITIZED, SLOWNESS, ClusterCase, preloaded, wait_until
from test_convergent import wait_for_periods

PATIENCE_MS = 60_000
KEYS, AT_ONCE = 60, 12
SCRIPT = "local all = {} for i, key in ipairs(KEYS) do all[i] = redis.call('GET', key) end return all"


def keys_of(name):
    return [f"{name}:{i:02}" for i in range(KEYS)]


@unittest.skipIf(ADDRESS_SANITIZED, "AddressSanitizer wants to be loaded first")
class ColdReads(ClusterCase):
    def start_cold(self, bucket, commands):
        """One node that has run the commands, and has been restarted on a disk whose reads can be held."""
        cluster = self.cluster(1, buckets=[{"name": "app", "db": 0, "n": 1, **bucket}], partitions=8,
                               timeouts={"read_ms": PATIENCE_MS, "write_ms": PATIENCE_MS}, limits={"backlog_ms": 0})
        if bucket.get("conflict") == "crdt":
            wait_for_periods(cluster)  # A key that is written earlier is stored whole, and has no rows that could be cold.
        self.is_strong = bucket.get("mode") == "strong"
        self.node, self.hold, self.held = cluster["n1"], cluster.directory / "hold", cluster.directory / "held"
        with self.node.client(30 * SLOWNESS) as client:
            self.assertEqual([x for x in client.pipeline(commands) if isinstance(x, resp.Error)], [])
        library = preloaded(cluster.directory, "slow_read")
        self.node.terminate()
        self.node.environment = {"LD_PRELOAD": library, "HOLD_FILE": str(self.hold), "HELD_FILE": str(self.held)}
        self.node.start().wait_ready()
        wait_until(lambda: self.node.ask("MSET", *(x for key in keys_of("~") for x in (key, 1))) == "OK", 30 * SLOWNESS, "it serves")

    def overlapping(self, *pipelines):
        """Sends each pipeline on a connection of its own. -> all replies, once many reads have waited for the disk together."""
        self.held.write_text("")
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(self.node.client(30 * SLOWNESS)) for _ in pipelines]
            if len(clients) == 1:  # A new connection has few reads in flight, until it has seen that the replies are small.
                clients[0].pipeline([("GET", key) for key in keys_of("~")])
            self.hold.touch()
            try:
                for client, commands in zip(clients, pipelines):
                    client.socket.sendall(b"".join(map(resp.encode, commands)))
                passed = 0 if self.is_strong else self.pass_small_first_batch()
                wait_until(lambda: self.held.stat().st_size >= passed + AT_ONCE, 10 * SLOWNESS, f"reads of {pipelines[0][0][0]} overlap")
            finally:
                self.hold.unlink()
            return [client.read_reply() for client, commands in zip(clients, pipelines) for _ in commands]

    def pass_small_first_batch(self):
        """An eventual replica waits for one batch at a time, and the requests that arrive meanwhile are its next batch.
        -> the number of reads that have been let through."""
        wait_until(lambda: self.held.stat().st_size > 0, 10 * SLOWNESS, "a read waits for the disk")
        with contextlib.suppress(AssertionError):
            wait_until(lambda: self.held.stat().st_size >= AT_ONCE, 2 * SLOWNESS, "the first batch is large")
            return 0
        passed = self.held.stat().st_size
        self.hold.write_text("x")
        return passed

    def start_with_strings(self, bucket, *names):
        self.value = self.random.randbytes(3000)
        self.start_cold(bucket, [("SET", key, self.value) for name in names for key in keys_of(name)])

    def check_strong_bucket(self, transactions):
        self.start_with_strings({"mode": "strong", "transactions": transactions}, "mget", "pipe", "many", "lua", "multi", "mset", "del")
        values = [self.value] * KEYS
        self.assertEqual(self.overlapping([("MGET", *keys_of("mget"))]), [values])
        self.assertEqual(self.overlapping([("GET", key) for key in keys_of("pipe")]), values)
        self.assertEqual(self.overlapping(*([("GET", key)] for key in keys_of("many"))), values)
        self.assertEqual(self.overlapping([("EVAL", SCRIPT, KEYS, *keys_of("lua"))]), [values])
        self.assertEqual(self.overlapping([("MULTI",), *(("APPEND", key, "x") for key in keys_of("multi")), ("EXEC",)])[-1], [3001] * KEYS)
        self.assertEqual(self.overlapping([("MSET", *(x for key in keys_of("mset") for x in (key, 1)))]), ["OK"])
        self.assertEqual(self.overlapping([("DEL", *keys_of("del"))]), [KEYS])

    def test_in_one_partition(self):
        self.check_strong_bucket("bucket")

    def test_across_partitions(self):
        self.check_strong_bucket("slot")

    def test_a_flush_of_few_keys_across_partitions_does_not_wait_for_the_disk(self):
        self.start_with_strings({"mode": "strong", "transactions": "slot"}, "k")
        self.hold.touch()
        try:
            with self.node.client(10 * SLOWNESS) as client:
                self.assertEqual(client.call("FLUSHDB"), "OK")
        finally:
            self.hold.unlink()
        self.assertEqual(self.node.ask("DBSIZE"), 0)
        self.assertEqual(self.node.ask("MGET", *keys_of("k")), [None] * KEYS)

    def test_in_an_eventual_bucket(self):
        self.start_with_strings({"r": 1, "w": 1}, "mget", "pipe", "many")
        self.assertEqual(self.overlapping([("MGET", *keys_of("mget"))]), [[self.value] * KEYS])
        self.assertEqual(self.overlapping([("GET", key) for key in keys_of("pipe")]), [self.value] * KEYS)
        self.assertEqual(self.overlapping(*([("GET", key)] for key in keys_of("many"))), [self.value] * KEYS)

    def test_of_the_writes_of_a_convergent_bucket(self):
        value = self.random.randbytes(3000)
        self.start_cold({"r": 1, "w": 1, "conflict": "crdt"}, [("SET", key, value) for key in keys_of("k")])
        self.assertEqual(self.overlapping([("SET", key, 1) for key in keys_of("k")]), ["OK"] * KEYS)

    def assert_others_are_served_beside(self, command, reply):
        """The command waits for the disk, and its lane goes on."""
        time.sleep(1.1)  # A replica that has met cold data returns to its lane with the first request after a second.
        self.node.ask("GET", "~:00")
        self.held.write_text("")
        with self.node.client(30 * SLOWNESS) as client, self.node.client(10 * SLOWNESS) as other:
            self.hold.touch()
            try:
                client.socket.sendall(resp.encode(command))
                wait_until(lambda: self.held.stat().st_size > 0, 10 * SLOWNESS, f"{command[0]} reads from the disk")
                self.assertEqual([other.call("PING") for _ in range(20)], ["PONG"] * 20)
            finally:
                self.hold.unlink()
            self.assertEqual(client.read_reply(), reply)

    def test_a_hung_read_of_siblings_blocks_no_lane(self):
        self.start_with_strings({"r": 1, "w": 1, "conflict": "siblings"}, "k")
        self.assert_others_are_served_beside(("GET", "k:10"), self.value)
        self.assert_others_are_served_beside(("SET", "k:40", 1), "OK")

    def test_a_hung_read_of_a_convergent_key_blocks_no_lane(self):
        value = self.random.randbytes(1000)
        self.start_cold({"r": 1, "w": 1, "conflict": "crdt"}, [("HSET", "large", f"{i:04}", value) for i in range(3000)])
        self.assertEqual(self.node.ask("HLEN", "large"), 3000)  # Only its rows are cold now.
        self.assert_others_are_served_beside(("HGET", "large", "1500"), value)
        self.assert_others_are_served_beside(("HSET", "large", "2500", 1), 0)

    def test_of_the_rows_of_large_convergent_keys(self):
        value = self.random.randbytes(100)
        fields = [x for i in range(600) for x in (f"{i:03}", value)]
        keys = keys_of("hash")[:3 * AT_ONCE]
        self.start_cold({"r": 1, "w": 1, "conflict": "crdt"}, [("HSET", key, *fields) for key in keys])
        self.assertEqual([self.node.ask("HLEN", key) for key in keys], [600] * len(keys))
        self.assertEqual(self.overlapping([("HGET", key, "300") for key in keys]), [value] * len(keys))
        self.assertEqual(self.overlapping(*([("HGET", key, "500")] for key in keys)), [value] * len(keys))

    def test_expiry_blocks_no_lane_and_a_read_that_hangs_makes_the_node_unfit(self):
        value = self.random.randbytes(3000)
        # The deadlines are spread, so that some keys are left however long the restart takes.
        writes = [("SET", key, value, "EX", 3 + i) for i, key in enumerate(keys_of("k"))]
        self.start_cold({"mode": "strong", "transactions": "bucket"}, writes)
        self.held.write_text("")
        self.hold.touch()
        try:
            wait_until(lambda: self.held.stat().st_size > 0, 60, "the sweep reads from the disk")
            self.assertEqual(self.node.ask("PING"), "PONG")
            wait_until(lambda: "unfit: the disk does not complete a read" in self.node.log_text(), 30, "the node notices")
        finally:
            self.hold.unlink()
        wait_until(lambda: self.node.ask("DBSIZE") in range(2 * KEYS - 8), 30, "the sweep goes on")

    def test_of_the_pages_of_collections(self):
        value = self.random.randbytes(100)
        fields = [("HSET", "hash", f"{i:04}", value) for i in range(3000)]
        self.start_cold({"mode": "strong", "transactions": "bucket"}, fields + [("RPUSH", key, *[value] * 100) for key in keys_of("list")])
        self.assertEqual(self.node.ask("HGET", "hash", "0000"), value)  # The inner page is in memory now.
        self.assertEqual(self.overlapping([("HMGET", "hash", *(f"{i:04}" for i in range(50, 3000, 50)))]), [[value] * 59])
        self.assertEqual(self.node.ask("EXISTS", *keys_of("list")), KEYS)
        self.assertEqual(self.overlapping([("LPOP", key) for key in keys_of("list")]), [value] * KEYS)
