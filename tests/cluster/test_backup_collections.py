"""Backups and dumps of hashes, lists, sets, sorted sets and streams: each one comes back exactly, or not at all."""

import json
import re
import select
import signal
import socket
import socketserver
import subprocess
import threading
import time

import resp
from harness import BINARY, SLOWNESS, wait_until
from test_backup import ONE_BUCKET, BackupCase
from test_dump import ODD_KEYS
from test_gray_failures import APP, primary_of

BUCKETS = [{"name": "default", "db": 0}, {"name": "shop", "db": 1, "mode": "strong"}, {**APP, "db": 2}]
LIBRARY = "#!lua name=greetings\nredis.register_function('greet', function() return '%s' end)"


def stream_state(client, key):
    def fields(words):
        return dict(zip(words[::2], words[1::2]))
    info = fields(client.call("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    groups = [(g[b"name"], g[b"last-delivered-id"], g[b"entries-read"], g[b"pending"], [fields(c)[b"name"] for c in g[b"consumers"]])
              for g in map(fields, info[b"groups"])]
    return [info[name] for name in (b"entries", b"last-generated-id", b"max-deleted-entry-id", b"entries-added")], groups


READERS = {
    "string": lambda client, key: client.call("GET", key),
    "list": lambda client, key: client.call("LRANGE", key, 0, -1),
    "set": lambda client, key: sorted(client.call("SMEMBERS", key)),
    "zset": lambda client, key: [(x, float(score)) for x, score in pairs(client.call("ZRANGE", key, 0, -1, "WITHSCORES"))],
    "hash": lambda client, key: dict(pairs(client.call("HGETALL", key))),
    "stream": stream_state,
}


def pairs(words):
    return zip(words[::2], words[1::2])


def state(port, db):
    """Key -> its type, content and expiry."""
    with resp.Client(port, db=db, timeout=30 * SLOWNESS) as client:
        types = {key: client.call("TYPE", key) for key in client.call("KEYS", "*")}
        return {key: (kind, READERS[kind](client, key), client.call("PEXPIRETIME", key)) for key, kind in types.items()}


def collections(prefix, members, expires_at=None):
    """The commands that build one collection of each type."""
    keys = hash_key, list_key, set_key, zset_key, stream = [prefix + name for name in (b"hash", b"list", b"set", b"zset", b"stream")]
    scores = ["-inf", "0.1", "1e100", "-3"]
    return [("HSET", hash_key, *(word for x in members for word in (x, x[::-1]))), ("RPUSH", list_key, *members, *members),
            ("SADD", set_key, *members), ("ZADD", zset_key, *(word for i, x in enumerate(members) for word in (scores[i % 4], x))),
            *(("XADD", stream, f"{i + 1}-1", x, x) for i, x in enumerate(members)), ("XDEL", stream, f"{len(members)}-1"),
            ("XGROUP", "CREATE", stream, b"\xffgroup", 0), ("XGROUP", "CREATE", stream, "late", "$"),
            ("XGROUP", "CREATECONSUMER", stream, "late", "idle"), ("XREADGROUP", "GROUP", b"\xffgroup", "ann", "STREAMS", stream, ">"),
            ("XACK", stream, b"\xffgroup", "1-1"), ("XCLAIM", stream, b"\xffgroup", b"b\x00b", 0, "2-1", "RETRYCOUNT", 7),
            *(("PEXPIREAT", key, expires_at) for key in keys if expires_at)]


class LosesExecReplies(socketserver.BaseRequestHandler):
    """A relay to the port `server.target`. It passes each EXEC on, and hangs up on the client before the reply."""

    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.target)) as node:
            sent = b""
            while not sent.endswith(b"\r\nEXEC\r\n"):
                source = select.select([self.request, node], [], [])[0][0]
                data = source.recv(1 << 16)
                if not data:
                    return
                (self.request if source is node else node).sendall(data)
                sent = sent if source is node else sent[-8:] + data
            self.server.lost += 1
            self.request.shutdown(socket.SHUT_RDWR)
            node.shutdown(socket.SHUT_WR)
            while node.recv(1 << 16):
                pass


class CollectionCase(BackupCase):
    def strong_cluster(self, size=1, buckets=None):
        cluster = self.cluster(size, buckets=buckets or BUCKETS, partitions=8)
        for bucket in buckets or BUCKETS:
            wait_until(lambda db=bucket["db"]: cluster["n1"].ask("DBSIZE", db=db) == 0, 30 * SLOWNESS, "the bucket serves")
        return cluster

    def run_all(self, node, db, commands):
        with node.client(db=db, timeout=30 * SLOWNESS) as client:
            self.assertEqual([x for x in client.pipeline(commands) if isinstance(x, resp.Error)], [])

    def fill_types(self, node):
        """-> the state of both strong buckets."""
        later, many = int(time.time() * 1000) + 7_200_000, [b"%d\xff" % i for i in range(1200)]
        for db in (1, 2):
            self.run_all(node, db, [
                ("SET", "string", "x"), *collections(b"\xfe", [b"", *ODD_KEYS]), *collections(b"{tag}", ODD_KEYS, later),
                *collections(b"a}{}", many, later if db == 1 else None), ("RPUSH", "wide", *[b"\xff" * 700_000] * 4),
                ("XGROUP", "CREATE", "empty", "g", "$", "MKSTREAM"), *(("XADD", "trimmed", f"{i}-0", "f", "v") for i in (1, 2)),
                ("XGROUP", "CREATE", "trimmed", "g", 0), ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "trimmed", ">"),
                ("XTRIM", "trimmed", "MAXLEN", 1)])
        return self.states(node.port)

    def states(self, port):
        return [state(port, db) for db in (1, 2)]

    def assert_same(self, found, expected):
        """Names the keys that differ, because a diff of large collections takes too long."""
        for ours, theirs in zip(found, expected):
            self.assertEqual([key for key in {*ours, *theirs} if ours.get(key) != theirs.get(key)], [])

    def fill_long_list(self, node):
        """The list takes 20 parts to read, and 20 transactions to write."""
        elements = [b"%500d" % i for i in range(20_000)]
        fill = [("MULTI",), ("DEL", "k"), ("RPUSH", "k", *elements), ("EXEC",)]
        with node.client(timeout=30 * SLOWNESS) as client:
            wait_until(lambda: isinstance(client.pipeline(fill)[-1], list), 60 * SLOWNESS, "the list is written")
        return elements


class Backups(CollectionCase):
    def refused_by_releases(self, directory, number):
        """The buckets that list a missing file, which stops a release without collections."""
        return sorted(bucket["settings"]["name"] for bucket in self.point(directory, number)["buckets"]
                      if not all((directory / part["values"]["name"]).exists() for part in bucket["parts"]))

    def test_all_types_come_back_from_full_incremental_and_thinned_backups(self):
        source, target = self.strong_cluster(), self.cluster(1, buckets=ONE_BUCKET)
        node, directory = source["n1"], source.directory / "backups"
        first = self.fill_types(node)
        self.crema(source, "backup", directory)
        self.run_all(node, 1, [("LPOP", "a}{}list", 1000), ("DEL", "a}{}set"), ("DEL", "string"), ("SADD", "string", "x"),
                               ("SET", "wide", "x"), ("XACK", "trimmed", "g", "2-0")])
        second = self.states(node.port)
        self.assertIn(b"4 are new or changed, and 1 gone", self.crema(source, "backup", directory)[0])
        self.crema(source, "backup", directory, "--check")
        self.crema(target, "restore", directory, "--at", 1)
        self.assert_same(self.states(target["n1"].port), first)
        self.assertIn("has keys already", self.crema(target, "restore", directory, code=1)[1])
        self.crema(target, "restore", directory, "--overwrite")
        self.assert_same(self.states(target["n1"].port), [{**first[0], **second[0]}, second[1]])
        self.assertIn("of another kind", self.crema(target, "restore", directory, "--bucket", "shop", "--into", "default", code=1)[1])

        self.crema(source, "backup", directory, "--keep", 1)
        self.assertEqual([x.name for x in directory.iterdir()], ["0003"])
        self.assertEqual(self.refused_by_releases(directory, 3), ["app", "shop"])
        self.crema(target, "restore", directory, "--bucket", "shop", "--into", "copy")
        self.assert_same([state(target["n1"].port, "copy")], second[:1])

    def test_an_interrupted_backup_leaves_no_half_of_a_collection(self):
        cluster = self.strong_cluster(buckets=[APP])
        node, directory = cluster["n1"], cluster.directory / "backups"
        self.fill_long_list(node)
        backup = self.start(cluster, "backup", directory, "--rate", 5)
        wait_until(lambda: list(directory.glob("0001/*values*")), 30 * SLOWNESS, "the backup has begun")
        backup.send_signal(signal.SIGINT)
        self.finish(backup, 1)
        self.run_all(node, 0, [("DEL", "k")])
        self.assertIn(b"1 gone", self.crema(cluster, "backup", directory)[0])
        self.crema(cluster, "restore", directory)
        self.assertEqual(state(node.port, 0), {})

    def test_functions_and_keyspace_events_come_back(self):
        source, target = self.strong_cluster(), self.cluster(1, buckets=ONE_BUCKET)
        directory, node = source.directory / "backups", target["n1"]
        self.assertEqual(source["n1"].ask("CONFIG", "SET", "cluster-enabled", "no"), "OK")
        self.run_all(source["n1"], 1, [("FUNCTION", "LOAD", LIBRARY % "hello"), ("CONFIG", "SET", "notify-keyspace-events", "Ex"),
                                       ("CONFIG", "SET", "script-cpu-limit", 90_000)])
        self.crema(source, "backup", directory)
        self.assertEqual(self.refused_by_releases(directory, 1), [])
        self.crema(target, "restore", directory)
        self.assertEqual(node.ask("FCALL", "greet", 0, db=2), b"hello")
        self.assertEqual(node.ask("CONFIG", "GET", "notify-keyspace-events")[1], b"xE")
        self.assertEqual(node.ask("CONFIG", "GET", "cluster-enabled")[1], b"no")
        self.assertEqual(node.ask("CONFIG", "GET", "script-cpu-limit")[1], b"90000")
        self.run_all(node, 2, [("FUNCTION", "LOAD", "REPLACE", LIBRARY % "newer")])
        for options, greeting in (((), b"newer"), (("--overwrite",), b"hello")):
            self.crema(target, "restore", directory, *options)
            self.assertEqual(node.ask("FCALL", "greet", 0, db=2), greeting)


class Failovers(CollectionCase):
    def prepare(self):
        """-> a cluster with a long list, the list's primary, another node, and the list."""
        cluster = self.strong_cluster(3, [{**APP, "min_in_sync": 1}])
        primary = primary_of(cluster, cluster["n1"])
        return cluster, primary, next(node for node in cluster if node is not primary), self.fill_long_list(primary)

    def test_the_primary_dies_during_a_backup_and_a_dump(self):
        cluster, primary, survivor, expected = self.prepare()
        directory, dumps = cluster.directory / "backups", [cluster.directory / form for form in ("json", "resp")]
        runs = [self.start(cluster, "dump", "--format", x.name, "--output", x, "--rate", 3) for x in dumps]
        wait_until(lambda: all(x.exists() and x.stat().st_size for x in dumps), 60 * SLOWNESS, "the dumps have begun")
        runs.append(self.start(cluster, "backup", directory, "--rate", 5))
        wait_until(lambda: list(directory.glob("0001/*values*")), 30 * SLOWNESS, "the backup has begun")
        primary.kill()
        self.assertIn("is read again", [self.finish(x) for x in runs][-1])
        for words in (("restore", directory), *(("load", x) for x in dumps)):
            self.run_all(survivor, 0, [("DEL", "k")])
            self.crema(cluster, *words)
            self.assert_same([state(survivor.port, 0)], [{b"k": ("list", expected, -1)}])

    def test_the_primary_dies_during_a_restore(self):
        cluster, primary, survivor, expected = self.prepare()
        directory = cluster.directory / "backups"
        self.crema(cluster, "backup", directory)
        self.run_all(survivor, 0, [("SET", "k", "old")])
        restore = self.start(cluster, "restore", directory, "--overwrite", "--rate", 10)
        wait_until(lambda: survivor.ask("KEYS", "crema:partial:*"), 30 * SLOWNESS, "the restore has begun")
        self.assertEqual(survivor.ask("GET", "k"), b"old")
        primary.kill()
        self.finish(restore)
        self.assert_same([state(survivor.port, 0)], [{b"k": ("list", expected, -1)}])

    def test_no_part_is_written_twice_when_replies_are_lost(self):
        cluster = self.strong_cluster(buckets=[APP])
        node = cluster["n1"]
        expected = self.fill_long_list(node)
        dump, _ = self.crema(cluster, "dump")
        self.run_all(node, 0, [("DEL", "k")])
        with socketserver.ThreadingTCPServer(("127.0.0.1", 0), LosesExecReplies) as relay:
            relay.target, relay.lost, relay.daemon_threads = node.port, 0, True
            threading.Thread(target=relay.serve_forever, daemon=True).start()
            load = subprocess.run([BINARY, "load", "-", "--address", f"127.0.0.1:{relay.server_address[1]}"], input=dump,
                                  capture_output=True, check=False, timeout=100 * SLOWNESS)
            relay.shutdown()
        self.assertEqual(load.returncode, 0, load.stderr)
        self.assertGreater(relay.lost, 10)
        self.assert_same([state(node.port, 0)], [{b"k": ("list", expected, -1)}])

    def test_a_lost_temporary_key_fails_the_collection(self):
        cluster = self.strong_cluster(buckets=[APP])
        node, dump = cluster["n1"], cluster.directory / "dump"
        self.fill_long_list(node)
        self.crema(cluster, "dump", "--output", dump)
        self.run_all(node, 0, [("SET", "k", "old")])
        load = self.start(cluster, "load", dump, "--rate", 10)
        wait_until(lambda: node.ask("KEYS", "crema:partial:*"), 30 * SLOWNESS, "the load has begun")
        self.assertEqual(node.ask("DEL", min(node.ask("KEYS", "crema:partial:*"))), 1)
        self.assertIn("has expired or was deleted", self.finish(load, 1))
        self.assertEqual(state(node.port, 0), {b"k": ("string", b"old", -1)})


class Dumps(CollectionCase):
    def pipe(self, port, dump):
        done = subprocess.run(["redis-cli", "-p", str(port), "--pipe"], input=dump, capture_output=True, check=False, timeout=100)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_all_types_come_back_from_both_formats(self):
        cluster = self.strong_cluster()
        node = cluster["n1"]
        expected = self.fill_types(node)
        dumps = {form: self.crema(cluster, "dump", "--format", form)[0] for form in ("json", "resp")}
        for dump in dumps.values():
            for db in (1, 2):
                self.run_all(node, db, [("FLUSHDB",), ("SET", "wide", "x", "EX", 1000), ("RPUSH", b"\xfelist", "x")])
            self.crema(cluster, "load", "-", given=dump * 2)
            self.assert_same(self.states(node.port), expected)
        self.pipe(node.port, dumps["resp"])
        self.assert_same(self.states(node.port), expected)

        redis = self.redis_server()[1]
        self.pipe(redis, dumps["resp"] * 2)
        for db in (1, 2):  # Redis has no command that restores the pending entry of a trimmed entry.
            self.run_all(node, db, [("XACK", "trimmed", "g", "1-0")])
        self.assert_same(self.states(redis), self.states(node.port))

    def test_small_collections_share_requests_and_commits(self):
        cluster = self.strong_cluster()
        node = cluster["n1"]
        for db in (1, 2):  # The last hashes do not fit into one reply.
            self.run_all(node, db, [("HSET", i, "field", "x" * (1 if i < 493 else 200_000)) for i in range(500)])
        expected = self.states(node.port)
        self.crema(cluster, "dump", "--output", "dump")
        self.crema(cluster, "backup", "backups")
        self.assertLess(int(re.search(rb"kv.snapshot:calls=(\d+)", node.ask("INFO", "commandstats"))[1]), 100)
        for words in ("load", "dump"), ("restore", "backups"):
            for db in (1, 2):
                self.run_all(node, db, [("FLUSHDB",)])
            commits = node.status()["counters"]["strong_rounds"]
            self.crema(cluster, *words)
            self.assertLess(node.status()["counters"]["strong_rounds"] - commits, 500)
            self.assert_same(self.states(node.port), expected)

    def test_a_user_who_lacks_a_right_loads_all_of_a_collection_or_nothing(self):
        cluster = self.strong_cluster()
        node = cluster["n1"]
        self.run_all(node, 2, [("HSET", "k", "field", "dumped")])
        dump = self.crema(cluster, "dump")[0]
        self.run_all(node, 2, [("HSET", "k", "field", "kept")])
        for right, code, value in ("-hset", 1, b"kept"), ("-eval", 0, b"dumped"):
            self.run_all(node, 2, [("ACL", "SETUSER", "default", "+@all", right)])
            self.crema(cluster, "load", "-", given=dump, code=code)
            self.assertEqual(node.ask("HGET", "k", "field", db=2), value)

    def test_a_bucket_that_is_not_strong_is_refused_before_anything_is_written(self):
        cluster = self.strong_cluster()
        file = cluster.directory / "dump"
        for text in (b'{"key": "a", "value": "1"}\n{"key": "b", "type": "set", "commands": [["sadd", "x"]]}\n',
                     b"".join(map(resp.encode, [("SET", "a", 1), ("DEL", "b"), ("SADD", "b", "x"), ("PERSIST", "b")]))):
            file.write_bytes(text)
            self.assertIn('key "b" is a set, which needs a strong bucket', self.crema(cluster, "load", file, code=1)[1])
            self.assertEqual(cluster["n1"].ask("KEYS", "*"), [])
        self.assertIn("needs a strong bucket", self.crema(cluster, "load", "-", given=text, code=1)[1])

    def test_bad_input_changes_no_key(self):
        cluster = self.strong_cluster(buckets=[APP])
        self.run_all(cluster["n1"], 0, [("MSET", "k", "old", "other", "old")])
        before = state(cluster["n1"].port, 0)

        def line(kind, *commands, **fields):
            return json.dumps({"key": "k", "type": kind, "commands": commands, **fields}).encode() + b"\n"

        def commands(*words):
            return b"".join(map(resp.encode, [("DEL", "k"), ("RPUSH", "k", "a"), *words]))
        first = line("list", ["rpush", "a"], part=1, more=True)
        for given, reason in (
                (line("list", ["del", "other"]), "does not build"), (line("list", ["rpush", "a"], ["sadd", "a"]), "does not build"),
                (line("stream", ["xgroup", "destroy", "g"]), "does not build"), (line("hash", ["hset", "f"]), "does not build"),
                (line("list", ["rpush", 1]), "neither text nor"), (line("list"), "not a list of commands"),
                (line("zset", ["zadd", "1", "a"], ["zadd", "x", "b"]), "not a valid float"),
                (line("stream", ["xadd", "2-0", "f", "v"], ["xadd", "1-0", "f", "v"]), "equal or smaller"),
                (first, "the last part of the collection is missing"), (line("list", ["rpush", "a"], part=2), "part 1 of"),
                (first + line("list", ["rpush", "a"], part=3), "part 2 of"), (commands(), "ends within a collection"),
                (commands(("RPUSH", "other", "a"), ("PERSIST", "k")), 'key "k" is not loaded'),
                (commands(("RENAME", "k", "other"), ("PERSIST", "k")), 'cannot load "RENAME"'),
                (commands(("EVAL", "redis.call('del', 'other')", 1, "k"), ("PERSIST", "k")), 'cannot load "EVAL"')):
            self.assertIn(reason, self.crema(cluster, "load", "-", given=given, code=1)[1])
            self.assertEqual(state(cluster["n1"].port, 0), before, given)
        for given in (first + line("list", part=2, cancelled=True), commands(("DEL", "k"), ("PERSIST", "k")),
                      first + line("list", ["rpush", "b"], part=2, expires_at=1), commands(("PEXPIREAT", "k", 1))):
            self.crema(cluster, "load", "-", given=given)
            self.assertEqual(state(cluster["n1"].port, 0), before, given)
