"""A backup or dump of a strong bucket has each value once, although clients move values while it runs."""

import json
import select
import signal
import subprocess

from harness import SLOWNESS, wait_until
from test_backup import BackupCase
from test_gray_failures import APP, primary_of

COUNT = 2000
SHARDED = {**APP, "transactions": "slot"}


class Moves(BackupCase):
    def filled(self, bucket, size=1):
        cluster = self.cluster(size, buckets=[{**bucket, "n": size, "min_in_sync": 1}], partitions=8)
        wait_until(lambda: cluster["n1"].ask("DBSIZE") == 0, 30 * SLOWNESS, "the bucket serves")
        self.fill(cluster["n1"], COUNT, size=1)
        self.assertEqual(cluster["n1"].ask("RPUSH", "list:a", *range(10)), 10)
        self.assertEqual(cluster["n1"].ask("SADD", "set:a", *range(10)), 10)
        return cluster

    def move_all(self, node):
        """The new names sort before the old ones, and most are in other partitions."""
        moves = [("RENAME", f"key:{i}", f"a:{i}") for i in range(0, COUNT, 4)]
        moves += [("LMOVE", "list:a", f"a:list{i}", "LEFT", "LEFT") for i in range(10)]
        moves += [("SMOVE", "set:a", f"a:set{i}", i) for i in range(10)]
        with node.client(timeout=60 * SLOWNESS) as client:
            wait_until(lambda: client.call("DBSIZE") == COUNT + 2, 30 * SLOWNESS, "the bucket serves")
            self.assertEqual([x for x in client.pipeline(moves) if isinstance(x, Exception)], [])

    def values(self, node):
        with node.client(timeout=30 * SLOWNESS) as client:
            reads = [("LRANGE", key, 0, -1) if b"list" in key else ("SMEMBERS", key) if b"set" in key else ("MGET", key)
                     for key in client.call("KEYS", "*")]
            return sorted(int(x) for reply in client.pipeline(reads) for x in reply)

    def check_has_all(self, cluster, node, *words, once=True):
        self.assertEqual(node.ask("FLUSHDB", timeout=30 * SLOWNESS), "OK")
        self.crema(cluster, *words)
        wanted, found = sorted([*range(COUNT), *range(10), *range(10)]), self.values(node)
        self.assertTrue(found == wanted if once else set(found) == set(wanted), (words, len(found)))

    def paused(self, cluster, pattern, *words):
        """Starts a tool, and pauses it when it has begun to write."""
        tool = self.start(cluster, *words, "--rate", 500)
        wait_until(lambda: any("values" in x.name or x.stat().st_size for x in cluster.directory.glob(pattern)), 30 * SLOWNESS,
                   f"{pattern} is begun", every=0.002)
        tool.send_signal(signal.SIGSTOP)
        return tool

    def check_moves(self, bucket, size=1):
        cluster = self.filled(bucket, size)
        tools = [self.paused(cluster, "saved/0001/*values*", "backup", "saved")]
        tools += [self.paused(cluster, form, "dump", "--format", form, "--output", form) for form in ("json", "resp", "rdb")]
        if size > 1:
            primary_of(cluster, cluster["n1"]).kill()
        node = cluster.running()[0]
        self.move_all(node)
        for tool in tools:
            tool.send_signal(signal.SIGCONT)
        for tool in tools:
            self.assertNotIn("warning", self.finish(tool))
        for words in ("restore", "saved"), ("load", "json"), ("load", "resp"), ("import", "rdb"):
            self.check_has_all(cluster, node, *words)

    def test_in_one_partition(self):
        self.check_moves(APP)

    def test_across_partitions(self):
        self.check_moves(SHARDED)

    def test_the_primary_dies_meanwhile(self):
        self.check_moves(APP, size=3)

    def test_a_resumed_dump_continues_unless_its_keys_have_changed(self):
        cluster = self.filled(SHARDED)
        node = cluster["n1"]
        for name, has_moves in ("idle", False), ("busy", True):
            dump = self.paused(cluster, name, "dump", "--output", name)
            dump.send_signal(signal.SIGINT)
            dump.send_signal(signal.SIGCONT)
            cursor = self.finish(dump, 1).split("--cursor ")[1].split()[0]
            if has_moves:
                self.move_all(node)
            _, told = self.crema(cluster, "dump", "--cursor", cursor, "--append", "--output", name)
            self.assertEqual("read again" in told, has_moves, told)
            self.assertEqual(len((cluster.directory / name).read_bytes().splitlines()) == COUNT + 2, not has_moves)
            self.check_has_all(cluster, node, "load", name, once=not has_moves)

    def test_a_pipe_gets_the_bucket_again_unless_it_is_an_rdb(self):
        cluster = self.filled(APP)
        node, dumps = cluster["n1"], {}
        for form in "json", "rdb":
            words = self.words(cluster, "dump", "--format", form, "--rate", 500)
            dumps[form] = self.enterContext(subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
            self.addCleanup(dumps[form].kill)
            self.assertTrue(select.select([dumps[form].stdout], [], [], 30 * SLOWNESS)[0])
            dumps[form].send_signal(signal.SIGSTOP)
        self.move_all(node)
        for _ in range(8):  # These end all earlier snapshots.
            self.assertIsInstance(node.ask("KV.SNAPSHOT", 0, "OPEN"), bytes)
        for form, code, mark in ("rdb", 1, b"an RDB in a pipe cannot begin again"), ("json", 0, b"may also have keys that were removed"):
            dumps[form].send_signal(signal.SIGCONT)
            output, told = dumps[form].communicate(timeout=100 * SLOWNESS)
            self.assertEqual((dumps[form].returncode, mark in told, mark in output), (code, True, True), told)
        (cluster.directory / "piped").write_bytes(output)
        self.check_has_all(cluster, node, "load", "piped", once=False)

    def test_a_run_without_snapshots_says_so(self):
        cluster = self.cluster(1, buckets=[APP])
        wait_until(lambda: cluster["n1"].ask("SET", "k", "v") == "OK", 30 * SLOWNESS, "the bucket serves")
        self.assertEqual(cluster["n1"].ask("ACL", "SETUSER", "default", "-kv.snapshot"), "OK")
        lines, told = self.crema(cluster, "dump")
        self.assertIn("k", self.keys_in(lines))
        self.assertIn("bucket app: not read as of one moment", told)
        self.crema(cluster, "backup", "saved")
        listed = json.loads(self.crema(cluster, "backup", "saved", "--list", "--json")[0])
        self.assertIn("bucket app: not read as of one moment", listed["backups"][0]["marks"][0])
