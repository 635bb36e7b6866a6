"""`crema import` of the files that redis-server writes."""

import bz2
import gzip
import lzma
import shutil
import struct
import time

import resp
from harness import wait_until
from imports import LIBRARY, PATIENCE, ImportCase, Importer, Redis, content, every_type, strong


def log_of(*commands):
    return b"".join(map(resp.encode, commands))


class FileCase(ImportCase):
    def file(self, data):
        path = self.directory() / "appendonly.aof"
        path.write_bytes(data)
        return path


class RdbFiles(FileCase):
    def test_every_type_arrives_and_verify_finds_each_kind_of_difference(self):
        source, node = Redis(self), self.target()
        source.run(every_type("", 300) + [("FUNCTION", "LOAD", LIBRARY % ("lib", "lib")), ("XDEL", "stream", "2-1")])
        source.run([("SET", "over", 1, "PX", 1)])
        source.run(every_type("other "), db=1)
        dump = source.save()
        self.run_import(node, dump)
        self.assert_same(source, node)
        self.assertEqual(node.ask("FCALL", "lib_f", 0), 7)
        self.assertIn("are the same", self.run_import(node, dump, "--verify"))
        self.assertIn("are the same", self.run_import(node, source.url, "--verify"))
        self.assertRegex(self.run_import(node, dump, "--verify", "--db", 3), "(?s)db 1 .* is not compared.*no keys in db 3")

        changes = {"text": ("SET", "text", "x"), "number": ("EXPIRE", "number", 1000), "empty": ("DEL", "empty"),
                   "extra": ("SET", "extra", 1), "hll": ("PFADD", "hll", "c"), "large list": ("LSET", "large list", 299, "x"),
                   "small set": ("SADD", "small set", "x"), "large hash": ("HSET", "large hash", "f5", "x"),
                   "scores": ("ZADD", "scores", 0.2, "tenth"), "stream": ("XACK", "stream", "workers", "3-1"),
                   "small hash": ("SET", "small hash", 1), "no entries": ("XGROUP", "DESTROY", "no entries", "g")}
        for command in [*changes.values(), ("FUNCTION", "DELETE", "lib")]:
            self.assertNotIsInstance(node.ask(*command), resp.Error)
        for where in (dump, source.url):
            output = self.run_import(node, where, "--verify", code=1)
            for text in [f'db 0, key "{key}"' for key in changes] + ["function library lib", "13 differences"]:
                self.assertIn(text, output)

    def test_keys_that_are_sorted_in_several_runs_all_arrive(self):
        source, node = Redis(self), self.target()
        fill = "for i = 1, 5000 do redis.call('SET', 'key' .. i, string.rep(string.format('%05d', i), 700)) end"
        for db in (0, 1):  # 35 MB in all, where a run has 15 MiB.
            source.run([("EVAL", fill, 0), *every_type("", 300)], db=db)
        dump = source.save()
        self.assertIn("--spool-dir", self.run_import(node, dump, "--spool-dir", dump, code=1))
        self.run_import(node, dump)
        self.assert_same(source, node)

    def test_what_cannot_be_represented_is_reported_before_anything_is_written(self):
        source = Redis(self)
        node = self.cluster(1, partitions=8, buckets=[strong(0, transactions="slot"), {"name": "plain", "db": 1, "n": 1}])["n1"]
        source.run(every_type("", 300) + [("SET", "", "no name"), ("SETRANGE", "huge", 16 << 20, "x")])
        source.run([("SET", "text", "fits", "EX", 100000), ("RPUSH", "queue", 1)], db=1)
        source.run([("SET", "lost", 1)], db=5)
        dump = source.save()
        output = self.run_import(node, dump, code=1)
        for text in ('key "": an empty name', 'key "huge": a string of more than 16 MiB', 'list "queue"', "no bucket 5", "4 items"):
            self.assertIn(text, output)
        data = dump.read_bytes()
        self.assertIn("nothing was written", self.run_import(node, self.file(data[:-1] + bytes([data[-1] ^ 1])), "--db", 0, code=1))
        self.assertIn("need a strong bucket", self.run_import(node, self.file(log_of(("INCR", "n"))), "--db", "0:plain", code=1))
        self.assertIn("need a strong bucket", self.run_import(node, source.url, "--db", 1, code=1))
        self.assertEqual(content(node, (0, 1)), {})

        self.assertIn("left out because crema cannot take them: 4 items", self.run_import(node, dump, "--skip-unsupported"))
        source.run([("DEL", "", "huge"), ("SELECT", 1), ("DEL", "queue")])
        self.assert_same(source, node)

    def test_a_target_with_keys_needs_a_decision(self):
        source, node = Redis(self), self.target()
        source.run([("RPUSH", "both", "new")], db=3)
        dump = source.save()
        node.ask("MSET", "both", "old", "own", "kept", db=1)
        self.assertIn("is not empty", self.run_import(node, dump, "--db", "3:db1", code=1))
        self.assertEqual(node.ask("GET", "both", db=1), b"old")
        self.run_import(node, dump, "--db", "3:1", "--merge")
        self.assertEqual(content(node, (0, 1)), {(1, b"both"): ([b"new"], -1), (1, b"own"): (b"kept", -1)})
        self.run_import(node, dump, "--bucket", "db1", "--flush")
        self.assertEqual(content(node, (0, 1)), {(1, b"both"): ([b"new"], -1)})


class AppendOnlyFiles(FileCase):
    def test_a_directory_with_each_kind_of_base(self):
        node = self.target((0, 1, 2))
        for preamble in ("yes", "no"):
            source = Redis(self, "--appendonly", "yes", "--appendfsync", "always", "--aof-use-rdb-preamble", preamble,
                           "--aof-timestamp-enabled", "yes")
            source.run(every_type("base ", 20) + [("FUNCTION", "LOAD", LIBRARY % ("old", "old")), ("BGREWRITEAOF",)])
            wait_until(lambda: source.info("aof_rewrite_in_progress") == "0", PATIENCE, "the rewrite ends")
            source.run(every_type("log ") + [
                ("MOVE", "base large zset", 1), ("COPY", "base packed", "copy", "DB", 1), ("SPOP", "base large set", 7),
                ("RESTORE", "restored", 100000000, source.ask("DUMP", "base stream")), ("INCRBYFLOAT", "base number", 0.5),
                ("EVAL", "redis.call('incr', 'n') redis.call('rename', 'n', 'm')", 0), ("SELECT", 2), ("SET", "flushed", 1), ("FLUSHDB",),
                ("SET", "swapped", 1), ("SWAPDB", 0, 2), ("INCR", "m"), ("FUNCTION", "DELETE", "old"),
                ("FUNCTION", "LOAD", LIBRARY % ("new", "new"))])
            self.run_import(node, source.directory / "appendonlydir", "--flush")
            self.assert_same(source, node, (0, 1, 2))
            self.assertEqual([library[1] for library in node.ask("FUNCTION", "LIST")], [b"new"])

    def test_expiry_follows_the_log_and_an_incomplete_tail_is_left_out(self):
        node = self.target()
        future = int(time.time() * 1000) + 10**8
        log = log_of(("RPUSH", "extended", "a"), ("PEXPIREAT", "extended", 1000), ("RPUSH", "extended", "b"),
                     ("PEXPIREAT", "extended", future), ("SET", "saved", "a", "PXAT", 1000), ("RENAME", "saved", "renamed"),
                     ("PERSIST", "renamed"), ("SET", "over", 1, "PXAT", 1000), ("INCR", "over"))
        wanted = {(0, b"extended"): ([b"a", b"b"], future), (0, b"renamed"): (b"a", -1)}
        for tail in (log_of(("SET", "cut", "value"))[:-3], log_of(("MULTI",), ("SET", "open", 1), ("SWAPDB", 0, 1))):
            self.assertIn(f"the last {len(tail)} bytes", self.run_import(node, self.file(log + tail), "--flush"))
            self.assertEqual(content(node, (0, 1)), wanted)
        for tail, text in ((b"garbage\r\n", f"offset {len(log)}"), (log_of(("JSON.SET", "k", "$", 1)), "a command that crema lacks"),
                           (log_of(("EVAL", "return 1", 0)), "lua-replicate-commands")):
            self.assertIn(text, self.run_import(node, self.file(log + tail), "--flush", code=1))
        self.assertEqual(content(node, (0, 1)), wanted)

    def test_commands_of_newer_and_older_servers_are_translated(self):
        node = self.target()
        self.run_import(node, self.file(log_of(
            ("HSETEX", "hash", "KEEPTTL", "FIELDS", 2, "a", 1, "b", 2), ("HGETDEL", "hash", "FIELDS", 1, "a"),
            ("MSETEX", 2, "one", 1, "two", 2, "NX", "PXAT", 10**13), ("SET", "one", "new", "IFEQ", 1), ("DELEX", "two", "IFEQ", 2),
            ("XADD", "stream", "1-1", "a", 1), ("XADD", "stream", "2-1", "a", 1), ("XDELEX", "stream", "KEEPREF", "IDS", 1, "2-1"),
            ("XADD", "stream", "KEEPREF", "MAXLEN", "=", 1, "LIMIT", 100, "3-1", "a", 1), ("SETEX", "old", 100000, "x"),
            ("XADD", "unused", "MAXLEN", 0, "0-0", "x", "y"), ("XSETID", "unused", "0-0"))))
        self.assertEqual(node.ask("XADD", "unused", "0-1", "a", 1), b"0-1")
        self.assertGreater(node.ask("TTL", "old"), 90000)
        self.assertEqual(node.ask("DEL", "old", "unused"), 2)
        self.assertEqual(content(node), {(0, b"hash"): ({b"b": b"2"}, -1), (0, b"one"): (b"new", -1),
                                         (0, b"stream"): (([[b"3-1", [b"a", b"1"]]], b"3-1", {}), -1)})

    def test_an_interrupted_import_continues_and_applies_nothing_twice(self):
        node = self.target()
        count = 3000
        log = self.file(log_of(*(command for n in range(count) for command in (("SELECT", n % 2), ("RPUSH", "list", n)))))
        for end in (lambda x: x.interrupt(1), Importer.kill):
            before = node.ask("LLEN", "list")
            importer = Importer(self, node, log, "--rate", 50)
            wait_until(lambda: node.ask("LLEN", "list") > before, PATIENCE, "the import has begun")
            end(importer)
        self.assertIn("holds an unfinished import", self.run_import(node, self.file(log_of(("SET", "a", 1))), code=1))
        self.assertIn("continuing", self.run_import(node, log))
        self.assertEqual(content(node, (0, 1)), {(db, b"list"): ([b"%d" % n for n in range(db, count, 2)], -1) for db in (0, 1)})

    def test_a_batch_whose_replies_are_too_large_is_split(self):
        node = self.target()
        rotations = [("RPOPLPUSH", "list", "list"), ("INCR", "count")] * 8
        self.run_import(node, self.file(log_of(("RPUSH", "list", "x" * (8 << 20)), *rotations)))
        self.assertEqual((node.ask("GET", "count"), node.ask("LLEN", "list"), node.ask("DBSIZE")), (b"8", 1, 2))

    def test_a_write_that_fails_stops_the_import(self):
        node = self.target()
        log = self.file(log_of(("SET", "text", "a"), ("INCR", "text"), ("SET", "later", 1, "PXAT", 10**13)))
        for _ in range(2):
            self.assertIn('"INCR text" has failed', self.run_import(node, log, code=1))
        self.run_import(node, "--finish")
        self.assertEqual(content(node), {(0, b"text"): (b"a", -1), (0, b"later"): (b"1", 10**13)})

    def test_a_command_runs_only_where_its_result_is_defined(self):
        source, node = Redis(self, "--appendonly", "yes", "--appendfsync", "always"), self.target()
        nearest = ("GEOSEARCHSTORE", "near", "places", "FROMLONLAT", 13, 52, "BYRADIUS", 500, "km", "COUNT")
        by_weight = ("SORT", "set", "BY", "w*", "ALPHA", "STORE", "sorted")
        source.run([("GEOADD", "places", 13.1, 52, "a", 13.2, 52, "b", 13.2, 52, "c"), (*nearest, 1), ("SADD", "set", 1, 2, 3),
                    ("GEORADIUSBYMEMBER", "places", "c", 500, "km", "COUNT", 2, "STOREDIST", "twins"),
                    ("MSET", "w1", "c", "w2", "b", "w3", "a"), by_weight, ("ZADD", "names", 0, "a", 0, "b", 0, "c"),
                    ("ZRANGESTORE", "some", "names", "[b", "+", "BYLEX"), ("ZREMRANGEBYLEX", "names", "-", "[a")])
        self.run_import(node, source.directory)
        self.assert_same(source, node)
        source.run([(*nearest, 2), ("SET", "w1", "a"), by_weight, ("ZADD", "names", 1, "z"), ("ZREMRANGEBYLEX", "names", "[b", "+")])
        self.assertIn("at the same distance", self.run_import(node, source.directory, "--flush", code=1))
        output = self.run_import(node, source.directory, "--skip-unsupported")
        for text in ("equal weight", "different scores"):
            self.assertIn(text, output)


def rdb_of(records):
    return b"REDIS0012\xfe\x00" + records + b"\xff" + bytes(8)


def short(*texts):
    return b"".join(bytes([len(text)]) + text for text in texts)


class ExpiredFields(FileCase):
    def test_fields_stay_only_if_they_live_at_the_end_of_the_log(self):
        node, past, future = self.target(), 1000, 10**13
        dump = rdb_of(b"\x18" + short(b"h") + struct.pack("<q", past) + b"\x03\x00" + short(b"a", b"1") + b"\x01" + short(b"b", b"1")
                      + b"\x01" + short(b"c", b"1") + b"\x18" + short(b"gone") + struct.pack("<q", past) + b"\x01\x01" + short(b"a", b"1"))
        self.run_import(node, self.file(dump))
        self.assertEqual(content(node), {(0, b"h"): ({b"a": b"1"}, -1)})
        self.run_import(node, self.file(dump), "--verify")
        log = log_of(("HPEXPIREAT", "h", future, "FIELDS", 1, "b"), ("HSETEX", "h", "FIELDS", 2, "d", 1, "e", 1, "PXAT", past),
                     ("HSET", "h", "e", 2), ("HPEXPIREAT", "h", past, "NX", "FIELDS", 3, "a", "b", "absent"),
                     ("HINCRBY", "h", "absent", 1), ("HINCRBY", "h", "a", 1), ("RENAME", "h", "new"), ("COPY", "new", "copy", "DB", 1),
                     ("HPERSIST", "new", "FIELDS", 1, "c"))
        self.run_import(node, self.file(dump + log), "--flush")
        living = {b"b": b"1", b"e": b"2", b"absent": b"1"}
        self.assertEqual(content(node, (0, 1)), {(0, b"new"): ({**living, b"c": b"1"}, -1), (1, b"copy"): (living, -1)})
        self.assertEqual(node.ask("HPEXPIRETIME", "copy", "FIELDS", 2, "b", "e", db=1), [future, -1])


class PathsAndShards(FileCase):
    def test_directories_archives_and_compressed_files(self):
        source, node, spool = Redis(self, "--appendonly", "yes", "--appendfsync", "always"), self.target(), self.directory()
        source.run(every_type(""))
        dump = source.save().read_bytes()
        for pack in (gzip.compress, bz2.compress, lzma.compress):
            self.run_import(node, self.file(pack(dump)), "--flush")
            self.assert_same(source, node)
        source.run([("SET", "only in the log", 1)])
        archive = shutil.make_archive(str(self.directory() / "backup"), "gztar", source.directory.parent, source.directory.name)
        for path in (source.directory, archive):
            self.assertIn("dump.rdb is not read", self.run_import(node, path, "--flush", "--spool-dir", spool))
            self.assert_same(source, node)
        self.assertEqual(list(spool.iterdir()), [])
        self.assertIn("gzip -dc < FILE | crema import -", self.run_import(node, archive, code=1, environment={"PATH": str(spool)}))
        self.assertIn("cannot unpack", self.run_import(node, self.file(gzip.compress(dump)[:-20]), code=1))

    def test_no_shard_changes_the_keys_of_another(self):
        node = self.target()
        first = self.file(rdb_of(b"\x00" + short(b"{a}1", b"v")))
        flushing = self.file(log_of(("SET", "{b}1", 1), ("FLUSHALL",), ("SET", "{a}2", "v")))
        self.run_import(node, first, flushing)
        self.assertEqual(sorted(node.ask("KEYS", "*")), [b"{a}1", b"{a}2"])
        for commands, text in (([("DEL", "{a}1")], 'both have db 0, key "{a}1"'), ([("SWAPDB", 0, 1)], "SWAPDB"),
                               ([("SET", "{a}2", 1), ("FLUSHDB",)], "FLUSHDB")):
            self.assertIn(text, self.run_import(node, first, self.file(log_of(*commands)), "--flush", code=1))
        self.assertEqual(node.ask("DBSIZE"), 2)

    def test_only_a_file_that_lacks_its_end_is_called_truncated(self):
        node, key = self.target(), b"\x00" + short(b"k", b"v")
        self.assertNotIn("incomplete", self.run_import(node, self.file(rdb_of(b"\x6b\x41\x2c" + key) + bytes(100))))
        self.assertEqual(node.ask("GET", "k"), b"v")
        for data, text in ((rdb_of(b"\x6c\x41\x2c" + key), "the code 108"), (rdb_of(b"\x00\x01k\x3f"), "has its proper end"),
                           (rdb_of(key) * 2, "a second RDB"), (rdb_of(key)[:-10], "truncated")):
            self.assertIn(text, self.run_import(node, self.file(data), "--flush", code=1))
