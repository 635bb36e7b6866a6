"""The deadlines of hash fields in backups, dumps, HTTP, payloads and imports."""

import json
import subprocess
import time

from harness import BINARY, SLOWNESS, newer_server, wait_until
from imports import PATIENCE, ImportCase, Importer, Redis, checked, strong
from test_http import ask

LATER = int(time.time() * 1000) + 10**9


def expire(key, at, *fields, condition=()):
    return ("HPEXPIREAT", key, at, *condition, "FIELDS", len(fields), *fields)


def fill(key, size, value="v"):
    return ("HSET", key, *(word for n in range(size) for word in (n, value)))


# The large hashes take two parts, in an export and in an import.
HASHES = [fill("plain", 2), fill("all", 2), expire("all", LATER, 0, 1), ("HSET", "some", b"\xff", 1, "", 2, "last", 3),
          expire("some", LATER + 1, b"\xff"), expire("some", 2**46 - 1, "last"), ("PEXPIREAT", "some", LATER + 2),
          fill("large", 1100, "x" * 200), *(expire("large", LATER - n, *range(n, 1100, 50)) for n in range(10)),
          ("HSET", "late", "", "x" * 2**20, "f", 1), expire("late", LATER, "f")]


def hashes(server, db=None):
    """-> {(key, field): (the size of its value, its deadline, the key's expiry)}"""
    found = {}
    with server.client(db=db) as client:
        for key in client.call("KEYS", "*"):
            flat, expiry = checked(client, [("HGETALL", key), ("PEXPIRETIME", key)])
            times = client.call("HPEXPIRETIME", key, "FIELDS", len(flat) // 2, *flat[::2])
            found.update({(key, field): (len(value), at, expiry) for field, value, at in zip(flat[::2], flat[1::2], times)})
    return found


class FieldCase(ImportCase):
    def node(self, commands=()):
        node = self.cluster(1, buckets=[strong(0), strong(1, transactions="slot")], partitions=8)["n1"]
        wait_until(lambda: node.ask("HSETEX", "h", "EX", 1000, "FIELDS", 1, "f", 1) == 1, PATIENCE, "the bucket takes deadlines")
        with node.client(timeout=PATIENCE) as client:
            checked(client, [("DEL", "h"), *commands])
        return node

    def tool(self, node, *words, code=0):
        done = subprocess.run([BINARY, *map(str, words), "--address", f"{node.host}:{node.port}"], capture_output=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def assert_hashes(self, server, wanted, db=None):
        self.assertEqual(sorted(hashes(server, db).items() ^ wanted.items())[:6], [])


class OwnFormats(FieldCase):
    def test_every_dump_and_an_incremental_backup_bring_the_deadlines_back(self):
        node, directory = self.node(HASHES), self.directory()
        self.tool(node, "backup", directory / "backups")
        self.assertEqual([node.ask("HPERSIST", "all", "FIELDS", 1, 0), node.ask(*expire("plain", LATER, 1))], [[1], [1]])
        self.tool(node, "backup", directory / "backups")
        wanted = hashes(node)
        node.ask("FLUSHDB")
        self.tool(node, "restore", directory / "backups")
        self.assert_hashes(node, wanted)
        for form, reader in (("json", "load"), ("resp", "load"), ("rdb", "import"), ("rdb-valkey", "import")):
            with self.subTest(form):
                self.tool(node, "dump", "--bucket", "db0", "--format", form, "--output", directory / form)
                node.ask("FLUSHDB")
                self.tool(node, reader, directory / form)
                self.assert_hashes(node, wanted)
        self.assertEqual((directory / "rdb").read_bytes()[:9], b"REDIS0012")
        self.run_import(node, directory / "rdb", "--bucket", "db1")
        self.assert_hashes(node, wanted, db=1)
        node.ask("HPERSIST", "all", "FIELDS", 1, 1)
        node.ask(*expire("late", LATER, ""))
        told = self.run_import(node, directory / "rdb", "--verify", "--db", 0, code=1)
        self.assertEqual(told.count("the expiry of a field differs"), 2, told)

    def test_a_hash_in_parts_is_loaded_although_whole_parts_have_expired(self):
        node, file = self.node([fill("gone", 1), fill("kept", 1)]), self.directory() / "dump"
        over = [["hset", "a", "x" * 2**20], ["hpexpireat", "5", "fields", "1", "a"]]
        lines = [{"key": key, "type": "hash", "part": n + 1, "more": n < 2, "commands": commands}
                 for key, last in (("gone", []), ("rest", [["hset", "b", "1"]])) for n, commands in enumerate((over, over, last))]
        lines += [{"key": "kept", "type": "hash", "commands": [["hset", "a", "1"], ["hpexpireat", at, "fields", count, "a"]]}
                  for at, count in (("-5", "1"), ("5", "2"), (str(2**46), "1"))]
        file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        self.assertEqual(self.tool(node, "load", file, code=1).stderr.count(b"does not build the type"), 3)
        # A hash of which nothing is left is left out like any expired key, so the live one stays.
        self.assert_hashes(node, {(b"rest", b"b"): (1, -1, -1), (b"kept", b"0"): (1, -1, -1), (b"gone", b"0"): (1, -1, -1)})

    def test_http_shows_the_deadline_of_each_field(self):
        node = self.node(HASHES)
        self.assertEqual(ask(node, "GET", "/buckets/db0/keys/some").json()["elements"][:2],
                         [{"field_base64": "/w==", "value": "1", "expires_at": LATER + 1}, {"field": "", "value": "2"}])
        cursor = ask(node, "GET", "/buckets/db0/keys/large").json()["next"]
        page = ask(node, "GET", f"/buckets/db0/keys/large?cursor={cursor}").json()["elements"]
        self.assertEqual([x.get("expires_at", -1) for x in page],
                         node.ask("HPEXPIRETIME", "large", "FIELDS", len(page), *(x["field"] for x in page)))


class Redis74(FieldCase):
    SERVER, FORMAT = "redis74", "rdb"

    def server(self, *options):
        binary = newer_server(self.SERVER) or self.skipTest(f"{self.SERVER} is not installed")
        return Redis(self, "--enable-debug-command", "yes", *options, binary=binary)

    def payload(self, node, key):
        return node.ask("DUMP", key)

    def test_payloads_and_files_go_both_ways(self):
        server, node = self.server("--appendonly", "yes", "--appendfsync", "always"), self.node()
        server.run(HASHES)
        wanted = hashes(server)
        for key, expiry in {key: max(x[2], 0) for (key, _), x in wanted.items()}.items():
            self.assertEqual(node.ask("RESTORE", key, expiry, server.ask("DUMP", key), "ABSTTL"), "OK")
            server.run([("RESTORE", key, expiry, self.payload(node, key), "ABSTTL", "REPLACE")])
        self.assert_hashes(node, wanted)
        self.assert_hashes(server, wanted)
        for source in ([server.directory / "appendonlydir"], [server.save()], [server.url, "--scan"]):
            self.run_import(node, *source, "--flush")
            self.assert_hashes(node, wanted)
        directory = self.directory()
        self.tool(node, "dump", "--format", self.FORMAT, "--output", directory / "file")
        (directory / "pipe").write_bytes(self.tool(node, "dump", "--format", self.FORMAT).stdout)
        for name in ("file", "pipe"):
            self.assert_hashes(self.server("--dir", directory, "--dbfilename", name), wanted)

    def test_a_payload_keeps_the_active_time_of_consumers(self):
        server, node = self.server(), self.node()
        server.run([("XADD", "s", "1-1", "f", "v"), ("XGROUP", "CREATE", "s", "g", 0), ("XGROUP", "CREATECONSUMER", "s", "g", "idle"),
                    ("XREADGROUP", "GROUP", "g", "busy", "STREAMS", "s", ">")])
        self.assertEqual(node.ask("RESTORE", "s", 0, server.ask("DUMP", "s")), "OK")
        server.run([("RESTORE", "back", 0, node.ask("KV.DUMP", "s", "VALKEY" if self.SERVER == "valkey" else "REDIS"))])
        self.assertEqual(server.ask("XINFO", "STREAM", "back", "FULL")[-1], server.ask("XINFO", "STREAM", "s", "FULL")[-1])

    def test_a_field_outlives_its_deadline_while_the_source_may_have_extended_it(self):
        source, node = self.server(), self.node()
        source.run([fill("h", 6, 1), expire("h", LATER, 0, 1), ("HEXPIRE", "h", 100, "FIELDS", 1, 2)])
        importer = Importer(self, node, source.url).wait_for("in sync")
        soon = int((time.time() + 3 * SLOWNESS) * 1000)
        source.run([expire("h", LATER - 1, 1, 2, condition=["GT"]), ("HINCRBYFLOAT", "h", 0, 0.5), ("HINCRBY", "h", 1, 10),
                    ("HEXPIRE", "h", 100, "LT", "FIELDS", 2, 1, 5), expire("h", soon, 3, 4), ("RENAME", "h", "new")])
        wait_until(lambda: node.ask("EXISTS", "new"), PATIENCE, "the writes arrive")
        self.assertEqual(node.ask("HPEXPIRETIME", "new", "FIELDS", 1, 0), [LATER])
        importer.kill()
        source.run([("HPERSIST", "new", "FIELDS", 1, 3)])
        wait_until(lambda: not source.ask("HEXISTS", "new", 4), PATIENCE, "the deadline passes")
        self.assertEqual(node.ask("HLEN", "new"), 6)
        self.assertNotIn("copied again", self.run_import(node, source.url, "--once"))
        self.assert_hashes(node, hashes(source))
        self.run_import(node, source.url, "--verify")

    def test_a_deadline_is_held_when_it_comes_near(self):
        source, node = self.server(), self.node()
        importer = Importer(self, node, source.url, "--hold", 2).wait_for("in sync")
        source.run([("DEBUG", "SET-ACTIVE-EXPIRE", 0), fill("h", 2), ("HPEXPIRE", "h", 2500, "FIELDS", 1, 0)])
        wait_until(lambda: node.ask("HPTTL", "h", "FIELDS", 1, 0)[0] > 10**15, PATIENCE, "the deadline is held")
        importer.interrupt()
        wait_until(lambda: node.ask("HKEYS", "h") == [b"1"], PATIENCE, "the field expires")


class Redis8(Redis74):
    SERVER = "redis8"


class Valkey(Redis74):
    SERVER, FORMAT = "valkey", "rdb-valkey"

    def payload(self, node, key):
        return node.ask("KV.DUMP", key, "VALKEY")
