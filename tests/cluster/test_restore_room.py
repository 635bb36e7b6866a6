"""`crema restore`, `load` and `import` evict no key, and count only the keys that they have stored."""

import json
import os
import re

from disks import Disk, own_mounts
from serve import Served
from test_backup import BackupCase
from test_cache import cache, info

VALUE = "x" * 1000


def fill(client, prefix, count, *options):
    assert set(client.pipeline([("SET", f"{prefix}{number}", VALUE, *options) for number in range(count)])) == {"OK"}


def evicted(client):
    return info(client, "stats", "evicted_keys")


class Room(BackupCase):
    def served(self, *options):
        nodes = Served(self)
        return nodes, self.enterContext(nodes.add(*options).start().wait_ready().client())

    def test_all_tools_refuse_a_copy_beside_a_live_db_but_replace_its_own_keys(self):
        nodes, client = self.served("--maxmemory", "600k", "--maxmemory-policy", "volatile-lru")
        fill(client, "session", 400, "EX", 9000)
        self.crema(nodes, "backup", "saved")
        self.crema(nodes, "dump", "--output", "keys.jsonl")
        self.crema(nodes, "dump", "--output", "keys.rdb", "--format", "rdb")
        for words in (("restore", "saved", "--bucket", 0, "--into", 5), ("load", "keys.jsonl", "--bucket", 5),
                      ("import", "keys.rdb", "--bucket", 5)):
            self.assertRegex(self.crema(nodes, *words, code=1)[1], "about to evict.*all dbs share.*nothing was")
        self.assertEqual(nodes["host1"].ask("DBSIZE", db=5), 0)
        for words in ("restore", "saved", "--overwrite"), ("load", "keys.jsonl"), ("import", "keys.rdb", "--flush"):
            self.assertIn(" 400 keys", self.crema(nodes, *words)[1])

        said = self.crema(nodes, "load", "-", "--bucket", 5, given=(nodes.directory / "keys.jsonl").read_bytes(), code=1)[1]
        loaded = nodes["host1"].ask("DBSIZE", db=5)
        self.assertIn(f"loaded {loaded} keys", said)
        self.assertIn(f"{400 - loaded} keys were left out", said)
        self.assertEqual([client.call("DBSIZE"), evicted(client)], [400, 0])

    def test_a_full_cache_comes_back_whole(self):
        cluster = self.cluster(1, buckets=[cache()], partitions=8)
        client = self.enterContext(cluster["n1"].client())
        client.pipeline([*[("HSET", f"hash{i}", "field", VALUE) for i in range(20)], *[("ZADD", f"zset{i}", 1, "a") for i in range(20)]])
        fill(client, "key", (200_000 - info(client, "memory", "used_memory")) // 1038)
        count = client.call("DBSIZE")
        self.crema(cluster, "backup", "saved")
        self.assertIn(f"restored {count} keys", self.crema(cluster, "restore", "saved", "--overwrite")[1])
        client.call("FLUSHDB")
        self.assertIn(f"restored {count} keys", self.crema(cluster, "restore", "saved")[1])
        self.assertEqual([client.call("DBSIZE"), evicted(client)], [count, 0])
        client.pipeline([("FLUSHDB",), ("CONFIG", "SET", "maxmemory", 100_000, "maxmemory-policy", "noeviction")])
        self.assertIn("would refuse writes", self.crema(cluster, "restore", "saved", code=1)[1])
        self.assertEqual(client.call("DBSIZE"), 0)

    def test_a_pipe_evicts_nothing_from_a_cache_that_is_spread_over_nodes(self):
        cluster = self.cluster(3, buckets=[cache(transactions="slot", n=1, maxmemory=1_000_000)], partitions=8)
        client = self.enterContext(cluster["n1"].client())
        fill(client, "live", 400)
        lines = "".join(json.dumps({"key": f"new{i}", "value": VALUE}) + "\n" for i in range(1500))
        loaded = int(re.search(r"loaded (\d+) keys", self.crema(cluster, "load", "-", given=lines.encode(), code=1)[1])[1])
        self.assertGreater(loaded, 400)
        self.assertEqual(client.call("DBSIZE"), 400 + loaded)

    def test_the_estimates_hold_for_collections_of_all_types_and_sizes(self):
        cluster = self.cluster(1, buckets=[cache(maxmemory=1_000_000)], partitions=8)
        client = self.enterContext(cluster["n1"].client())
        elements = {"list": lambda i, x: ["rpush", x], "set": lambda i, x: ["sadd", x], "hash": lambda i, x: ["hset", x, "1"],
                    "zset": lambda i, x: ["zadd", "1", x], "stream": lambda i, x: ["xadd", f"{i + 1}-0", "f", x]}
        for kind, element in elements.items():
            for size, count, keys in (20, 500, 100), (1500, 40, 20), (20_000, 8, 8):
                commands = [element(i, str(i).zfill(size)) for i in range(count)]
                lines = "".join(json.dumps({"key": f"k{i}", "type": kind, "commands": commands}) + "\n" for i in range(keys))
                client.call("FLUSHDB")
                self.assertIn("left out", self.crema(cluster, "load", "-", given=lines.encode(), code=1)[1])
                self.assertEqual(evicted(client), 0, (kind, size))
                self.assertGreater(info(client, "memory", "used_memory"), 400_000, (kind, size))

    def test_removed_and_replaced_collections_make_room(self):
        cluster = self.cluster(1, buckets=[cache(maxmemory=20_000_000)], partitions=8)
        client = self.enterContext(cluster["n1"].client())
        client.pipeline([("RPUSH", f"saved{i}", *[VALUE] * 300) for i in range(50)])
        self.crema(cluster, "backup", "saved")
        self.assertIn("restored 50 keys", self.crema(cluster, "restore", "saved", "--overwrite")[1])
        client.pipeline([("FLUSHDB",), *[("RPUSH", "later", *[VALUE] * 300)] * 50])
        self.assertIn("restored 50 keys", self.crema(cluster, "restore", "saved", "--exact", "--yes")[1])
        self.assertEqual([client.call("DBSIZE"), evicted(client)], [50, 0])

    def test_a_key_that_is_set_many_times_takes_room_once(self):
        cluster = self.cluster(1, buckets=[cache()], partitions=8)
        self.crema(cluster, "load", "-", given=f"SET key {VALUE}\n".encode() * 500)

    def test_a_queue_is_not_evicted_while_it_is_staged(self):
        nodes, client = self.served("--maxmemory", "5m", "--maxmemory-policy", "volatile-ttl")
        client.pipeline([("RPUSH", "jobs", *[VALUE] * 100)] * 25)
        fill(client, "saved", 300, "EX", 7000)
        self.crema(nodes, "backup", "saved")
        client.call("FLUSHDB")
        fill(client, "page", 4000, "EX", 9000)
        report = json.loads(self.crema(nodes, "restore", "saved", "--missing", "--json", code=1)[0])
        self.assertEqual([client.call("LLEN", "jobs"), client.call("TTL", "jobs"), client.call("KEYS", "crema:*")], [2500, -1, []])
        self.assertEqual([report["restored"], report["left_out"], client.call("KEYS", "saved*")], [1, 300, []])

    def test_the_saved_budget_is_not_applied_to_more_data(self):
        nodes, client = self.served("--maxmemory", "100k", "--maxmemory-policy", "allkeys-lru")
        fill(client, "old", 10)
        self.crema(nodes, "backup", "saved")
        client.call("CONFIG", "SET", "maxmemory", "1m")
        fill(client, "new", 300)
        self.assertIn("maxmemory 100000 and its policy were not restored", self.crema(nodes, "restore", "saved", "--overwrite", code=1)[1])
        self.assertEqual([client.call("CONFIG", "GET", "maxmemory")[1], client.call("DBSIZE")], [b"1000000", 310])

    def test_keys_that_cannot_fit_the_disk_are_refused_unless_they_compress(self):
        own_mounts(self)
        buckets = [{"name": name, "db": db, "mode": "strong", "n": 1, "durability": "interval"} for db, name in enumerate(("dice", "text"))]
        source = self.cluster(1, buckets=buckets, partitions=8)
        for db, make in enumerate((os.urandom, bytes)):
            with source["n1"].client(db=db) as client:
                client.pipeline([("SET", i, make(100_000)) for i in range(300)])
        self.crema(source, "backup", "saved")
        self.crema(source, "dump", "--bucket", "dice", "--output", "keys.jsonl")
        target = self.cluster(1, start=False, buckets=buckets, partitions=8, storage={"reserve_mb": 20, "memtable_mb": 1})
        target["n1"].entry["data_dir"] = str(Disk(self, target.directory / "disk", 45).path / "node")
        target.write_config()
        target.start()
        for words in ("restore", source.directory / "saved"), ("load", source.directory / "keys.jsonl"):
            self.assertRegex(self.crema(target, *words, code=1)[1], "of disk space.*nothing was")
        self.assertEqual(target["n1"].ask("DBSIZE"), 0)
        told, _ = self.crema(target, "restore", source.directory / "saved", "--bucket", "text", "--dry-run")
        self.assertIn(b"this was a dry run", told)
