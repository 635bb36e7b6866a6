"""Redis' serialized forms in both directions: DUMP, RESTORE and `crema dump --format rdb`. Also what `crema load` recognises."""

import gzip
import subprocess
import time
import unittest

import ports
import resp
from harness import BINARY, SLOWNESS, child_setup, wait_until
from test_backup_collections import LIBRARY, CollectionCase, collections, state
from test_dump import BUCKETS, ODD_KEYS
from test_gray_failures import APP

NUMBERS = [0, -1, 127, 128, -4096, 4096, -32769, 2**23, 2**31, -2**63, 2**63, "007", "-0"]
VALUES = [
    *(("SET", f"number:{x}", x) for x in NUMBERS), ("SET", "empty", ""), ("SET", "compressed", "ab" * 5000), ("PFADD", "visitors", "a"),
    ("RPUSH", "numbers", *NUMBERS, *("x" * size for size in (63, 64, 126, 4095, 4096, 16378, 70000))), ("SADD", "intset", 5, -7, 2**40),
    ("HSET", "ordered", "z", 1, "a", 2, "m", 3), ("ZADD", "scores", "inf", "a", "1e-300", "b", 3, "c"),
    *collections(b"small:", [b"", *ODD_KEYS[:-1]]), *collections(b"large:", [b"%d\xff" % i for i in range(700)]),
    *(("XADD", "fields", f"{2**63 + i}-{9 - i}", *["f", "x" * size] * (i % 2 + 1)) for i, size in enumerate((1, 126, 4095, 16378, 70000))),
    ("XGROUP", "CREATE", "nothing", "g", "$", "MKSTREAM"), *(("XADD", "trimmed", f"{i}-0", "f", "v") for i in (1, 2)),
    ("XGROUP", "CREATE", "trimmed", "g", 0), ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "trimmed", ">"),
    ("XTRIM", "trimmed", "MAXLEN", 1)]


class DumpAndRestore(CollectionCase):
    def copy(self, source, target):
        keys = source.call("KEYS", "*")
        payloads = source.pipeline([("DUMP", key) for key in keys])
        self.assertEqual(set(target.pipeline([("RESTORE", key, 0, x, "REPLACE") for key, x in zip(keys, payloads)])), {"OK"})

    def test_every_type_goes_from_redis_to_crema_and_back(self):
        node, (_, port) = self.strong_cluster(buckets=[APP])["n1"], self.redis_server()
        with resp.Client(port) as redis, node.client(timeout=30 * SLOWNESS) as crema:
            self.assertEqual([x for x in redis.pipeline(VALUES) if isinstance(x, resp.Error)], [])
            expected = state(port, 0)
            crema.call("RPUSH", "small:hash", *range(2000))
            self.copy(redis, crema)
            self.assertEqual(state(node.port, 0), expected)
            self.assertEqual(crema.call("HKEYS", "ordered"), [b"z", b"a", b"m"])
            self.assertEqual(crema.call("DUMP", "number:128"), redis.call("DUMP", "number:128"))
            self.assertEqual(redis.pipeline([("FLUSHALL",), ("CONFIG", "SET", "sanitize-dump-payload", "yes")]), ["OK", "OK"])
            self.copy(crema, redis)
            self.assertEqual(state(port, 0), expected)
            self.assertEqual(redis.call("XREVRANGE", "fields", "+", "-"), crema.call("XREVRANGE", "fields", "+", "-"))

    def test_strings_work_in_every_mode_with_the_replies_of_redis(self):
        node, (_, port) = self.strong_cluster(buckets=BUCKETS)["n1"], self.redis_server()
        with resp.Client(port) as redis:
            _, one, _, two, _, members, _ = redis.pipeline([
                ("SET", "k", "one"), ("DUMP", "k"), ("SET", "k", "two"), ("DUMP", "k"), ("SADD", "s", "a"), ("DUMP", "s"), ("FLUSHALL",)])
            later = int(time.time() * 1000) + 3_600_000
            commands = [
                ("DUMP", "k"), ("RESTORE", "k", 0, one), ("GET", "k"), ("RESTORE", "k", 0, two), ("RESTORE", "k", 0, "x"), ("DUMP", "k"),
                ("RESTORE", "k", later, two, "REPLACE", "ABSTTL", "IDLETIME", 5), ("GET", "k"), ("PEXPIRETIME", "k"),
                ("RESTORE", "k", 0, one[:-1] + b"?", "REPLACE"), ("GET", "k"),
                ("RESTORE", "k", 1, one, "ABSTTL", "REPLACE"), ("EXISTS", "k"),
                *(("RESTORE", "k", 0, one, *words.split()) for words in ("x", "FREQ", "FREQ 256", "IDLETIME -1", "FREQ 1 IDLETIME 1")),
                ("RESTORE", "k", -1, one), ("RESTORE", "k", "x", one), ("RESTORE", "k", 0, ""), ("RESTORE", "k", 900_000, one, "FREQ", 5)]
            expected = redis.pipeline(commands)
        for bucket in BUCKETS:
            with self.subTest(bucket=bucket["name"]), node.client(db=bucket["db"]) as client:
                self.assertEqual(client.pipeline(commands), expected)
                self.assertTrue(0 < client.call("PTTL", "k") <= 901_000)
                if bucket.get("mode") != "strong":
                    self.assert_error(client.call("RESTORE", "s", 0, members), "ERR", "RESTORE of a set needs a strong bucket")
                    self.assert_error(client.call("MIGRATE", "127.0.0.1", port, "k", 0, 1000), "ERR", "crema import")
        with node.client(db=3) as client:
            self.assertEqual(client.pipeline([("MULTI",), ("RESTORE", "s", 0, members), ("DUMP", "k"), ("EXEC",)])[-1], ["OK", one])
            script = "redis.call('restore', KEYS[2], 0, redis.call('dump', KEYS[1])) return redis.call('smembers', KEYS[2])"
            self.assertEqual(client.call("EVAL", script, 2, "s", "copy"), [b"a"])

    def test_the_largest_string_is_restored_and_a_longer_one_refused(self):
        node = self.cluster(1, buckets=[BUCKETS[0], {**APP, "db": 3}], timeouts={"read_ms": 60_000, "write_ms": 60_000})["n1"]
        largest, (_, port) = b"x" * (16 << 20), self.redis_server()
        with resp.Client(port, timeout=30 * SLOWNESS) as redis:
            _, too_long = redis.pipeline([("SET", "k", largest + b"x"), ("DUMP", "k")])
        for db in (0, 3):
            with self.subTest(db=db), node.client(db=db, timeout=60 * SLOWNESS) as client:
                self.assertEqual(client.call("SET", "k", largest), "OK")
                self.assertEqual(client.call("RESTORE", "copy", 0, client.call("DUMP", "k")), "OK")
                self.assertEqual(client.call("STRLEN", "copy"), len(largest))
                self.assert_error(client.call("RESTORE", "long", 0, too_long), "TOOBIG", "16777216 bytes")


class RdbFile(CollectionCase):
    def redis_from(self, file):
        port = ports.free_ports(1)[0]
        server = subprocess.Popen(["redis-server", "--port", str(port), "--save", "", "--databases", "21", "--sanitize-dump-payload", "yes",
                                   "--dbfilename", file.name], cwd=file.parent, stdout=subprocess.DEVNULL, preexec_fn=child_setup())
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)

        def has_loaded():
            self.assertIsNone(server.poll(), "redis-server has refused the file")
            with resp.Client(port) as client:
                return client.call("PING") == "PONG"
        wait_until(has_loaded, 30 * SLOWNESS, "redis-server has loaded the file")
        return port

    def test_redis_starts_from_the_dump(self):
        buckets = [*BUCKETS, {"name": "far", "db": 20}]
        cluster = self.strong_cluster(buckets=buckets)
        node, file = cluster["n1"], cluster.directory / "dump.rdb"
        later = int(time.time() * 1000) + 3_600_000
        for bucket in buckets:
            self.run_all(node, bucket["db"], [("SET", key, bucket["name"], "PXAT", later) for key in ODD_KEYS])
        self.run_all(node, 1, [("KV.PUT", "cart", "milk"), ("KV.PUT", "cart", "tea")])
        self.run_all(node, 2, [*VALUES, *collections(b"expiring:", ODD_KEYS, later)])
        self.run_all(node, 3, [("RPUSH", "wide", *(bytes([i]) * 900_000 for i in range(8))), ("FUNCTION", "LOAD", LIBRARY % "hello")])
        _, told = self.crema(cluster, "dump", "--format", "rdb", "--output", file, "--quiet")
        self.assertIn('bucket carts has siblings in 1 key, such as "cart"', told)
        self.assertIn("--databases 21", told)
        self.assertIn('the stream "fields" has a field or value of 16378', told)
        port = self.redis_from(file)
        for bucket in buckets:
            self.assert_same([state(port, bucket["db"])], [state(node.port, bucket["db"])])
        with resp.Client(port) as redis:
            self.assertEqual(redis.call("FCALL", "greet", 0), b"hello")
        self.crema(cluster, "dump", "--format", "rdb", "--output", file, "--append", code=2)

    def test_no_key_is_written_twice_when_the_node_fails(self):
        cluster = self.cluster(partitions=8)
        self.fill(cluster["n1"], 6000)
        file = cluster.directory / "dump.rdb"
        words = self.words(cluster, "dump", "--format", "rdb", "--output", file, "--rate", 2000)
        with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as dump:
            wait_until(lambda: file.stat().st_size > 0, 30 * SLOWNESS, "the dump has begun", every=0.001)
            cluster["n1"].kill()
            self.assertIn("dumped 6000 keys", dump.stderr.read())
        with resp.Client(self.redis_from(file)) as redis:
            self.assertEqual(redis.call("DBSIZE"), 6000)


class Recognition(CollectionCase):
    def test_other_formats_are_named_with_their_command(self):
        directory, line = self.directory(), '{"key": "a", "value": "1"}\n'
        unused = f"127.0.0.1:{ports.free_ports(1)[0]}"  # The format is named before a node is needed.
        for content, name, command in (
                (gzip.compress(line.encode()), "gzip", "zcat given"), (gzip.compress(b"REDIS0012"), "RDB", "| crema import -"),
                (b"\x28\xb5\x2f\xfd\x00", "zstd", "zstdcat given"),
                (b"REDIS0012\xff", "RDB", "crema import given"), (b"VALKEY080\xff", "RDB", "crema import given"),
                (b"file appendonly.aof.1.base.rdb seq 1 type b\n", "manifest", "crema import"),
                (b"#TS:1\r\n", "append-only", "crema import"),
                (line.encode("utf-16"), "UTF-16", "iconv -f UTF-16 "), (line.encode("utf-16-be"), "UTF-16", "iconv -f UTF-16BE"),
                (b"\xef\xbb\xbfkey,value\r\na,1\r\n", "CSV", "--icsv"), (b"Export\nkey;value\na;1,5\n", "CSV", "--ifs ';'"),
                (b"key\tvalue\n", "tabs", "--itsv"), (b' [\n{"key": "a"}]', "JSON array", "jq -c '.[]' given"),
                (b'{\n  "key": "a"\n}\n', "indented JSON", "jq -c . given")):
            (directory / "given").write_bytes(content)
            done = subprocess.run([BINARY, "load", "given", "--address", f"redis://:hidden@{unused}/2"], cwd=directory, capture_output=True,
                                  text=True, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(name, done.stderr)
            self.assertIn(command, done.stderr)
            self.assertIn(f" --address redis://{unused}/2", done.stderr)

    def test_commands_are_loaded_with_their_whole_meaning_or_not_at_all(self):
        cluster = self.strong_cluster(buckets=[APP])
        node, file = cluster["n1"], cluster.directory / "appendonly.aof"
        for last in (("DEL", "a"), ("PEXPIREAT", "a", 1), ("INCR", "a"), ("SET", "a", 2, "KEEPTTL"), ("HSET", "h", "f", "v")):
            file.write_bytes(b"".join(map(resp.encode, [("SET", "a", 1), last])))
            for words, given in (((file,), None), (("-",), file.read_bytes())):
                self.assertRegex(self.crema(cluster, "load", *words, given=given, code=1)[1], "append-only file.*Use: crema import")
        self.assertIn("--pipe", self.crema(cluster, "load", "-", given=b"SET a 1\nDEL a\n", code=1)[1])
        self.assertIn('no bucket "9"', self.crema(cluster, "load", "-", given=b"SET a 1\nSELECT 9\nSET b 1\n", code=1)[1])
        self.assertIn("crema restore", self.crema(cluster, "load", cluster.directory, code=1)[1])
        self.assertEqual(node.ask("DBSIZE"), 0)

        commands = [("SELECT", 0), ("SET", "a", 1), ("SET", "a", 2, "PXAT", 1), ("SET", "b", 1)]
        self.crema(cluster, "load", "-", given=b"\xef\xbb\xbf" + b"".join(map(resp.encode, commands)))
        file.write_bytes(b'\xef\xbb\xbf{"key": "c", "value": "1"}\r\n\xef\xbb\xbfSET d 1\r\n')
        self.crema(cluster, "load", file)
        self.crema(cluster, "load", "-", "--skip", 1, given=b"[a title]\nSET e 1\n")
        self.assertEqual(sorted(node.ask("KEYS", "*")), [b"b", b"c", b"d", b"e"])


if __name__ == "__main__":
    unittest.main()
