"""What clients read about commands, and how arguments are refused, is the same here and from redis-server."""

import pathlib
import re
import shutil
import subprocess
import unittest

import resp
from harness import ClusterCase, newer_server

APP = [{"name": "default", "db": 0, "mode": "strong", "transactions": "bucket", "n": 1},
       {"name": "eventual", "db": 1, "n": 1}]

# Refused for the same reason in every mode of buckets.
EVERYWHERE = [
    *[("SET", "k", "v", "EX", number) for number in ("010", "+1", "-0", " 1", "1 ", "1.0", "", "0x1", "0", "-1")],
    ("SETEX", "k", "010", "v"), ("PSETEX", "k", "+5", "v"), ("SET", "k", "v", "PXAT", "01"),
    ("AUTH", "default", "x"), ("AUTH", "x"), ("AUTH", "nobody", "x"), ("AUTH", "a", "b", "c"),
    ("HELLO", "02"), ("HELLO", "x"), ("HELLO", "4"),
    *[("CLIENT", *words.split()) for words in (
        "", "ID x", "KILL 127.0.0.1:1", "KILL ID x", "KILL TYPE x", "KILL USER x", "KILL SKIPME x", "LIST TYPE x",
        "LIST ID 0", "LIST ID 01", "TRACKINGINFO", "UNBLOCK 99999", "UNPAUSE",
        "PAUSE 0", "PAUSE -1", "PAUSE x", "PAUSE 0 x", "PAUSE 0 ALL x", "NO-EVICT x", "GETREDIR", "CACHING yes", "CACHING",
        "TRACKING x", "TRACKING ON x", "TRACKING ON PREFIX a", "TRACKING ON BCAST OPTIN", "TRACKING ON OPTIN OPTOUT",
        "TRACKING ON REDIRECT x", "TRACKING OFF")],
    ("PUBSUB", "SHARDNUMSUB", "a"), ("PUBSUB", "SHARDCHANNELS"), ("SPUBLISH", "a", "b"), ("COMMAND", "GETKEYS", "SPUBLISH", "a", "b"),
    *[("COMMAND", *words.split()) for words in (
        "COUNT x", "LIST FILTERBY x", "GETKEYS PING x", "GETKEYS NOPE x", "GETKEYS GET a b")],
    *[("COMMAND", "GETKEYSANDFLAGS", *words.split()) for words in (
        "SET a 1", "SET a 1 GET", "MSET a 1 b 2", "EVAL s 2 a b c", "EVAL s 9 a", "RENAME a b", "BITOP AND a b c",
        "DEL a b", "MEMORY USAGE a", "COPY a b REPLACE", "EVALSHA_RO s 1 a")],
    *[("CONFIG", "SET", *words.split()) for words in ("slowlog-max-len 010", "nope 1", "slowlog-max-len -1")],
    ("SLOWLOG", "GET", "x"), ("SLOWLOG", "GET", "-2"), ("SLOWLOG", "NOPE"),
    ("LATENCY", "LATEST"), ("LATENCY", "HISTORY", "command"), ("LATENCY", "RESET"), ("LATENCY", "HISTOGRAM", "lpush"),
    *[("MEMORY", "USAGE", "missing", *words.split()) for words in ("", "x", "SAMPLES 01")],
]

# The commands that only strong buckets have.
STRONG = [
    ("SET", "n", "7"), ("INCRBY", "n", "010"), ("INCRBY", "n", "+1"), ("DECRBY", "n", " 1"), ("EXPIRE", "n", "010"),
    ("PEXPIREAT", "n", "+1"), ("GETRANGE", "n", "00", "1"), ("SETRANGE", "n", "01", "x"), ("SETBIT", "n", "01", "1"),
    ("SETBIT", "n", "1", "01"), ("GETBIT", "n", "+1"), ("BITCOUNT", "n", "00", "1"), ("GETEX", "n", "EX", "010"),
    ("EVAL", "return 1", "00"), ("EVAL", "return 1", "+0"), ("SET", "n", "010"), ("INCR", "n"),
    ("MULTI",), ("SLOWLOG", "RESET"), ("LATENCY", "LATEST"), ("EXEC",),
]

DESCRIBED_DIFFERENTLY_BY_7_0 = b"""acl|deluser acl|save acl|setuser blmove blpop brpop brpoplpush bzpopmax bzpopmin client|setname
    cluster|shards cluster|slots command|getkeys command|getkeysandflags config|resetstat config|rewrite latency|reset msetnx randomkey
    scan sinterstore wait zrank zrevrank""".split()


@unittest.skipUnless(shutil.which("redis-server"), "no redis-server on this machine")
class RedisCommands(ClusterCase):
    def setUp(self):
        self.redis = resp.Client(self.redis_server(newer_server("redis74") or "redis-server")[1])
        self.addCleanup(self.redis.close)
        self.is_7_0 = b"redis_version:7.0." in self.redis.call("INFO", "server")
        self.node = self.cluster(1, buckets=APP)["n1"]

    def compare(self, commands, db):
        with self.node.client(db=db) as client:
            for command in commands:
                with self.subTest(command=command, db=db):
                    self.assertEqual(client.call(*command), self.redis.call(*command))

    def test_arguments_are_refused_with_the_words_of_redis(self):
        self.compare(EVERYWHERE, 0)
        self.compare(EVERYWHERE, 1)
        self.compare(STRONG, 0)
        if not self.is_7_0:
            self.compare([("COMMAND", "GETKEYS", *words.split()) for words in ("GET", "PING", "ZUNION 9 a", "ZUNIONSTORE a 9 b")], 0)

    def test_the_manual_lists_the_commands_that_are_missing_or_added(self):
        def names(client):
            return {name.decode().upper().replace("|", " ") for name in client.call("COMMAND", "LIST")}

        def listed(heading):
            page = (pathlib.Path(__file__).resolve().parents[2] / "docs/reference/differences.md").read_text()
            return set(re.findall(r"`([A-Z][A-Z -]+)`", page.split(f"\n## {heading}\n")[1].split("\n## ")[0]))

        with self.node.client() as client:
            ours, theirs = names(client), names(self.redis)
        missing = theirs - ours
        missing -= {name for name in missing if " " in name and name.split()[0] in missing}  # A command stands for its subcommands.
        mentioned_but_known = {"DUMP", "MIGRATE", "OBJECT", "RESTORE"}
        self.assertEqual(listed("Missing") - mentioned_but_known, missing)
        added = {name for name in ours - theirs if not name.startswith(("KV.", "SENTINEL", "CLIENT NO-LIMIT"))}
        compare = self.assertLessEqual if self.is_7_0 else self.assertEqual
        compare(listed("From Redis 8 and Valkey 9"), added)

    def test_commands_are_described_as_redis_describes_them(self):
        def facts(command):
            """But for the notes, which are for people, and the subcommands."""
            keys = [[field for i in range(0, len(one), 2) if one[i] != b"notes" for field in one[i:i + 2]]
                    for one in command[8]]
            return [command[0], command[1], sorted(command[2]), *command[3:6], sorted(command[6]), command[7], keys]

        with self.node.client() as client:
            names = [name for name in client.call("COMMAND", "LIST") if not name.startswith((b"kv.", b"sentinel", b"client|no-limit"))]
            self.assertGreater(len(names), 100)
            ours, theirs = client.call("COMMAND", "INFO", *names), self.redis.call("COMMAND", "INFO", *names)
        compared = 0
        # See differences.md.
        other_key_specs = b"bitfield georadius georadiusbymember migrate sort sort_ro xread xreadgroup".split()
        for name, here, there in zip(names, ours, theirs):
            if there is not None and not (self.is_7_0 and name in DESCRIBED_DIFFERENTLY_BY_7_0):
                if name in (b"wait", b"waitaof"):
                    there[2].remove("blocking")
                    there[6].remove("@blocking")
                if name in (b"hexpire", b"hexpireat", b"hpexpire", b"hpexpireat"):  # Redis 8 has dropped the flag.
                    there[2] = [flag for flag in there[2] if flag != "denyoom"]
                if name in other_key_specs:
                    for described in (here, there):
                        described[2], described[8] = [flag for flag in described[2] if flag != "movablekeys"], []
                with self.subTest(name):
                    self.assertEqual(facts(here), facts(there))
                compared += 1
        self.assertGreater(compared, len(names) - (50 if self.is_7_0 else 10))

    def test_client_list_has_the_fields_of_redis_in_its_order(self):
        def names(line):
            return re.findall(r"(?:^| )([a-z-]+)=", line.decode())

        with self.node.client() as client:
            for command in ("INFO", "LIST"):
                theirs = names(self.redis.call("CLIENT", command).splitlines()[0])
                ours = names(client.call("CLIENT", command).splitlines()[0])
                self.assertEqual([name for name in ours if name in theirs or not self.is_7_0], theirs)

    def test_info_has_no_field_that_redis_writes_in_another_way(self):
        def shapes(text):
            lines = [line.split(":", 1) for line in text.decode().splitlines() if ":" in line]
            return {name: re.sub(r"[0-9.]+", "0", value) for name, value in lines
                    if name.startswith(("cmdstat_", "latency_", "error"))}

        commands = [("SET", "k", "v"), ("GET", "k"), ("GET",), ("CONFIG", "GET", "save")]
        with self.node.client() as client:
            for command in commands:
                client.call(*command)
                self.redis.call(*command)
            ours, theirs = shapes(client.call("INFO", "all")), shapes(self.redis.call("INFO", "all"))
        for name in ("cmdstat_get", "cmdstat_config|get", "latency_percentiles_usec_get", "errorstat_ERR"):
            self.assertEqual(ours[name], theirs[name])

    def test_slow_commands_are_shown_by_redis_cli(self):
        def cli(*words):
            return subprocess.run(["redis-cli", "-p", str(self.node.port), *words], stdout=subprocess.PIPE, text=True,
                                  check=True).stdout

        self.assertEqual(cli("CONFIG", "SET", "slowlog-log-slower-than", "0"), "OK\n")
        cli("SET", "slow", "value")
        self.assertIn("SET\nslow\nvalue\n", cli("SLOWLOG", "GET"))
        self.assertIn("histogram_usec", cli("LATENCY", "HISTOGRAM", "set"))

    def test_a_killed_client_is_gone(self):
        with self.node.client() as operator, self.node.client() as victim:
            victim.call("CLIENT", "SETNAME", "victim")
            identity = victim.call("CLIENT", "ID")
            self.assertIn(b"name=victim", operator.call("CLIENT", "LIST"))
            self.assertEqual(operator.call("CLIENT", "KILL", "ID", identity), 1)
            with self.assertRaises(OSError):
                victim.call("PING")
            self.assertNotIn(b"name=victim", operator.call("CLIENT", "LIST"))

    def test_monitor_shows_what_others_ask_for(self):
        with self.node.client() as operator, self.node.client(db=1) as other:
            self.assertEqual(operator.call("MONITOR"), "OK")
            for word in ("first", "second"):
                other.call("SET", "key", word)
                self.assertRegex(operator.read_reply(), rf'^[0-9.]+ \[1 127\.0\.0\.1:[0-9]+\] "SET" "key" "{word}"$')

    def test_memory_usage_is_that_of_key_and_value_in_every_mode(self):
        for db in (0, 1):
            with self.node.client(db=db) as client:
                client.call("SET", "key", "x" * 1000)
                self.assertEqual(client.call("MEMORY", "USAGE", "key"), 1003)
                self.assertEqual(client.call("EXISTS", "key"), 1)


if __name__ == "__main__":
    unittest.main()
