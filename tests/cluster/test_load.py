"""`crema load` and `import` take all that a dump can hold, give each key its last version, and say what is lost."""

import json

from harness import SLOWNESS
from test_backup import BackupCase

BUCKETS = [{"name": "shop", "db": 0, "mode": "strong", "n": 1, "transactions": "bucket"}]


def lines(*records):
    return "".join(json.dumps(x) + "\n" for x in records).encode()


class Load(BackupCase):
    TIMEOUT = 120

    def setUp(self):
        self.nodes = self.cluster(1, buckets=BUCKETS, partitions=8)
        self.node = self.nodes["n1"]

    def test_an_expired_last_version_removes_only_what_the_dump_has_written(self):
        forms = [{"value": "v"}, {"type": "set", "commands": [["sadd", "m"]]}]
        pairs = [(first, last) for first in forms for last in forms]
        dump = lines(*[{"key": f"twice{i}", **first} for i, (first, _) in enumerate(pairs)],
                     *[{"key": f"twice{i}", **last, "expires_at": 5} for i, (_, last) in enumerate(pairs)],
                     *[{"key": "live", **form, "expires_at": 5} for form in forms])
        self.node.ask("SET", "live", 1)
        self.crema(self.nodes, "load", "-", given=dump)
        self.assertEqual(self.node.ask("KEYS", "*"), [b"live"])
        self.crema(self.nodes, "load", "-", given=b"".join(dump.splitlines(keepends=True)[:4]))
        self.assertEqual(self.node.ask("DBSIZE"), 5)
        self.crema(self.nodes, "load", "-", "--skip", 4, given=dump)
        self.assertEqual(self.node.ask("KEYS", "*"), [b"live"])

    def test_the_two_versions_may_be_further_apart_than_memory_reaches(self):
        count = 600_000
        self.node.ask("MSET", "0", "old", count - 1, "old", "live", 1)
        dump = b"".join(b'{"key":"%d","value":""}\n' % i for i in range(count))
        dump += lines(*[{"key": key, "value": "", "expires_at": 5} for key in ("0", str(count - 1), "live")])
        self.crema(self.nodes, "load", "-", "--skip", count, given=dump)
        self.assertEqual(self.node.ask("KEYS", "*"), [b"live"])

    def test_the_largest_stream_entries_come_back(self):
        with self.node.client(timeout=60 * SLOWNESS) as client:
            client.call("XADD", "many", "1-1", *[b"\xff"] * 520_000)
            client.call("XADD", "long", "1-1", *["f", b"\x01" * (12 << 20)] * 3)
            self.crema(self.nodes, "dump", "--output", "keys.jsonl")
            client.call("FLUSHDB")
            self.crema(self.nodes, "load", "keys.jsonl")
            self.assertEqual([client.call("XLEN", key) for key in ("many", "long")], [1, 1])

    def test_dropped_siblings_are_named(self):
        dump = lines({"key": "cart", "siblings": [{"value": "milk"}, {"value": "tea"}]}, {"key": "one", "value": "v"})
        self.assertIn("bucket shop keeps no siblings, so 1 keys", self.crema(self.nodes, "load", "-", "--quiet", given=dump)[1])

    def test_import_shows_the_mark_of_an_rdb(self):
        rdb = b"REDIS0010\xfa\x0fcrema:dump-mark\x0ckeys missing\xfe\x00\x00\x01k\x01v\xff" + bytes(8)
        (self.nodes.directory / "keys.rdb").write_bytes(rdb)
        said = self.crema(self.nodes, "import", "keys.rdb", "--quiet")[1]
        self.assertEqual(said.count("warning: the dump is marked: keys missing"), 1)
