"""`crema restore --missing` fills in the keys that the cluster lacks, and leaves all others alone."""

import select
import socket
import socketserver
import subprocess
import threading

from harness import BINARY, SLOWNESS
from test_backup import BackupCase
from test_backup_collections import collections, state

STRONG = [{"name": "shop", "db": 0, "mode": "strong", "n": 1}]


class WritesFirst(socketserver.BaseRequestHandler):
    """A relay to `server.node`. It sets each key of `server.races` just before it passes on the request with the given bytes."""

    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.node.port)) as node:
            recent = b""
            while data := (source := select.select([self.request, node], [], [])[0][0]).recv(1 << 16):
                if source is self.request:
                    recent = recent[-100:] + data
                    for marker in [x for x in self.server.races if x in recent]:
                        self.server.node.ask("SET", self.server.races.pop(marker), "newer")
                (node if source is self.request else self.request).sendall(data)


class RestoreMissing(BackupCase):
    TIMEOUT = 120

    def test_it_leaves_out_what_would_evict_existing_keys_and_goes_on(self):
        cache = {**STRONG[0], "transactions": "bucket", "maxmemory": "2mb", "maxmemory_policy": "allkeys-lru"}
        cluster = self.cluster(1, buckets=[cache, {**STRONG[0], "name": "tasks", "db": 1}], partitions=8)
        self.assertEqual(cluster["n1"].ask("SET", "job", 1, db=1), "OK")
        live = [f"live{i}" for i in range(500)]
        with cluster["n1"].client() as client:
            client.pipeline([("SET", i, "x" * 1000) for i in range(1700)])
            self.crema(cluster, "backup", "backups")
            client.pipeline([("FLUSHALL",), *[("SET", key, "x" * 1000) for key in live]])
            self.assertIn("keys were left out", self.crema(cluster, "restore", "backups", "--missing", code=1)[1])
            self.assertEqual(client.call("EXISTS", *live), len(live))
            self.assertGreater(client.call("DBSIZE"), 1500)
        self.assertEqual(cluster["n1"].ask("GET", "job", db=1), b"1")

    def test_a_full_cache_gets_all_keys_that_its_policy_cannot_evict(self):
        cache = {**STRONG[0], "transactions": "bucket", "maxmemory": "2mb", "maxmemory_policy": "volatile-lru"}
        cluster = self.cluster(1, buckets=[cache], partitions=8)
        jobs = [f"task{i}" for i in range(200)]
        with cluster["n1"].client() as client:
            client.pipeline([*[("RPUSH", key, "x") for key in jobs], *[("SET", i, "x" * 1000, "EX", 900) for i in range(1700)]])
            self.crema(cluster, "backup", "backups")
            client.pipeline([("FLUSHALL",), *[("SET", f"live{i}", "x" * 1000, "EX", 900) for i in range(500)]])
            self.assertIn("keys were left out", self.crema(cluster, "restore", "backups", "--missing", code=1)[1])
            self.assertEqual(client.call("EXISTS", *jobs), len(jobs))

    def test_a_strong_bucket_keeps_earlier_and_concurrent_writes(self):
        cluster = self.cluster(1, buckets=STRONG, partitions=8)
        node = cluster["n1"]
        with node.client() as client:
            client.pipeline([*collections(b"lost:", [b"a", b"b", b"c"], 2**42), *collections(b"kept:", [b"a", b"b", b"c"]),
                             ("SET", "lost", "x", "PXAT", 2**42), ("SET", "string", "old-string"), ("SADD", "small", "old-member"),
                             ("RPUSH", "large", *range(5000)), ("RPUSH", "lost:large", *range(5000)), ("ACL", "SETUSER", "former")])
            expected = state(node.port, 0)
            self.crema(cluster, "backup", "backups")
            client.pipeline([("FLUSHDB",), *collections(b"kept:", [b"x", b"y", b"z"]), ("ACL", "DELUSER", "former")])
        expected |= state(node.port, 0) | dict.fromkeys([b"string", b"small", b"large"], ("string", b"newer", -1))
        with socketserver.ThreadingTCPServer(("127.0.0.1", 0), WritesFirst) as relay:
            relay.node, relay.races = node, {b"old-string": "string", b"old-member": "small", b"PERSIST\r\n$5\r\nlarge": "large"}
            threading.Thread(target=relay.serve_forever, args=(0.02,), daemon=True).start()
            done = subprocess.run([BINARY, "restore", "backups", "--missing", "--address", f"127.0.0.1:{relay.server_address[1]}"],
                                  cwd=cluster.directory, capture_output=True, text=True, timeout=60 * SLOWNESS, check=False)
            relay.shutdown()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("8 keys exist already", done.stderr)
        self.assertTrue(state(node.port, 0) == expected)
        self.assertEqual(node.ask("ACL", "USERS"), [b"default"])
        self.assertRegex(node.ctl("events").stdout, "crema restore --missing of backup 1 .* has written 7 keys")

    def test_other_modes_need_stopped_writers(self):
        kinds = [{}, {"conflict": "siblings"}, {"mode": "causal"}, {"conflict": "crdt"}]
        cluster = self.cluster(buckets=[{"name": f"b{db}", "db": db, **kind} for db, kind in enumerate(kinds)], partitions=8)
        node = cluster["n1"]
        for db in range(4):
            self.fill(node, 2, db, size=1)
        for key in ("lost", "kept"):
            node.ask("SADD", key, "old", db=3)
        node.ctl("sync-point")
        self.crema(cluster, "backup", "backups")
        for db in range(4):
            node.ask("DEL", "key:0", "lost", "kept", db=db)
            node.ask("SET", "key:1", "newer", db=db)
        node.ask("SADD", "kept", "newer", db=3)
        self.assertEqual(self.crema(cluster, "restore", "backups", "--missing", code=1)[1].count("no conditional write"), 4)
        self.crema(cluster, "restore", "backups", "--missing", "--writers-stopped")
        node.ctl("sync-point")
        self.assertEqual([node.ask("MGET", "key:0", "key:1", db=db) for db in range(4)], [[b"0", b"newer"]] * 4)
        self.assertEqual([node.ask("SMEMBERS", key, db=3) for key in ("lost", "kept")], [[b"old"], [b"newer"]])
