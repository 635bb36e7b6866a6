"""A dump that meets a full disk, a stopped reader or a refusal never passes for a whole one."""

import re
import resource
import select
import shlex
import signal
import subprocess

from harness import BINARY, SLOWNESS, wait_until
from test_dump import DumpCase
from test_gray_failures import APP


class Failures(DumpCase):
    def single(self, buckets=(APP,)):
        cluster = self.cluster(1, buckets=[{**bucket, "n": 1} for bucket in buckets], partitions=8)
        wait_until(lambda: all(cluster["n1"].ask("DBSIZE", db=db) == 0 for db in range(len(buckets))), 30 * SLOWNESS, "the buckets serve")
        return cluster, cluster["n1"]

    def with_dbs(self, count):
        return self.single([{"name": f"b{db}", "db": db} for db in range(count)])

    def on_full_disk(self, cluster, size, *words):
        def limit():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (size, size))

        done = subprocess.run(self.words(cluster, "dump", *words), cwd=cluster.directory, capture_output=True, text=True,
                              preexec_fn=limit, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stderr

    def resume(self, cluster, told, code=0):
        words = shlex.split(re.search("to go on[^:]*: crema (.*)", told)[1])
        done = subprocess.run([BINARY, *words], cwd=cluster.directory, capture_output=True, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout, done.stderr.decode()

    def blocked(self, cluster, *words):
        dump = self.enterContext(subprocess.Popen(self.words(cluster, "dump", *words), stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(dump.kill)
        self.assertTrue(select.select([dump.stdout], [], [], 30 * SLOWNESS)[0])
        return dump

    def test_a_forbidden_bucket_is_marked_also_by_a_resumed_dump(self):
        cluster, node = self.with_dbs(3)
        self.fill(node, 10)
        self.fill(node, 1000, db=2)
        self.assertEqual(node.ask("SET", "crema:import", "x"), "OK")
        self.assertEqual(node.ask("ACL", "SETUSER", "default", "bucket:0", "bucket:2"), "OK")
        told = self.resume(cluster, self.on_full_disk(cluster, 5000, "--output", "d"), code=1)[1]
        lines = (cluster.directory / "d").read_text()
        self.assertEqual(len(self.keys_in(lines)), 1001)
        for mark in "bucket b1: keys may be missing: NOPERM", "bucket b0: an import was unfinished":
            self.assertEqual((told.count(mark), lines.count(mark)), (1, 1), told)
        for cursor in "b0:1,error=%4", "b0:1,other=x", "b0:,error=x":
            self.crema(cluster, "dump", "--cursor", cursor, code=2)

    def test_an_import_is_noticed_whatever_keys_are_dumped(self):
        cluster, node = self.single()
        self.assertEqual(node.ask("SET", "crema:import", "x"), "OK")
        self.assertIn("an import was unfinished", self.crema(cluster, "dump", "--match", "a*", "--quiet")[1])

    def test_the_disk_fills_at_the_first_or_last_bytes(self):
        cluster, node = self.with_dbs(2)
        self.fill(node, 100)
        for form in "json", "resp":
            whole = self.crema(cluster, "dump", "--format", form, "--output", "-")[0]
            for size in 2, 1000, *range(len(whole) - 5, len(whole)):
                self.resume(cluster, self.on_full_disk(cluster, size, "--format", form, "--output", "d"))
                written = (cluster.directory / "d").read_bytes()
                self.assertEqual((written[:100], written.count(b"key:")), (whole[:100], 100), size)
                self.assertEqual(self.crema(cluster, "load", "d", "--quiet")[1], "")

    def test_an_old_file_stays_until_there_are_keys_to_write(self):
        cluster, node = self.with_dbs(1)
        self.assertEqual(node.ask("ACL", "SETUSER", "default", "-scan", "-kv.scan"), "OK")
        (cluster.directory / "d").write_text("old")
        for form in "json", "resp", "rdb":
            self.crema(cluster, "dump", "--bucket", 0, "--format", form, "--output", "d", code=1)
            self.assertEqual((cluster.directory / "d").read_text(), "old")

    def test_a_broken_pipe_gives_no_cursor(self):
        cluster, node = self.single()
        self.fill(node, 5000)
        dump = self.blocked(cluster)
        dump.stdout.read(100_000)
        dump.stdout.close()
        told = dump.stderr.read()
        self.assertEqual((dump.wait(), b"--cursor" in told, b"run it again" in told), (1, False, True), told)

    def test_an_interrupted_pipe_ends_with_a_whole_record(self):
        cluster, node = self.single([{"name": "first", "db": 0}, {**APP, "db": 1}])
        for _ in range(60):
            node.ask("RPUSH", "list", *["x" * 1000] * 100, db=1)
        for form in "json", "resp":
            dump = self.blocked(cluster, "--format", form)
            begun = dump.stdout.read(100_000)
            dump.terminate()
            begun += dump.stdout.read()
            rest = self.resume(cluster, dump.stderr.read().decode())[0]
            self.assertEqual(self.crema(cluster, "load", "-", "--quiet", given=begun + rest)[1], "")
            self.assertEqual(node.ask("LLEN", "list", db=1), 6000)

    def test_a_blocked_dump_keeps_its_snapshot_in_use(self):
        def calls():
            return re.search(rb"cmdstat_kv.snapshot\S*calls=\d+", node.ask("INFO", "commandstats"))[0]

        cluster, node = self.single()
        self.fill(node, 2000, size=100)
        dump = self.blocked(cluster)
        before = calls()
        wait_until(lambda: calls() != before, 50, "the snapshot is used")
        self.assertEqual(len(dump.communicate()[0].splitlines()), 2000)

    def test_a_dump_ends_although_its_snapshots_keep_ending(self):
        cluster, node = self.single()
        self.fill(node, 14_000, size=30)
        dump, tries, lines = self.blocked(cluster), 0, 0
        for line in dump.stdout:
            tries, lines = (tries + 1, 0) if b'"key:0"' in line else (tries, lines + 1)
            if lines == 2000 * tries:  # Each try gets further than the one before.
                node.ask("APPEND", "key:0", "x")
                for _ in range(8):  # These end all earlier snapshots.
                    node.ask("KV.SNAPSHOT", 0, "OPEN")
        self.assertIn(b"keys may be missing: its snapshot has ended 5 times", dump.stderr.read())
        self.assertEqual(dump.wait(), 1)

    def test_formats_without_siblings_say_so(self):
        cluster, node = self.single([{"name": "carts", "db": 0, "conflict": "siblings"}])
        for value in "bread", "milk":
            node.ask("KV.PUT", "cart", value)
        for form in "json", "resp", "rdb":
            self.assertEqual("has siblings in 1 key" in self.crema(cluster, "dump", "--format", form, "--quiet")[1], form != "json")
