"""Backup, restore, dump, load and import of crdt collections that take many requests."""

import json
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import amount, shortened
from imports import checked, content
from test_convergent import BYTES_MAX, ConvergentCase, crdt

DEADLINE = 4_000_000_000_000
FAT = [("HSET", "fat", n, "x" * 100_000) for n in range(15)]


class LargeKeys(ConvergentCase):
    TIMEOUT = 300

    @shortened
    def test_a_leaderboard_is_saved_while_clients_write(self):
        size, directory, done = amount(250_000, 18_000), self.directory(), threading.Event()
        node = self.node([("ZADD", "board", *(x for n in range(first, first + 2000) for x in (n / 3, f"p{n}")))
                          for first in range(0, size, 2000)] + [("PEXPIREAT", "board", DEADLINE)])
        others = ("ZRANGE", "board", 1, -1, "WITHSCORES")
        wanted = node.ask(*others)

        def keep_writing():
            with node.client() as client:
                while not done.wait(0.005):
                    checked(client, [("ZINCRBY", "board", -1, "p0")])

        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(keep_writing)
            try:
                self.tool(node, "backup", directory / "backups")
                for form in ("json", "rdb"):
                    self.tool(node, "dump", "--bucket", "db0", "--format", form, "--output", directory / form)
            finally:
                done.set()
            writer.result()
        for db, words in ((1, ("import", directory / "rdb", "--bucket", "db1")), (1, ("load", directory / "json", "--bucket", "db1")),
                          (0, ("restore", directory / "backups", "--overwrite"))):
            self.tool(node, *words)
            self.assertTrue(node.ask(*others, db=db) == wanted, words)
            self.assertEqual(node.ask("PEXPIRETIME", "board", db=db), DEADLINE)
            for changed in (0, 1):  # The next tool has to remove this member.
                node.ask("ZADD", "board", 1, "extra", db=changed)

    def test_the_next_backup_saves_a_key_only_if_it_has_changed(self):
        node = self.node([*FAT, ("SADD", "ids", *range(900)), ("SADD", "few", 1), ("SET", "text", "x" * 100_000)])
        backups = self.directory()
        self.tool(node, "backup", backups)
        self.assertIn(" 0 are new or changed", self.tool(node, "backup", backups))
        self.assertEqual([node.ask("HDEL", "fat", 3), node.ask("SREM", "ids", 3)], [1, 1])
        self.assertIn(" 2 are new or changed", self.tool(node, "backup", backups))
        self.tool(node, "restore", backups, "--bucket", "db0", "--into", 7)
        self.assert_holds(node, 7, content(node))

    def test_small_keys_use_several_connections_and_keep_their_order(self):
        node, dump, keys = self.node(), self.directory() / "dump", [f"k{n}" for n in range(200)]
        forms = [{"type": "set", "commands": [["sadd", "old"]]}, {"value": "old"}, {"type": "hash", "commands": [["hset", "a", "1"]]}]
        dump.write_text("".join(json.dumps({"key": key, **form}) + "\n" for key in keys for form in forms))

        def connections():
            return int(node.ask("INFO", "stats").split(b"total_connections_received:")[1].split()[0])

        for db in (0, 1):
            before = connections()
            self.tool(node, "load", dump, "--bucket", f"db{db}")
            self.assertGreater(connections(), before + 10)
            with node.client(db=db) as client:
                self.assertEqual(client.pipeline([("HGETALL", key) for key in keys]), [[b"a", b"1"]] * len(keys))

    def test_only_an_administrator_exceeds_the_limit(self):
        node, directory = self.node(FAT), self.directory()
        self.tool(node, "dump", "--output", directory / "within")
        with node.client() as client:
            checked(client, [("CLIENT", "NO-LIMIT", "ON"), *(("HSET", "fat", n, "x" * (BYTES_MAX // 32)) for n in range(33)), ("RESET",)])
            self.assert_error(client.call("HSET", "fat", "more", 1), "TOOBIG")
        self.tool(node, "dump", "--output", directory / "beyond")
        self.tool(node, "load", directory / "beyond", "--bucket", "db1")
        self.assert_holds(node, 1, content(node))
        self.assertEqual(node.ask("ACL", "SETUSER", "default", "-client|no-limit"), "OK")
        self.tool(node, "load", directory / "within")
        self.assertIn("CLIENT NO-LIMIT", self.tool(node, "load", directory / "beyond", code=1))
        self.assertEqual(node.ask("HLEN", "fat"), len(FAT))

    def test_a_key_that_fails_halfway_is_reported_and_expires(self):
        node, dump = self.node(), self.directory() / "dump"
        commands = [["hset", "fits", "x" * 2**20], ["hset", "too long", "x" * (2**24 + 1)]]
        dump.write_text(json.dumps({"key": "k", "type": "hash", "expires_at": DEADLINE, "commands": commands}) + "\n")
        self.assertIn("the key may be incomplete", self.tool(node, "load", dump, code=1))
        self.assertEqual(node.ask("PEXPIRETIME", "k"), DEADLINE)

    def test_older_members_get_the_key_in_one_write(self):
        source, dump = self.node(FAT), self.directory() / "dump"
        self.tool(source, "dump", "--output", dump)
        older = self.cluster(2, buckets=[crdt(0)], partitions=8, peers={"message_version": 30})["n1"]
        self.assert_error(older.ask("CLIENT", "NO-LIMIT", "ON"), "ERR")
        self.tool(older, "load", dump)
        self.assert_holds(older, 0, content(source))
