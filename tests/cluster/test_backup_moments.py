"""Backups and dumps say what was true at one moment."""

import json
import subprocess
import threading
import time

import resp
from harness import SLOWNESS, wait_until
from test_backup import BackupCase
from test_dump import BUCKETS
from test_gray_failures import APP, primary_of

ACCOUNTS = 3000
TRANSFER = "redis.call('DECR', KEYS[1]) return redis.call('INCR', KEYS[2])"


class Transfers(BackupCase):
    def transfer_until(self, node, stop):
        with node.client() as client:
            while not stop.is_set():
                pairs = [self.random.sample(range(ACCOUNTS), 2) for _ in range(20)]
                client.pipeline([("EVAL", TRANSFER, 2, f"account{a}", f"account{b}") for a, b in pairs])

    def check_sums(self, bucket, kill_primary=False):
        cluster = self.cluster(buckets=[bucket], partitions=8)
        with cluster["n1"].client() as client:
            self.assertEqual(set(client.pipeline([("SET", f"account{i}", 100) for i in range(ACCOUNTS)])), {"OK"})
        primary = primary_of(cluster, cluster["n1"])
        survivor = next(node for node in cluster if node is not primary)
        stop = threading.Event()
        load = threading.Thread(target=self.transfer_until, args=(survivor, stop))
        load.start()
        self.addCleanup(stop.set)
        directory = cluster.directory / "backups"
        for number in (1, 2):
            with subprocess.Popen(self.words(cluster, "backup", directory, "--rate", 1000), stderr=subprocess.PIPE, text=True) as backup:
                if kill_primary and number == 1:
                    wait_until(lambda: list(directory.glob("0001/*values*")), 30 * SLOWNESS, "the backup has begun")
                    primary.kill()
                errors = backup.communicate(timeout=100 * SLOWNESS)[1]
            self.assertEqual(backup.returncode, 0, errors)
        stop.set()
        load.join()
        for number in (1, 2):
            self.crema(cluster, "restore", directory, "--at", number, "--bucket", "app", "--into", f"copy{number}")
            with survivor.client(db=f"copy{number}") as client:
                balances = [int(x) for x in client.call("MGET", *[f"account{i}" for i in range(ACCOUNTS)])]
            self.assertEqual(sum(balances), 100 * ACCOUNTS)
        self.assertNotEqual(set(balances), {100})

    def test_no_transfer_is_torn(self):
        self.check_sums({**APP, "transactions": "slot"})

    def test_nor_when_the_primary_dies_during_the_backup(self):
        self.check_sums({**APP, "min_in_sync": 1}, kill_primary=True)

    def test_a_snapshot_needs_the_right_to_read_all_keys(self):
        node = self.cluster(1, buckets=[APP])["n1"]
        for pattern, allowed in (("~0*", False), ("%W~*", False), ("%R~*", True)):
            self.assertEqual(node.ask("ACL", "SETUSER", "u", "reset", "on", "nopass", "+@read", pattern), "OK")
            with node.client() as client:
                self.assertEqual(isinstance(client.pipeline([("AUTH", "u", "x"), ("KV.SNAPSHOT", 0, "OPEN")])[1], bytes), allowed)


class Dumps(BackupCase):
    def test_an_old_dump_revives_no_key(self):
        cluster = self.cluster(1, buckets=BUCKETS)
        node, late = cluster["n1"], int(time.time() * 1000) + 3_600_000
        old = str(late).encode()
        for form in ("json", "resp"):
            for bucket in BUCKETS:
                self.assertEqual(node.ask("SET", "session", "x", "PXAT", late, db=bucket["db"]), "OK")
            dump, _ = self.crema(cluster, "dump", "--format", form)
            self.assertEqual(dump.count(old), len(BUCKETS))
            for bucket in BUCKETS:
                self.assertEqual(node.ask("DEL", "session", db=bucket["db"]), 1)
            _, told = self.crema(cluster, "load", "-", given=dump.replace(old, str(late - 7_200_000).encode()))
            self.assertIn(f"{len(BUCKETS)} keys have expired", told)
            self.assertEqual([self.content(node, bucket["db"]) for bucket in BUCKETS], [{}] * len(BUCKETS))
            self.crema(cluster, "load", "-", given=dump)
            self.assertEqual([self.content(node, bucket["db"]) for bucket in BUCKETS], [{b"session": ([b"x"], [late])}] * len(BUCKETS))
        self.crema(cluster, "load", "-", given=json.dumps({"key": "older", "value": "x", "ttl_ms": 60000}).encode())
        self.assertGreater(node.ask("TTL", "older"), 0)

    def test_a_missing_db_of_the_target_overwrites_no_other(self):
        source = self.cluster(1, buckets=[{"name": "first", "db": 0}, {"name": "second", "db": 1}, {"name": "far", "db": 20}])
        for db in (0, 1, 20):
            self.assertEqual(source["n1"].ask("MSET", "k", db, f"only{db}", "x", db=db), "OK")
        dump, _ = self.crema(source, "dump", "--format", "resp")
        target = self.cluster(1, buckets=[{"name": "first", "db": 0}, {**APP, "db": 1}])
        for port in (self.redis_server()[1], target["n1"].port):
            piped = subprocess.run(["redis-cli", "-p", str(port), "--pipe"], input=dump, capture_output=True, check=False, timeout=60)
            self.assertNotEqual(piped.returncode, 0)
            for db in (0, 1):
                with resp.Client(port, db=db) as client:
                    self.assertEqual((client.call("GET", "k"), sorted(client.call("KEYS", "*"))), (b"%d" % db, [b"k", b"only%d" % db]))
