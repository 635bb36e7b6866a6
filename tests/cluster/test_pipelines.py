"""Pipelines in strong buckets share commits, take no needless locks, and keep their order."""

import resp
from harness import SLOWNESS, ClusterCase, wait_until
from imports import strong
from test_sloppy import fields
from test_tracking import PATIENT

SOON = 40 * SLOWNESS
ORDERED = {**strong(0, 3, "slot"), "ordered_pipelines": True}


def counted(cluster, name):
    return cluster["n1"].status()["counters"].get(name, 0)


class Pipelines(ClusterCase):
    def test_mixed_pipelines_answer_as_in_redis(self):
        cluster = self.cluster(3, buckets=[ORDERED, strong(1, 3), strong(2, 3, "slot")], partitions=8, peers=PATIENT)
        port = self.redis_server()[1]

        def some_commands():
            a, b = self.random.sample("abcdef", 2)
            return self.random.choice([
                *[[("GET", a)]] * 6, [("MGET", a, b)], [("INCR", a)], [("PING",)], [("PUBLISH", "news", a)],
                [("EVAL", "return redis.call('incr', ARGV[1])", 0, a)], [("MULTI",), ("GET", a), ("GET", b), ("EXEC",)],
                [("MULTI",), ("INCR", a), ("LPOP", a), ("PUBLISH", "news", a), ("INCR", b), ("EXEC",)],
                [("WATCH", a), ("INCR", b), ("MULTI",), ("INCR", a), ("EXEC",)]])

        for db in range(3):
            with resp.Client(port) as redis, cluster["n1"].client(SOON, db) as client:
                redis.call("SELECT", db)
                for size in [*range(1, 30), 400]:
                    commands = [x for _ in range(size) for x in some_commands()]
                    self.assertEqual(client.pipeline(commands), redis.pipeline(commands), commands)

    def test_a_message_arrives_after_the_writes_before_it(self):
        cluster = self.cluster(3, buckets=[strong(0, 3)], peers=PATIENT)
        writer, subscriber, reader = (self.enterContext(node.client(SOON)) for node in cluster)
        subscriber.call("SUBSCRIBE", "news")
        commands = [x for i in range(50) for x in (("MULTI",), ("SET", i, i), ("EXEC",), ("PUBLISH", "news", i))]
        writer.socket.sendall(b"".join(map(resp.encode, commands)))
        for i in range(50):
            self.assertEqual(subscriber.read_reply(), [b"message", b"news", b"%d" % i])
            self.assertEqual(reader.call("GET", i), b"%d" % i)
        self.assertLess(wait_until(lambda: counted(cluster, "strong_writes"), SOON, "the requests are counted"), 25)

    def test_reads_between_few_writes_take_no_locks(self):
        cluster = self.cluster(3, buckets=[ORDERED], partitions=8, peers=PATIENT)
        client = self.enterContext(cluster["n1"].client(SOON))
        commands = [("GET", "a"), ("GET", "b"), ("SET", "c", 1), ("GET", "c"), ("SET", "a", 1), ("GET", "b"), ("GET", "d")]

        def takes_no_locks():
            before = counted(cluster, "strong_unlocked_reads")
            self.assertEqual(client.pipeline(commands)[2:], ["OK", b"1", "OK", None, None])
            return counted(cluster, "strong_unlocked_reads") == before + 2

        wait_until(takes_no_locks, SOON, "the reads around the writes take no locks")

    def test_only_the_commands_of_a_read_only_partition_fail(self):
        cluster = self.cluster(5, buckets=[ORDERED], partitions=8)
        client = self.enterContext(cluster["n1"].client(SOON))
        for key in "abcdefgh":  # A partition shows its owners once it has a primary.
            self.assertEqual(client.call("SET", key, 0), "OK")
        owners = {key: {fields(x)["node"].decode() for x in fields(client.call("KV.EXPLAIN", key))["nodes"]} for key in "abcdefgh"}
        dead = sorted(owners["a"] - {"n1"})[:2]
        self.assertEqual(len(dead), 2)
        healthy = [key for key in owners if not owners[key].issuperset(dead)]
        for name in dead:
            cluster[name].kill()
        wait_until(lambda: client.call("MSET", *(x for key in healthy for x in (key, 0))) == "OK", SOON, "the others take writes")
        wait_until(lambda: client.call("GET", "a") == b"0", SOON, "the read-only partition has a primary")
        replies = client.pipeline([("INCR", key) for key in (*healthy, *healthy, "a", *healthy)])
        self.assert_error(replies.pop(2 * len(healthy)), "NOQUORUM", "nothing was done")
        self.assertEqual(replies, [count for count in (1, 2, 3) for _ in healthy])
        wait_until(lambda: "down for long" in client.call("INCR", "a"), SOON, "a write to that partition no longer waits")
        replies = client.pipeline([("INCR", key) for key in ("a", healthy[0])] * 20)
        self.assertEqual(replies[1::2], list(range(4, 24)))
        self.assertTrue(all("nothing was done" in x for x in replies[::2]), replies)
