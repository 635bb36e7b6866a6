"""`crema backup` and `crema restore`: a cluster that is written to comes back, on another number of nodes."""

import json
import os
import shutil
import signal
import subprocess
import time

import workload
from harness import BINARY, SLOWNESS, amount, shortened, wait_until
from test_dump import BUCKETS, ODD_KEYS, DumpCase

ONE_BUCKET = [{"name": "default", "db": 0, "n": 1, "r": 1, "w": 1}]


class BackupCase(DumpCase):
    def content(self, node, db):
        """Of all keys: the values, newest first, and the moments when they expire."""
        with node.client(timeout=30 * SLOWNESS, db=db) as client:
            keys = client.call("KEYS", "*")
            told = client.pipeline([("KV.VERSION", key, "VALUES") for key in keys])
        return {key: (values, moments) for key, (_, values, moments) in zip(keys, told)}

    def point(self, directory, number):
        return json.loads((directory / f"{number:04}" / "backup.json").read_text())

    def size(self, directory, number):
        return sum(file.stat().st_size for file in (directory / f"{number:04}").iterdir())


class RoundTrip(BackupCase):
    TIMEOUT = 300
    COUNT = amount(2000, 700)

    def fill_all(self, cluster):
        soon = int(time.time() * 1000) + 1_000_000
        for bucket in BUCKETS:
            with cluster["n1"].client(db=bucket["db"]) as client:
                odd = [("SET", key, bytes(reversed(key))) for key in ODD_KEYS]
                plain = [("SET", f"k{i}", f"{bucket['name']} {i}" * 10) for i in range(self.COUNT)]
                self.assertEqual(set(client.pipeline([*odd, *plain, ("SET", "brief", "x", "PXAT", soon)])), {"OK"})
        with cluster["n2"].client(db=1) as client:
            client.pipeline([("KV.PUT", "cart", "milk"), ("KV.PUT", "cart", b"\xff"), ("KV.PUT", "cart", "tea", "PXAT", soon)])

    @shortened
    def test_a_cluster_under_load_comes_back_on_one_node(self):
        source = self.serving()
        self.fill_all(source)
        before = [self.content(source["n1"], bucket["db"]) for bucket in BUCKETS]
        load = workload.Load(list(source), 500, self.seed, prefix="load")
        load.start()
        wait_until(load.all_written, 30 * SLOWNESS, "all keys are written")
        written = dict(load.ledger.acked)
        directory = source.directory / "backups"
        self.crema(source, "backup", directory)
        load.stop()
        self.assertEqual(directory.stat().st_mode & 0o77, 0)
        self.assertEqual({file.stat().st_mode & 0o77 for file in directory.rglob("*")}, {0})

        target = self.cluster(1, buckets=ONE_BUCKET)
        told, _ = self.crema(target, "restore", directory)
        self.assertIn(b"bucket carts: %d keys, into a new bucket; 1 instead of 3 copies" % (self.COUNT + 9), told)
        for bucket, expected in zip(BUCKETS, before):
            found = self.content(target["n1"], bucket["db"])
            loaded = {key: found.pop(key) for key in list(found) if key.startswith(b"load-")}
            self.assertEqual(found, expected, bucket["name"])
            if bucket["db"] == 0:
                for key, version in written.items():
                    self.assertIsNone(load.ledger.complaint(key, loaded.get(key.encode(), [[None]])[0][0], version))
        self.assertEqual(target["n1"].ask("KV.GET", "cart", db=1)[1], [b"tea", b"\xff", b"milk"])
        now = {b["name"]: b for b in target["n1"].status()["buckets"]}
        self.assertEqual((now["app"]["transactions"], now["feed"]["mode"], now["carts"]["conflict"]), ("bucket", "causal", "siblings"))

    @shortened
    def test_the_next_backup_holds_what_has_changed_and_each_can_be_restored(self):
        source = self.serving()
        self.fill_all(source)
        directory = source.directory / "backups"
        self.crema(source, "backup", directory)
        first = [self.content(source["n1"], bucket["db"]) for bucket in BUCKETS]
        for bucket in BUCKETS:
            with source["n2"].client(db=bucket["db"]) as client:
                client.pipeline([("SET", "k7", "new"), ("SET", "another", "new"), ("DEL", "k8")])
        source["n3"].ask("KV.PUT", "cart", "bread", db=1)
        told, _ = self.crema(source, "backup", directory)
        self.assertIn(b"11 are new or changed, and 5 gone", told)
        self.assertLess(10 * self.size(directory, 2), self.size(directory, 1))
        second = [self.content(source["n1"], bucket["db"]) for bucket in BUCKETS]

        target = self.cluster(4, buckets=[{"name": "default", "db": 0}])
        self.crema(target, "restore", directory, "--at", 1)
        self.assertEqual([self.content(target["n4"], bucket["db"]) for bucket in BUCKETS], first)
        for bucket in BUCKETS:
            target["n1"].ask("FLUSHDB", db=bucket["db"])
        self.crema(target, "restore", directory)
        self.assertEqual([self.content(target["n4"], bucket["db"]) for bucket in BUCKETS], second)

        # The older one goes, and what the newer one needs of it stays.
        source["n1"].ask("SET", "k9", "newest")
        self.crema(source, "backup", directory, "--keep", 2)
        self.assertEqual(sorted(folder.name for folder in directory.iterdir()), ["0002", "0003"])
        self.crema(source, "backup", directory, "--check")
        self.crema(target, "restore", directory, "--at", 2, "--bucket", "carts", "--into", "carts-before")
        self.assertEqual(self.content(target["n2"], 5), second[1])

    def test_what_has_expired_stays_away(self):
        source, soon = self.cluster(1), int(4000 * SLOWNESS)
        with source["n1"].client(db=1) as client:
            client.pipeline([("SET", "a", "1", "PX", soon), ("SET", "b", "2"), ("KV.PUT", "b", "3", "PX", soon)])
        directory = source.directory / "backups"
        self.crema(source, "backup", directory)
        self.assertEqual([b["keys"] for b in self.point(directory, 1)["buckets"]], [0, 2])
        wait_until(lambda: source["n1"].ask("KV.GET", "b", db=1)[1] == [b"2"], 10 * SLOWNESS, "both have expired")
        source["n1"].ask("FLUSHDB", db=1)
        _, told = self.crema(source, "restore", directory)
        self.assertIn("1 keys have expired", told)
        self.assertEqual(self.content(source["n1"], 1), {b"b": ([b"2"], [-1])})


class Interrupted(BackupCase):
    TIMEOUT = 240
    COUNT = 30_000

    def begin(self, cluster, *words):
        return subprocess.Popen(self.words(cluster, *words), cwd=cluster.directory, stdout=subprocess.DEVNULL,
                                stderr=subprocess.PIPE, text=True)

    def begun(self, directory, number):
        """Does it write the values of a bucket?"""
        return any(file.stat().st_size > 0 for file in directory.glob(f"{number:04}/*values*"))

    def test_after_ctrl_c_both_go_on_where_they_were(self):
        cluster = self.cluster()
        self.fill(cluster["n1"], 1000, db=1)
        directory = cluster.directory / "backups"
        self.crema(cluster, "backup", directory)
        self.fill(cluster["n1"], self.COUNT)
        with self.begin(cluster, "backup", directory) as backup:
            wait_until(lambda: self.begun(directory, 2), 30 * SLOWNESS, "the backup has begun", every=0.001)
            backup.send_signal(signal.SIGINT)
            told = backup.stderr.read()
        self.assertEqual(backup.returncode, 1)
        self.assertIn("interrupted", told)
        listed, _ = self.crema(cluster, "backup", directory, "--list")
        self.assertIn(b"interrupted", listed)

        told, _ = self.crema(cluster, "backup", directory)
        changed = int(told.split(b"of which ")[1].split()[0])
        self.assertTrue(0 < changed < self.COUNT, "what it has already is not read again")
        target = self.cluster(1, buckets=ONE_BUCKET)
        with self.begin(target, "restore", directory) as restore:
            wait_until(lambda: target["n1"].ask("RANDOMKEY") is not None, 30 * SLOWNESS, "the restore has begun", every=0.001)
            restore.send_signal(signal.SIGINT)
            told = restore.stderr.read()
        self.assertIn("to go on: crema restore", told)
        words = told.split("to go on: crema ", 1)[1].split()
        subprocess.run([BINARY, *words], cwd=target.directory, check=True, capture_output=True, timeout=100 * SLOWNESS)
        self.check_filled(target["n1"], self.COUNT)
        self.check_filled(target["n1"], 1000, db=1)

    def test_a_killed_backup_and_a_killed_node_lose_nothing(self):
        cluster = self.cluster()
        self.fill(cluster["n1"], self.COUNT)
        directory = cluster.directory / "backups"
        with self.begin(cluster, "backup", directory) as backup:
            wait_until(lambda: self.begun(directory, 1), 30 * SLOWNESS, "the backup has begun", every=0.001)
            backup.kill()
        _, told = self.crema(cluster, "restore", directory, code=1)
        self.assertIn("has no complete backup", told)
        with self.begin(cluster, "backup", directory) as backup:
            wait_until(lambda: self.begun(directory, 2), 30 * SLOWNESS, "the next one has begun", every=0.001)
            cluster["n1"].kill()
            for line in backup.stderr:
                self.assertRegex(line, r"^\[[#-]+\] +\d+ % ", "it tells nothing but its progress")
        self.assertEqual(backup.returncode, 0)
        cluster["n2"].ask("FLUSHDB", timeout=60 * SLOWNESS)
        self.crema(cluster, "restore", directory)
        self.check_filled(cluster["n3"], self.COUNT)
        self.assertEqual([*directory.rglob("*.unfinished")], [])


class Refused(BackupCase):
    TIMEOUT = 180

    def test_a_node_that_is_not_ready_is_named(self):
        cluster = self.cluster(start=False)
        node = cluster["n1"].start()
        wait_until(lambda: node.ask("KV.READY"), 10 * SLOWNESS, "the node answers")
        _, told = self.crema(cluster, "backup", cluster.directory / "backups", code=1)
        self.assertIn(f"{node.host}:{node.port} is not ready: ", told)

    def test_damaged_and_missing_files_are_named_before_anything_is_written(self):
        cluster = self.cluster()
        self.fill(cluster["n1"], 1000)
        directory = cluster.directory / "backups"
        self.crema(cluster, "backup", directory)
        cluster["n1"].ask("SET", "key:1", "new")
        cluster["n1"].ask("SET", "another", "new")
        self.crema(cluster, "backup", directory)
        cluster["n1"].ask("FLUSHDB")
        changed = directory / "0002" / "default-1.values.zst"
        bytes_before = changed.read_bytes()
        changed.write_bytes(bytes_before[:-1] + bytes([bytes_before[-1] ^ 1]))
        _, told = self.crema(cluster, "restore", directory, code=1)
        self.assertIn("0002/default-1.values.zst is damaged", told)
        self.assertIn("allowed: --at 1, ", told)
        checked = self.crema(cluster, "backup", directory, "--check", code=1)[0].decode()
        self.assertIn("backup 1 is whole\nbackup 2 has failed the check\n", checked)
        self.assertRegex(checked, "the newest complete, intact backup was begun at .*, and has 1000 keys")
        changed.write_bytes(bytes_before)
        (directory / "0001" / "default-1.keys.zst").unlink()
        _, told = self.crema(cluster, "restore", directory, code=1)
        self.assertIn("0001/default-1.keys.zst is missing", told)
        self.assertIsNone(cluster["n1"].ask("RANDOMKEY"))

        self.fill(cluster["n1"], 500)  # The next backup does not need what is lost.
        _, told = self.crema(cluster, "backup", directory)
        self.assertIn("0001/default-1.keys.zst is missing: this backup gets all keys of bucket default anew", told)
        cluster["n1"].ask("FLUSHDB")
        self.crema(cluster, "restore", directory)
        self.check_filled(cluster["n1"], 500)

    def test_no_harm_to_any_one_file_goes_unnoticed(self):
        cluster = self.cluster(1, buckets=ONE_BUCKET)
        directory = cluster.directory / "backups"
        for value in ("old", "new"):
            cluster["n1"].ask("MSET", "balance", value, value, 1)
            self.crema(cluster, "backup", directory)
        cluster["n1"].ask("FLUSHDB")
        files = sorted(directory.glob("*/*"))
        self.assertEqual(len(files), 6)
        for file in files:
            whole = file.read_bytes()
            for harmed in (whole[:-3] + bytes([whole[-3] ^ 1]) + whole[-2:], whole[:len(whole) // 2], None):
                file.unlink() if harmed is None else file.write_bytes(harmed)
                for words in (("backup", directory, "--check"), ("restore", directory)):
                    self.assertIn(str(file.relative_to(directory)), self.crema(cluster, *words, code=1)[1])
                file.write_bytes(whole)
        self.assertIsNone(cluster["n1"].ask("RANDOMKEY"))

    def test_a_cluster_that_is_founded_again_needs_another_directory(self):
        cluster = self.cluster(1, buckets=ONE_BUCKET)
        node, directory = cluster["n1"], cluster.directory / "backups"
        for is_wiped, code in ((False, 0), (False, 0), (True, 1)):
            node.kill()
            if is_wiped:
                shutil.rmtree(node.entry["data_dir"])
            node.start().wait_ready()
            wait_until(lambda: node.status()["founding_id"], 30 * SLOWNESS, "the node knows its founding")
            told = self.crema(cluster, "backup", directory, code=code)[1]
        self.assertIn("a directory for each cluster", told)

    def test_db_numbers_and_the_password_come_back(self):
        source = self.cluster(1, buckets=[{"name": name} for name in ("app", "sessions", "cache")])
        for db in range(3):
            source["n1"].ask("SET", "db", db, db=db)
        source["n1"].ask("ACL", "SETUSER", "web", "on", ">pw")
        source["n1"].ask("CONFIG", "SET", "requirepass", "secret")
        directory = source.directory / "backups"
        subprocess.run(self.words(source, "backup", directory), env={**os.environ, "CREMA_PASSWORD": "secret"},
                       check=True, capture_output=True)
        target = self.cluster(1, buckets=ONE_BUCKET)
        self.assertIn(b"db 3 instead of 0", self.crema(target, "restore", directory)[0])
        with target["n1"].client() as client:
            self.assert_error(client.call("GET", "db"), "NOAUTH")
            commands = [("AUTH", "secret"), ("SELECT", 1), ("GET", "db"), ("SELECT", 2), ("GET", "db"), ("AUTH", "web", "pw")]
            self.assertEqual(client.pipeline(commands), ["OK", "OK", b"1", "OK", b"2", "OK"])

    def test_what_is_there_is_not_replaced_unasked(self):
        cluster = self.cluster()
        self.fill(cluster["n1"], 100)
        directory = cluster.directory / "backups"
        self.crema(cluster, "backup", directory)
        cluster["n1"].ask("MSET", "key:1", "new", "another", "one")
        _, told = self.crema(cluster, "restore", directory, code=1)
        self.assertIn("bucket default has keys already, and nothing was changed (allowed: --overwrite", told)
        self.assertEqual(cluster["n1"].ask("GET", "key:1"), b"new")
        self.crema(cluster, "restore", directory, "--overwrite")
        self.check_filled(cluster["n1"], 100)
        self.assertEqual(cluster["n1"].ask("GET", "another"), b"one")

        other = self.cluster(1, cluster="other", buckets=[{"name": "carts", "db": 0, "n": 1, "r": 1, "w": 1}])
        _, told = self.crema(other, "restore", directory, code=1)
        self.assertIn("bucket carts is of another kind here: eventual, conflict: lww; in the backup: eventual, conflict: siblings", told)
        _, told = self.crema(other, "backup", directory, code=1)
        self.assertIn("has backups of the cluster demo, and this is other", told)
        _, told = self.crema(other, "backup", other.directory, code=1)
        self.assertIn("has other files, and no backup", told)
        self.crema(other, "restore", directory, "--into", "x", code=2)

    def test_users_come_back_with_their_passwords(self):
        cluster = self.cluster(1)
        cluster["n1"].ask("ACL", "SETUSER", "shop", "on", ">secret", "~cart:*", "+@read", "bucket:carts")
        directory = cluster.directory / "backups"
        self.crema(cluster, "backup", directory)
        self.assertNotIn("secret", (directory / "0001" / "backup.json").read_text())
        target = self.cluster(buckets=[{"name": "default", "db": 0}])
        self.crema(target, "restore", directory)
        carts = target["n1"].status()["buckets"][1]
        self.assertEqual([carts[field] for field in ("n", "r", "w")], [3, 2, 2], "one node had no room for more than one copy")
        self.assertEqual(target["n1"].ask("AUTH", "shop", "secret"), "OK")
        self.assertEqual(target["n1"].ask("ACL", "LIST"), cluster["n1"].ask("ACL", "LIST"))
