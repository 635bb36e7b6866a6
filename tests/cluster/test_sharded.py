"""Requests across the partitions of a sharded strong bucket, on real nodes. The simulator checks their serial order."""

import concurrent.futures
import json
import socket
import threading

import resp
from harness import SLOWNESS, wait_until
from imports import checked, content, every_type, strong
from serve import SECRET, Served
from test_dump import DumpCase
from test_job_queues import served_cluster
from test_sloppy import fields
from test_tracking import PATIENT, Cache

SOON = 40 * SLOWNESS
KEYS = list("abcdefgh")  # With eight partitions, a, b, c and d are in four different ones.
GAUGES = ["strong_attempts", "strong_commit_records", "strong_lock_holders", "strong_lock_waiters", "strong_prepared"]
FOLLOW = "return redis.call('incr', redis.call('get', KEYS[1]))"


class Sharded(DumpCase):
    def sharded(self, size=3, settings=None, **options):
        return self.cluster(size, buckets=[{**strong(0, size, "slot"), **(settings or {})}], partitions=8, **options)

    def wait_unlocked(self, cluster):
        for node in cluster.running():
            wait_until(lambda: not any(map(node.status()["counters"].get, GAUGES)), SOON, f"{node.name} holds nothing", every=0.1)

    def test_commands_answer_as_in_redis(self):
        cluster = self.sharded(settings={"ordered_pipelines": True}, peers=PATIENT)
        lines = ["MSET a 1 b 2 c d", "MSETNX d 1 a 2", "MGET a b c d", "RENAME a e", "COPY b f", "BITOP OR g e f", "EXISTS a b c g",
                 "RPUSH list b e", "SORT list BY * GET * STORE sorted", "SORT_RO list BY * GET *", "LMOVE sorted list LEFT RIGHT",
                 "SADD s 1 2", "ZADD z 1 1 3 3", "ZUNIONSTORE u 2 s z", "SMOVE s t 2", "SUNIONSTORE v s t", "DBSIZE", "KEYS l*",
                 "WATCH a b", "INCR b", "MULTI", "SET c 1", "EXEC", "WATCH a b", "MULTI", "INCR a", "INCR list", "DBSIZE", "EXEC"]
        commands = [*map(str.split, lines), ("EVAL", FOLLOW, 1, "c"), ("GET", "d"), ("RPUSH", "long", *range(5000)),
                    ("RENAME", "long", "a"), ("LRANGE", "a", 0, -1), ("DEL", "a", "b", "none"),
                    ("MULTI",), ("FLUSHDB",), ("SET", "b", 1), ("KEYS", "*"), ("SCAN", 0), ("RANDOMKEY",), ("EXEC",),
                    ("FLUSHDB",), ("DBSIZE",)]
        with resp.Client(self.redis_server()[1]) as redis, cluster["n1"].client() as client:
            for command in commands:
                self.assertEqual(client.call(*command), redis.call(*command), command[:8])
            self.assertEqual(client.pipeline(commands), redis.pipeline(commands))
            cache = Cache(self.enterContext(cluster["n2"].client()))
            self.assertEqual(cache.call("MGET", "b", "c"), [None, None])
            self.assertEqual(client.pipeline([("MSET", "a", 1, "b", 1), ("WAIT", 2, 0)]), ["OK", 2])
            self.assertIn(cache.news(), ([[b"b"]], [None]))
            self.assertEqual(fields(client.call("KV.EXPLAIN", "MGET", "a", "b")[1])["partitions"], b"1, 7")
        self.assertIn("requests crossed partitions", "".join(node.ctl("status").stdout for node in cluster))
        self.wait_unlocked(cluster)

    def test_no_reader_sees_a_part_while_a_node_is_killed(self):
        cluster = self.sharded()
        self.assertEqual(cluster["n1"].ask("MSET", "token0", 1, *(x for key in KEYS for x in (key, 0))), "OK")
        stop, rounds = threading.Event(), [0] * 4

        def write(client):
            replies = client.pipeline([("MULTI",), *(("INCR", key) for key in self.random.sample(KEYS, len(KEYS))), ("EXEC",)])
            self.assertEqual(replies[-1], replies[-1][:1] * len(KEYS))

        def move(client):
            self.assertEqual(client.call("RENAME", f"token{rounds[2]}", f"token{rounds[2] + 1}"), "OK")

        def read(client):
            values, size, tokens = checked(client, [("MGET", *KEYS), ("DBSIZE",), ("KEYS", "token*")])
            self.assertEqual((len(set(values)), size, len(tokens)), (1, len(KEYS) + 1, 1))
            for cursor, keys in checked(client, [("SCAN", 0), ("SCAN", 0, "COUNT", 100_000, "TYPE", "string")]):
                self.assertEqual((cursor, len(keys)), (b"0", size))

        def repeat(index, step):
            with cluster[f"n{index % 2 + 1}"].client(SOON) as client:
                while not stop.is_set():
                    step(client)
                    rounds[index] += 1

        def wait_for_more():
            before = list(rounds)
            wait_until(lambda: any(x.done() for x in loads) or all(a >= b + 10 for a, b in zip(rounds, before)), SOON, "all clients go on")

        with concurrent.futures.ThreadPoolExecutor(len(rounds)) as pool:
            loads = [pool.submit(repeat, *x) for x in enumerate((write, write, move, read))]
            try:
                wait_for_more()
                cluster["n3"].kill()
                wait_for_more()
            finally:
                stop.set()
        for load in loads:
            load.result()
        self.assertEqual(cluster["n2"].ask("MGET", *KEYS), [b"%d" % (rounds[0] + rounds[1])] * len(KEYS))
        self.wait_unlocked(cluster)

    def test_a_flush_is_atomic_as_the_first_write_across_partitions(self):
        cluster = self.sharded()
        with cluster["n1"].client(SOON) as flusher, cluster["n2"].client(SOON) as reader:
            for _ in range(50):
                checked(flusher, [("SET", key, 1) for key in KEYS])
                reader.socket.sendall(resp.encode(("MGET", *KEYS)))
                self.assertEqual(flusher.call("FLUSHDB"), "OK")
                self.assertEqual(len(set(reader.read_reply())), 1)

    def test_keys_refuses_a_costly_pattern(self):
        node = self.sharded(1)["n1"]
        self.assertEqual(node.ask("MSET", *(x for key in KEYS for x in ("a" * 30_000 + key, 1))), "OK")
        self.assert_error(node.ask("KEYS", "*" + "?a" * 7000 + "z*"), "TOOBIG", "pattern")
        self.assertEqual(len(node.ask("KEYS", "?" * 200 + "*")), len(KEYS))

    def test_an_http_client_that_leaves_keeps_no_snapshot(self):
        node = self.sharded(1)["n1"]
        with node.client(SOON) as client:
            checked(client, [("MSET", "a", 1, "b", 1), *(("SET", f"{{b}}{i:060000}", 1) for i in range(200))])
            term, number = map(int, client.call("KV.SNAPSHOT", 1, "OPEN").split(b"-"))

            def is_open():
                return isinstance(client.call("KV.SNAPSHOT", 1, "READ", f"{term}-{number + 1}", "b"), list)

            with socket.create_connection((node.host, node.entry["http_port"])) as reader:
                reader.sendall(b"GET /buckets/db0/keys HTTP/1.1\r\nHost: localhost\r\n\r\n")
                wait_until(is_open, SOON, "the listing has its snapshot")
            wait_until(lambda: not is_open(), SOON, "the snapshot is closed")

    def test_a_request_that_waits_for_a_lock_says_so(self):
        node = self.sharded(1)["n1"]
        self.assertEqual(node.ask("MSET", "a", 1, "b", 1), "OK")
        self.assertEqual(node.ask("CONFIG", "SET", "busy-reply-threshold", 1000), "OK")
        with node.client(SOON) as holder, node.client(SOON) as waiter:
            holder.socket.sendall(resp.encode(("EVAL", "redis.call('incr', KEYS[2]) while true do end", 2, "a", "b")))
            wait_until(lambda: node.status()["counters"]["strong_lock_holders"] == 2, SOON, "the script has its locks")
            waiter.socket.sendall(resp.encode(("KV.EXPLAIN", "INCR", "b")))
            wait_until(lambda: any(x["partition"] == 1 for x in node.status().get("waiting_requests", [])), SOON, "INCR is shown")
            wait_until(lambda: node.ask("SCRIPT", "KILL") == "OK", SOON, "the script is killed")
            reply, explanation = waiter.read_reply()
        self.assertEqual(reply, 2)
        self.assertIn(b"lock", fields(explanation)["waited_for"])

    def test_requests_cross_partitions_when_all_members_are_upgraded(self):
        cluster = self.sharded(start=False)
        node, older = cluster["n1"], cluster["n3"]
        older.file = cluster.directory / "older.json"
        older.file.write_text(json.dumps({**cluster.config, "peers": {**cluster.config["peers"], "message_version": 29}}))
        cluster.start()
        self.assertEqual(node.ask("MSET", "{a}1", 1, "{a}2", 2), "OK")
        for member in cluster:
            self.assert_error(member.ask("MSET", "a", 1, "b", 2), "CROSSSLOT")
        self.assert_error(node.ask("EVAL", "return redis.call('get', 'b')", 1, "a"), "ERR", "non local key")
        self.assertIn("n3 has not been seen", node.ctl("bucket", "set", "db0", "ordered_pipelines=true").stderr)
        self.crema(cluster, "backup", "backups")
        older.terminate(SOON)
        cluster.wait_down("n3", SOON)
        self.assert_error(node.ask("MSET", "a", 1, "b", 2), "CROSSSLOT")
        older.file = None
        older.start()
        wait_until(lambda: node.ask("MSET", "a", 1, "b", 2) == "OK", SOON, "MSET crosses partitions")
        wait_until(lambda: node.ctl("bucket", "set", "db0", "ordered_pipelines=true").returncode == 0, SOON, "the setting is agreed")
        self.assertTrue(node.status()["buckets"][0]["ordered_pipelines"])

    def test_a_plan_that_gives_up_a_partition_warns_of_prepared_transactions(self):
        cluster = self.sharded(settings={"n": 1})
        self.assertEqual(cluster["n1"].ask("MSET", "a", 1, "b", 2), "OK")
        cluster["n3"].kill()
        cluster.wait_down("n3", SOON)
        planned = cluster["n1"].ctl("plan", "remove", "n3")
        self.assertIn("prepared transactions", planned.stdout + planned.stderr)

    def test_a_served_db_moves_into_a_sharded_cluster_that_grows(self):
        plain = Served(self)
        source = plain.add().start().wait_ready()
        with source.client(db=3) as client:
            checked(client, every_type("", 300))
        wanted, directory = content(source, (3,)), self.directory() / "backups"
        self.crema(plain, "backup", directory)
        source.kill()
        source.options.append("--sharded")
        source.start().wait_log("this cluster was founded without it")
        self.assertNotEqual(source.wait_exit(), 0)

        nodes = served_cluster(self, "--sharded")
        self.crema(nodes, "restore", directory)
        first = nodes["host1"]
        first.terminate(SOON)
        first.options.remove("--sharded")
        first.start().wait_ready()
        fourth = nodes.add("--secret", SECRET, "--join", first.address).start()
        nodes.wait_safe()
        status = fourth.status()
        self.assertEqual([member["partitions"] for member in status["members"]], [24] * 4)
        self.assertEqual({(x["transactions"], x["ordered_pipelines"]) for x in status["buckets"]}, {("slot", True)})
        self.assertEqual(content(fourth, (3,)), wanted)
        self.assertEqual([fourth.ask("MSET", "a", 1, "b", 2), fourth.ask("FLUSHALL")], ["OK", "OK"])
        self.assertEqual(content(first, (0, 3)), {})
