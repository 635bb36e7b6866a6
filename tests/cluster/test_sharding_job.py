"""`crema ctl bucket shard` as an operator sees it: the question, refusals, the job, and restarts afterwards."""

import json
import os
import pathlib
import pty
import shutil
import subprocess

from disks import Disk, own_mounts
from harness import wait_until
from imports import checked, content, strong
from serve import SECRET, Served
from shard_case import SLOW_COPIES, SOON, ShardingCase, bucket_of, topology


class Job(ShardingCase):
    def answer(self, node, db, text):
        """Runs the command on a terminal. -> the ended process."""
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, text)
        return subprocess.run(self.words(node.cluster, "ctl", "bucket", "shard", db, "--wait"), stdin=terminal, capture_output=True,
                              text=True, timeout=SOON, check=False)

    def test_it_refuses_or_asks_before_it_begins(self):
        node = self.cluster(1, buckets=[strong(0), strong(1, 1, "slot"), {"name": "plain", "db": 2}])["n1"]
        for db, why in (1, "sharded already"), (2, "strong"), (3, "no such bucket"):
            done = self.answer(node, db, b"y\n")
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertIn(why, done.stderr)
        self.ctl(node, "bucket", "shard", code=2)
        self.ctl(node, "bucket", "shard", 0, "n=1", code=2)
        for number, code in ("many", 2), (0, 2), (1, 2), (-4, 2), (1 << 32, 2), (6, 1), (1024, 1):
            self.assertIn("a power of two", self.ctl(node, "bucket", "shard", 0, f"partitions={number}", "--yes", code=code))
        self.ctl(node, "bucket", "list", "--wait", code=2)
        self.assertIn("{tag}", json.dumps(json.loads(node.ctl("bucket", "shard", 0, "--json").stdout)["warnings"]))
        unasked = subprocess.run(self.words(node.cluster, "ctl", "bucket", "shard", 0), input="y\n", capture_output=True, text=True)
        for done, hint in (unasked, "pass --yes"), (self.answer(node, 0, b"\n"), "nothing is done"):
            self.assertEqual(done.returncode, 1)
            self.assertIn("{tag}", done.stdout)
            self.assertIn(hint, done.stderr)
        self.assertIsNone(topology(node)["sharding"])
        self.assertRegex(self.ctl(node, "bucket", "list"), "db0 .* one-partition\n")
        self.assertIn("bucket db0 is sharded", self.answer(node, 0, b"y\n").stdout)
        self.assertRegex(self.ctl(node, "bucket", "list"), "db0 .* sharded\n")
        self.assertIn("sharded already", self.ctl(node, "bucket", "shard", "db0", "--yes", code=1))

    def test_it_needs_this_release_on_all_members(self):
        cluster = self.cluster(2, start=False, buckets=[strong(0, 2)])
        older = cluster["n2"]
        older.file = cluster.directory / "older.json"
        older.file.write_text(json.dumps({**cluster.config, "peers": {"message_version": 30}}))
        cluster.start()
        refusal = self.ctl(cluster["n1"], "bucket", "shard", 0, code=1)
        self.assertRegex(refusal, "n2 .*(older|release)")
        self.assertNotIn("{tag}", refusal)

    def test_it_needs_room_before_and_while_it_copies(self):
        own_mounts(self)
        cluster = self.cluster(1, start=False, buckets=[strong(0)], storage={"reserve_mb": 16, "memtable_mb": 4}, sync={"mb_per_s_max": 8})
        node, disk = cluster["n1"], Disk(self, cluster.directory / "disk", 300)
        node.entry["data_dir"] = str(disk.path / "node")
        cluster.write_config()
        cluster.start()
        self.add_ballast(node, 30)

        def leave_free(megabytes):
            """Is repeated while a test waits, because the node deletes files in the background."""
            disk.resize(shutil.disk_usage(disk.path).used // 2**20 + megabytes)

        def wait_for_answer(megabytes, text):
            wait_until(lambda: leave_free(megabytes) or text in node.ctl("bucket", "shard", 0, "--json").stderr, SOON, text)

        wait_for_answer(20, "n1 needs about")
        wait_for_answer(200, "pass --yes")
        waiter = self.begin(node, "bucket", "shard", 0, "--yes", "--wait")
        wait_until(lambda: topology(node)["sharding"], SOON, "the job begins")
        wait_until(lambda: leave_free(12) or waiter.poll() is not None, SOON, "the job stops")
        self.check_ends(waiter, 1, "has stopped: a disk has no room")
        self.assertRegex(self.ctl(node, "jobs"), r"failed\): shard bucket db0\n.*\na disk has no room")
        leave_free(200)
        wait_until(lambda: node.ask("SET", "probe", 1) == "OK", SOON, "the node has room again")
        self.ctl(node, "resume")
        self.assertIn("is sharded", self.ctl(node, "jobs", "--watch"))
        self.assertEqual(node.ask("DBSIZE"), 3001)

    def outgrown(self, joining, **settings):
        """Two nodes that hold db 0, on disks that are nearly full. -> the cluster, and the nodes that may join it."""
        own_mounts(self)
        cluster = self.cluster(2, start=False, buckets=[strong(0, 2), {"name": "plain", "db": 1, "n": 2}], partitions=64,
                               storage={"reserve_mb": 8, "memtable_mb": 2}, **settings)
        disks = [Disk(self, cluster.directory / f"disk-{node.name}", 300) for node in cluster]
        for node, disk in zip(cluster, disks):
            node.entry["data_dir"] = str(disk.path / "node")
        cluster.write_config()
        cluster.start()
        self.add_ballast(cluster["n1"], 30)

        def is_low(node, disk):
            """Is repeated, because the node deletes files in the background."""
            disk.resize(shutil.disk_usage(disk.path).used // 2**20 + 14)
            return node.status()["counters"]["disk_level"] > 0
        for node, disk in zip(cluster, disks):
            wait_until(lambda: is_low(node, disk), SOON, f"the disk of {node.name} is nearly full")
        return cluster, [cluster.newcomer(name, cluster["n1"]) for name in joining]

    def join(self, node, newcomer):
        newcomer.start()
        wait_until(lambda: node.ctl("plan", "join", newcomer.name).returncode == 0, SOON, f"{newcomer.name} waits to join")
        self.ctl(node, "commit")
        self.ctl(node, "jobs", "--watch")

    def test_a_db_that_has_outgrown_its_disks_is_sharded_by_the_step_that_the_refusal_names(self):
        cluster, newcomers = self.outgrown(("n3", "n4"))
        node = cluster["n1"]
        wanted = content(node)
        for newcomer, step in zip(newcomers, ("after adding 2 nodes with", "after adding 1 node with")):
            wait_until(lambda: step in self.ctl(node, "bucket", "shard", 0, code=1), SOON, step)
            self.join(node, newcomer)
        self.assertIn("no room for a share of the second copy on n1, n2", self.ctl(node, "bucket", "shard", 0, "--yes", "--wait"))
        wait_until(lambda: not (shown := topology(node))["kept"] and shown["phase"] == "stable", SOON, "the partitions are spread evenly")
        self.assertNotIn("uneven_data", node.status())
        self.assertTrue(content(node) == wanted)

    def test_it_needs_the_newest_release_to_place_the_copy_by_room(self):
        cluster, newcomers = self.outgrown(("n3", "n4"), peers={"message_version": 31})
        for newcomer in newcomers:
            self.join(cluster["n1"], newcomer)
        self.assertRegex(self.ctl(cluster["n1"], "bucket", "shard", 0, "--yes", code=1), "a disk lacks room .*has been upgraded")

    def test_a_node_joins_during_the_job(self):
        cluster = self.unsharded(sync=SLOW_COPIES)
        node = cluster["n1"]
        newcomer = cluster.newcomer("n4", node).start()
        self.add_ballast(node, 2)
        wanted = content(node)
        self.ctl(node, "bucket", "shard", 0, "--yes")
        self.ctl(node, "pause")
        wait_until(lambda: node.ctl("plan", "join", "n4").returncode == 0, SOON, "n4 waits to join")
        newcomer.pause()
        self.ctl(node, "commit")
        self.assertRegex(self.ctl(node, "jobs"), r"(?s): join n4\n.*: shard bucket db0\n")
        self.assertIn("one of them as JOB", self.ctl(node, "cancel", code=1))
        self.assertIn("not paused", self.ctl(node, "resume", topology(node)["job"]["id"], code=1))
        watcher = self.begin(node, "jobs", "--watch")
        self.assertIn("join n4", watcher.stdout.readline())
        self.ctl(node, "resume", topology(node)["sharding"]["id"])
        newcomer.resume()
        self.check_ends(watcher, 0, "bucket db0 is sharded")
        self.assertTrue(content(newcomer.wait_ready()) == wanted)

    def test_it_is_paused_cancelled_and_resumed(self):
        cluster = self.unsharded(sync=SLOW_COPIES)
        node = cluster["n1"]
        self.add_ballast(node, 3)
        wanted = content(node)

        def begin_paused():
            waiter = self.begin(cluster["n2"], "bucket", "shard", 0, "--yes", "--wait", "--json")
            job = wait_until(lambda: topology(node)["sharding"], SOON, "the job begins")["id"]
            self.assertIn("paused", self.ctl(node, "pause", job))
            return waiter, job

        waiter, job = begin_paused()
        self.assertRegex(self.ctl(node, "jobs"), rf"job {job} \(epoch \d+, paused\): shard bucket db0\n.* keys? copied")
        self.assertRegex(self.ctl(node, "status"), rf"sharding +job {job}, bucket db0, paused")
        self.assertIn("being sharded", self.ctl(node, "bucket", "shard", 1, "--yes", code=1))
        self.assertIn(f"allowed: {job}", self.ctl(node, "cancel", job + 1000, code=1))
        self.assertIn("bucket db0 stays in one partition", self.ctl(node, "cancel", job))
        self.check_ends(waiter, 1, '"result":"cancelled"')
        self.assertEqual((bucket_of(node)["transactions"], content(node) == wanted), ("bucket", True))

        waiter, job = begin_paused()
        watcher = self.begin(node, "jobs", "--watch")
        while "paused [" not in watcher.stdout.readline():
            self.assertIsNone(watcher.poll())
        self.ctl(node, "resume", job)
        self.check_ends(waiter, 0, '"result":"done"')
        self.check_ends(watcher, 0, "bucket db0 is sharded")
        self.assertTrue(content(cluster["n3"]) == wanted)

    def test_the_status_suggests_it(self):
        node = self.cluster(2, buckets=[strong(0)])["n1"]
        self.add_ballast(node, 20)
        wait_until(lambda: "`crema ctl bucket shard 0`" in self.ctl(node, "status"), SOON, "the status suggests the command")
        self.shard(node)
        self.assertNotIn("uneven_data", node.status())

    def test_the_space_of_the_old_copy_returns(self):
        node = self.unsharded(1, storage={"memtable_mb": 4})["n1"]
        self.add_ballast(node, 30)

        def megabytes():
            return sum(file.stat().st_size for file in pathlib.Path(node.entry["data_dir"]).rglob("*.sst")) / 1e6

        self.shard(node)
        wait_until(lambda: megabytes() < 45, SOON, "the files hold one copy")
        self.assertEqual(node.ask("DBSIZE"), 3000)


class Afterwards(ShardingCase):
    def test_serve_keeps_its_budget_and_its_command_line(self):
        nodes = Served(self)
        first = nodes.add("--secret", SECRET, "--maxmemory", "4mb").start().wait_ready()
        self.add_ballast(first, 3)
        self.shard(first)
        first.terminate(SOON)
        first.start().wait_ready()
        self.assertNotIn("warn", first.log_text())
        second = nodes.add("--secret", SECRET, "--join", first.address).start().wait_ready(SOON)
        wait_until(lambda: second.ask("DBSIZE") == 300, SOON, "the new node serves db 0")
        self.assertEqual((bucket_of(second)["partitions"], bucket_of(second)["maxmemory_shared"]), (32, True))
        with first.client(db=1) as client:
            checked(client, [("SET", i, bytes(10_000)) for i in range(50)])
            self.assertEqual(len(client.pipeline([("SET", i, bytes(10_000)) for i in range(200)])), 200)
            wait_until(lambda: str(client.call("SET", "more", 1)).startswith("OOM"), SOON, "db 0 counts towards the budget")
            self.assertEqual(first.ask("FLUSHDB"), "OK")
            wait_until(lambda: client.call("SET", "more", 1) == "OK", SOON, "the budget is free again")

    def test_old_and_new_files_work_side_by_side(self):
        cluster = self.unsharded()
        n1, n2, n3 = cluster
        self.add_ballast(n1, 1)
        wanted = content(n1)
        newer = cluster.directory / "newer.json"
        newer.write_text(json.dumps({**cluster.config, "buckets": [{**strong(0, 3, "slot"), "ordered_pipelines": True}, strong(1, 3)]}))
        self.assertIn("crema ctl bucket shard db0", self.ctl(n1, "apply", newer, "--yes", "--wait"))
        self.shard(n1)
        for file in cluster.file, newer:
            self.assertEqual(self.ctl(n1, "apply", file, "--yes", "--wait"), "unchanged: the cluster is as the file says\n")
        self.assertTrue(bucket_of(n1)["ordered_pipelines"])
        n2.file = newer
        for node in n1, n2, n3:
            node.terminate(SOON)
            if node is n3:
                shutil.rmtree(node.entry["data_dir"])
            node.start()
            cluster.wait_ready(SOON)
            self.assertNotIn("does not count", node.log_text())
        n4 = cluster.newcomer("n4", n2).start()
        wait_until(lambda: n1.ctl("plan", "join", "n4").returncode == 0, SOON, "n4 waits to join")
        self.ctl(n1, "commit")
        self.ctl(n1, "jobs", "--watch")
        self.assertTrue(content(n4.wait_ready()) == content(n3) == wanted)
