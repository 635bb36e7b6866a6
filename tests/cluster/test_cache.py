"""Strong buckets as caches: the budget, its settings, eviction, and what INFO and the tools say of them."""

import json
import os
import statistics
import subprocess
import urllib.error
import urllib.request

from harness import BINARY, SLOWNESS, ClusterCase, long, wait_until
from serve import SECRET, Served

SOON = 30 * SLOWNESS
BUDGET, VALUE = 200_000, "x" * 1000  # Room for nearly 200 keys.
POLICIES = ["allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"]


def cache(policy="allkeys-lru", **fields):
    return {"name": policy, "mode": "strong", "transactions": "bucket", "durability": "interval", "maxmemory": BUDGET,
            "maxmemory_policy": policy, **fields}


def info(client, section, name):
    fields = dict(line.split(":", 1) for line in client.call("INFO", section).decode().splitlines() if ":" in line)
    return int(fields[name]) if fields[name].isdigit() else fields[name]


def used(client):
    return info(client, "memory", "used_memory")


def budget_at(node, db=0):
    return [node.ask("CONFIG", "GET", name, db=db)[1].decode() for name in ("maxmemory", "maxmemory-policy")]


def present(client, prefix, count):
    """Reads the keys, and so uses them."""
    return count - client.pipeline([("GET", f"{prefix}{number}") for number in range(count)]).count(None)


class CacheCase(ClusterCase):
    TIMEOUT = 180

    def connect(self, node, db=0):
        client = self.enterContext(node.client(db=db))
        wait_until(lambda: isinstance(client.call("DBSIZE"), int), SOON, "the bucket serves")
        return client

    def fill(self, client, prefix, count, *options):
        self.assertEqual(set(client.pipeline([("SET", f"{prefix}{number}", VALUE, *options) for number in range(count)])), {"OK"})

    def fill_until_refused(self, client):
        """-> the number of keys that were stored."""
        for number in range(2 * BUDGET // len(VALUE)):
            if (reply := client.call("SET", f"kept{number}", VALUE)) != "OK":
                self.assertEqual(reply, "OOM command not allowed when used memory > 'maxmemory'.")
                return number
        self.fail("no write was refused")

    def assert_full(self, client, budget=BUDGET):
        self.assertAlmostEqual(used(client), budget, delta=budget / 10)

    def wait_within(self, client, budget=BUDGET):
        wait_until(lambda: used(client) <= budget, SOON, "the excess is evicted", every=0.1)
        self.assert_full(client, budget)

    def tool(self, node, *words, exit_code=0):
        done = subprocess.run([BINARY, *map(str, words), "--address", f"{node.host}:{node.port}"], capture_output=True, text=True,
                              timeout=2 * SOON, check=False)
        self.assertEqual(done.returncode, exit_code, done.stderr)
        return done.stderr


class Eviction(CacheCase):
    def test_every_policy_keeps_the_budget_and_refuses_no_write(self):
        node = self.cluster(1, buckets=[cache(policy) for policy in POLICIES])["n1"]
        for db, policy in enumerate(POLICIES):
            with self.subTest(policy):
                client = self.connect(node, db)
                self.assertEqual(client.call("CONFIG", "RESETSTAT"), "OK")
                self.fill(client, "lasting", 20)
                for prefix, seconds in ("late", 9000), ("soon", 1000):
                    self.fill(client, prefix, 300, "EX", seconds)
                    self.assert_full(client)
                self.wait_within(client)
                wait_until(lambda: info(client, "stats", "evicted_keys") + client.call("DBSIZE") == 620, SOON, "evictions are counted")
                if policy.startswith("volatile"):
                    self.assertEqual(present(client, "lasting", 20), 20)
                if policy == "volatile-ttl":
                    self.assertGreater(present(client, "late", 300), present(client, "soon", 300))

    def test_keys_that_sort_reads_by_pattern_count_as_used(self):
        client = self.connect(self.cluster(1, buckets=[cache()])["n1"])
        self.assertEqual(client.call("RPUSH", "ids", *range(20)), 20)
        self.fill(client, "weight", 20)
        for round_number in range(60):
            self.fill(client, f"filler{round_number}:", 10)
            self.assertEqual(len(client.call("SORT", "ids", "BY", "weight*", "ALPHA")), 20)
        self.assertGreaterEqual(present(client, "weight", 20), 15)

    def test_overwriting_a_large_value_evicts_nothing(self):
        client = self.connect(self.cluster(1, buckets=[cache()])["n1"])
        self.fill(client, "small", 80)
        for letter in "abc":
            self.assertEqual(client.call("SET", "string", letter * (BUDGET // 4)), "OK")
            self.assertIn(client.call("HSET", "hash", "field", letter * (BUDGET // 4)), (0, 1))
        self.assertEqual(client.call("DBSIZE"), 82)

    def test_the_log_and_the_status_name_a_budget_that_refuses_writes(self):
        node = self.cluster(1, buckets=[cache("noeviction"), cache("volatile-lru")])["n1"]
        for db, name in enumerate(["noeviction", "volatile-lru"]):
            client = self.connect(node, db)
            self.fill_until_refused(client)
            wait_until(lambda: f"bucket {name} get OOM" in node.ctl("status").stdout, SOON, "the status names the bucket")
            self.assertEqual(client.call("FLUSHDB"), "OK")
            wait_until(lambda: "out_of_memory" not in node.status(), SOON, "the warning ends")
        self.assertIn("bucket noeviction get OOM", node.log_text())

    def test_without_a_victim_commands_that_add_data_get_oom(self):
        node = self.cluster(1, buckets=[cache("noeviction"), cache("volatile-lru", transactions="slot")], partitions=16)["n1"]
        script = "#!lua{}\nreturn redis.call('SET', KEYS[1], 1)"
        for db in 0, 1:
            client = self.connect(node, db)
            stored = self.fill_until_refused(client)
            self.assert_full(client)
            self.assertEqual(present(client, "kept", stored), stored)
            self.assert_error(client.call("EVAL", script.format(""), 1, "k"), "OOM")
            self.assertEqual(client.call("EVAL", script.format(" flags=allow-oom"), 1, "k"), "OK")
            replies = client.pipeline([("MULTI",), ("SET", "k", 1), ("EXEC",)])
            self.assert_error(replies[2], "EXECABORT")
            self.assertIn("OOM", replies[1 + db])  # Only the primary knows that a volatile policy has no victim.
            url = f"http://127.0.0.1:{node.entry['http_port']}/buckets/{db}/keys/k"
            with self.assertRaises(urllib.error.HTTPError) as refused:
                urllib.request.urlopen(urllib.request.Request(url, b"1", method="PUT"), timeout=SOON)
            with refused.exception as reply:
                self.assertEqual((reply.code, b"maxmemory" in reply.read()), (507, True))
            self.assertEqual(client.pipeline([("DEL", "kept0"), ("DEL", "kept1")]), [1, 1])
            self.assertEqual(client.pipeline([("MULTI",), ("SET", "k", 2), ("EXEC",)])[2], ["OK"])

    def test_a_pipeline_stops_at_the_budget(self):
        node = self.cluster(1, buckets=[cache("noeviction"), cache("volatile-lru")])["n1"]
        for db in 0, 1:
            client = self.connect(node, db)
            client.pipeline([("SET", number, 1, "EX", 9000) for number in range(200)])
            self.assert_error(client.pipeline([("SETRANGE", f"kept{number}", 5000, "x") for number in range(80)])[-1], "OOM")
            self.assert_full(client)

    def test_subscribers_trackers_and_watchers_learn_of_an_eviction(self):
        node = self.cluster(1, buckets=[cache("volatile-ttl")])["n1"]
        writer, subscriber, tracker, watcher = (self.connect(node) for _ in range(4))
        self.assertEqual(writer.call("CONFIG", "SET", "notify-keyspace-events", "Ee"), "OK")
        self.assertEqual(writer.pipeline([("HSET", "victim", "field", 1), ("EXPIRE", "victim", 1000)]), [1, 1])
        subscriber.call("SUBSCRIBE", "__keyevent@0__:evicted")
        tracker.pipeline([("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("HGET", "victim", "field")])
        watcher.call("WATCH", "victim")
        self.fill(writer, "key", 250, "EX", 9000)
        self.assertIn(b"victim", [subscriber.read_reply()[2] for _ in range(30)])
        self.assertEqual(tracker.read_reply(), [b"invalidate", [b"victim"]])
        self.assertIsNone(watcher.pipeline([("MULTI",), ("SET", "k", 1), ("EXEC",)])[2])

    def test_uses_are_reported_and_write_nothing(self):
        node = self.cluster(1, buckets=[cache("allkeys-lfu"), cache()])["n1"]
        client, other = self.connect(node), self.connect(node, 1)
        self.fill(client, "key", 5)
        self.fill(other, "key", 1)
        rounds = node.status()["counters"]["strong_rounds"]
        for _ in range(50):
            client.call("GET", "key3")
        client.pipeline([("MGET", "key0", "none"), ("HGETALL", "none"), ("STRLEN", "key3")])
        self.assertEqual([info(client, "stats", f"keyspace_{name}") for name in ("hits", "misses")], [52, 2])
        client.pipeline([("MULTI",), ("MGET", "key0", "none"), ("PING",), ("HGETALL", "none"), ("STRLEN", "key3"), ("EXEC",)])
        self.assertEqual([info(client, "stats", f"keyspace_{name}") for name in ("hits", "misses")], [54, 4])
        self.assertGreater(client.call("OBJECT", "FREQ", "key3"), client.call("OBJECT", "FREQ", "key1"))
        self.assertEqual(node.status()["counters"]["strong_rounds"], rounds)
        report = subprocess.check_output(["redis-cli", "-h", node.host, "-p", str(node.port), "--hotkeys"], text=True, timeout=SOON)
        self.assertIn("key3", next(line for line in report.splitlines() if line.startswith("hot key found")))
        wait_until(lambda: other.call("OBJECT", "IDLETIME", "key0") >= 2, SOON, "the key is idle", every=0.2)
        self.assertLess(other.pipeline([("GET", "key0"), ("OBJECT", "IDLETIME", "key0")])[1], 2)

    def test_a_failover_keeps_the_cache_warm(self):
        cluster = self.cluster(buckets=[cache()])
        clients = {node.name: self.connect(node) for node in cluster}
        self.fill(clients["n1"], "hot", 10)
        for turn in range(30):
            self.assertEqual(present(clients["n2"], "hot", 10), 10)
            self.fill(clients["n1"], f"cold{turn}-", 20)
        self.wait_within(clients["n1"])
        keys = clients["n1"].call("KEYS", "*")
        self.assertEqual(len({used(client) for client in clients.values()}), 1)
        wait_until(lambda: {info(x, "stats", "evicted_keys") for x in clients.values()} == {610 - len(keys)}, SOON, "all nodes count")

        cluster[cluster["n1"].status()["buckets"][0]["primary"]].kill()
        client = self.connect(cluster.running()[0])
        self.assertEqual(client.call("KEYS", "*"), keys)
        self.fill(client, "later", 300)
        self.assert_full(client)

    def test_partitions_on_different_nodes_share_the_budget_also_when_skewed(self):
        client = self.connect(self.cluster(2, buckets=[cache(transactions="slot", n=1)], partitions=16)["n1"])
        self.fill(client, "{tag}", 150)
        self.assertEqual(client.call("DBSIZE"), 150)
        self.fill(client, "spread", 600)
        # Until a heartbeat has brought the other node's sizes, only DBSIZE shows the excess.
        wait_until(lambda: client.call("DBSIZE") <= BUDGET // len(VALUE) and used(client) <= BUDGET, SOON, "the excess is evicted",
                   every=0.1)
        self.fill(client, "more", 300)
        self.wait_within(client)

    def test_a_sharded_cache_keeps_used_values_that_exceed_the_share_of_a_partition(self):
        client = self.connect(self.cluster(1, buckets=[cache(transactions="slot", maxmemory=1_000_000)], partitions=256)["n1"])
        large = 10 * VALUE
        self.assertEqual(client.call("SET", "hot0", large), "OK")
        for number in reversed(range(250)):
            self.assertEqual([client.call("SET", f"large{number}", large), present(client, "hot", 1)], ["OK", 1])
        self.assertGreater(present(client, "large", 50), 40)
        for turn in range(150):
            self.fill(client, f"small{turn}-", 10)
            self.assertEqual(present(client, "hot", 1), 1)
        self.assertLess(present(client, "large", 250), 10)
        self.wait_within(client, 1_000_000)

    def test_a_large_value_does_not_empty_the_sharded_dbs_of_serve(self):
        node = Served(self).add("--sharded", "--maxmemory", "1m", "--maxmemory-policy", "allkeys-lru").start().wait_ready()
        clients = [self.connect(node, db) for db in (0, 5)]
        for number in range(60):
            self.assertEqual(clients[number % 2].call("SET", number, 40 * VALUE), "OK")
            wait_until(lambda: used(clients[0]) <= 1_000_000, SOON, "the excess is evicted")
            self.assertGreater(sum(client.call("DBSIZE") for client in clients), min(number, 15))

    def test_many_writers_of_large_values_keep_the_budget_of_a_sharded_cache(self):
        node = self.cluster(1, buckets=[cache(transactions="slot", maxmemory=10_000_000)], partitions=256)["n1"]
        watcher, sizes = self.connect(node), []
        command = f"redis-benchmark -h 127.0.0.1 -p {node.port} -t set -c 50 -d 100000 -r 1000000 -n 2000"
        load = self.enterContext(subprocess.Popen(command.split(), stdout=subprocess.DEVNULL))
        self.addCleanup(load.kill)
        while load.poll() is None:
            sizes.append(used(watcher))
        self.assertEqual(load.returncode, 0)
        sizes = [size for size in sizes if size > 9_000_000]
        self.assertLess(statistics.median(sizes), 11_000_000)

    @long(covered_by="test_every_policy_keeps_the_budget_and_refuses_no_write")
    def test_disk_use_follows_the_budget(self):
        budget = 20_000_000
        cluster = self.cluster(1, buckets=[cache(maxmemory=budget)])
        client = self.connect(cluster["n1"])
        for turn in range(200):
            self.assertEqual(set(client.pipeline([("SET", f"{turn}-{number}", os.urandom(50_000)) for number in range(100)])), {"OK"})
            self.assertLess(used(client), 1.1 * budget)

        def on_disk():
            return sum(path.stat().st_size for path in cluster.directory.rglob("*") if path.suffix in (".sst", ".blob"))
        wait_until(lambda: on_disk() < 10 * budget, 4 * SOON, "the space of evicted keys is freed", every=1)


class Settings(CacheCase):
    def test_config_set_and_ctl_change_the_bucket_for_good(self):
        cluster = self.cluster(2, buckets=[cache("noeviction", maxmemory="1MB"), {"name": "loose"}], partitions=16)
        node = cluster["n1"]
        client = self.connect(node)
        self.fill(client, "key", 300)
        for words, reason in (("maxmemory 1.5gb", "must be a memory value"), ("maxmemory -1", "must be a memory value"),
                              ("maxmemory 1k maxmemory-policy lru", "volatile-lru, volatile-lfu"), ("maxmemory-samples 65", "1 and 64")):
            self.assert_error(client.call("CONFIG", "SET", *words.split()), "ERR", reason)
        self.assertEqual(budget_at(node), ["1048576", "noeviction"])
        self.assert_error(node.ask("CONFIG", "SET", "maxmemory", 1, db=1), "ERR", "only strong buckets evict")
        for words, reason in (("set loose maxmemory=1mb", "only strong buckets"), ("create new maxmemory=1mb", "only strong buckets"),
                              ("set 0 maxmemory=much", "is not a size"), ("set 0 maxmemory_policy=lru", "allkeys-lru")):
            self.assertIn(reason, node.ctl("bucket", *words.split()).stderr)

        self.assertEqual(client.call("CONFIG", "SET", "maxmemory", "200k", "maxmemory-policy", "ALLKEYS-LFU", "lfu-decay-time", 2), "OK")
        self.wait_within(client)
        self.assertEqual([info(client, "all", name) for name in ("maxmemory", "maxmemory_policy")], [BUDGET, "allkeys-lfu"])
        self.tool(node, "ctl", "bucket", "create", "new", "mode=strong", "maxmemory=5gb", "maxmemory-policy=volatile-ttl")
        self.assertRegex(node.ctl("status").stdout, r"195\.3 KiB +allkeys-lfu")
        with urllib.request.urlopen(f"http://127.0.0.1:{node.entry['http_port']}/metrics", timeout=SOON) as reply:
            self.assertRegex(reply.read().decode(), r'crema_bucket_maxmemory_bytes\{bucket="noeviction",db="0"\} (200000|2e\+05)')
        cluster["n2"].kill()
        restarted = cluster["n2"].start().wait_ready()
        self.assertEqual([budget_at(restarted, db) for db in (0, 2)], [["200000", "allkeys-lfu"], [str(5 << 30), "volatile-ttl"]])

    def test_the_dbs_of_serve_share_one_budget(self):
        node = Served(self).add("--maxmemory", "200k", "--maxmemory-policy", "volatile-lru").start().wait_ready()
        first, second, third = (self.connect(node, db) for db in (0, 5, 9))
        self.fill(first, "key", 300, "EX", 9000)
        self.assert_full(third)
        self.fill(second, "lasting", 120)
        self.wait_within(second)
        self.assertEqual(second.call("DBSIZE"), 120)
        self.fill_until_refused(second)
        wait_until(lambda: first.call("DBSIZE") == 0, SOON, "all keys with an expiry are evicted")
        self.assert_error(third.call("SET", "k", 1), "OOM")
        self.assertEqual(third.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru"), "OK")
        self.fill(third, "key", 300)
        self.wait_within(third)
        self.assertLess(second.call("DBSIZE"), 20)

        self.assertEqual([first.call("FLUSHALL"), first.call("CONFIG", "SET", "maxmemory", 1)], ["OK", "OK"])
        self.assert_error(first.call("SET", "k", 1), "OOM")
        node.kill()
        self.assertEqual(budget_at(node.start().wait_ready()), ["1", "allkeys-lru"])

    def test_a_restore_brings_back_the_budgets_and_all_keys_of_a_full_bucket(self):
        source = Served(self).add("--maxmemory", "1m", "--maxmemory-policy", "allkeys-lru").start().wait_ready()
        self.tool(source, "ctl", "bucket", "create", "own", "mode=strong", "transactions=bucket")
        client = self.connect(source, 16)
        self.fill(client, "key", 50)
        self.assertEqual(client.call("CONFIG", "SET", "maxmemory", 9000), "OK")
        backups = self.directory() / "backups"
        self.tool(source, "backup", backups)
        target = Served(self).add().start().wait_ready()
        self.tool(target, "restore", backups)
        self.assertEqual([budget_at(target, db) for db in (3, 16)], [["1000000", "allkeys-lru"], ["9000", "noeviction"]])
        self.assertEqual(target.ask("DBSIZE", db=16), 50)
        queue = Served(self).add("--maxmemory", "3m").start().wait_ready()
        self.assertIn("stays noeviction", self.tool(queue, "restore", backups))
        self.assertEqual(budget_at(queue), ["3000000", "noeviction"])

    def test_further_dbs_of_a_backup_share_the_budget_again(self):
        source = Served(self).add("--databases", "18", "--maxmemory", "1m").start().wait_ready()
        self.connect(source, 17)
        backups = self.directory() / "backups"
        self.tool(source, "backup", backups)
        target = Served(self).add().start().wait_ready()
        self.tool(target, "restore", backups)
        self.assertEqual(target.ask("CONFIG", "SET", "maxmemory", "5m"), "OK")
        self.assertEqual(budget_at(target, 17)[0], "5000000")

    def test_an_import_stops_before_it_evicts_and_continues_without_the_budget(self):
        node = self.cluster(1, buckets=[cache(maxmemory=0)])["n1"]
        client, file = self.connect(node), self.directory() / "dump.rdb"
        client.pipeline([("HSET", "large", number, 20 * VALUE) for number in range(300)])
        self.tool(node, "dump", "--output", file, "--format", "rdb")
        self.assertEqual([client.call("FLUSHDB"), client.call("CONFIG", "SET", "maxmemory", "4m")], ["OK", "OK"])
        self.assertIn("about to evict", self.tool(node, "import", file, exit_code=1))
        self.assertEqual(client.call("CONFIG", "SET", "maxmemory", 0), "OK")
        self.tool(node, "import", file)
        self.assertEqual(client.call("HLEN", "large"), 300)

    def test_a_budget_waits_until_all_members_are_upgraded(self):
        nodes = Served(self)
        old = nodes.add("--secret", SECRET, "--config", "old.json")
        (old.cwd / "old.json").write_text(json.dumps({"peers": {"message_version": 28}}))
        name = old.start().wait_ready().status()["node"]
        new = nodes.add("--secret", SECRET, "--join", old.address).start().wait_ready()
        new.kill()
        new.options += ["--maxmemory", "1m"]
        new.start().wait_log("maxmemory and its policy have no effect yet").wait_ready()
        self.assert_error(new.ask("CONFIG", "SET", "maxmemory", "1m"), "ERR", name, "eviction")
        self.assertIn(name, new.ctl("bucket", "set", "db1", "maxmemory=1m").stderr)
        old.kill()
        (old.cwd / "old.json").write_text("{}")
        old.options += ["--maxmemory", "1m"]
        old.start().wait_ready()
        wait_until(lambda: budget_at(new)[0] == "1000000", SOON, "the last upgraded node has stored the budget")
