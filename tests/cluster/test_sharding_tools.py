"""Backups, dumps and imports of a bucket that is sharded before they run, or while they run."""

import json
import shutil
import signal
import subprocess

from harness import wait_until
from imports import Importer, Redis, Writers, checked, content, every_type, strong
from serve import Served
from shard_case import SOON, ShardingCase, bucket_of

KEYS = 2500  # Some pages of a scan.


class Tools(ShardingCase):
    def filled(self):
        cluster = self.unsharded(1)
        self.fill(cluster["n1"], KEYS)
        with cluster["n1"].client(SOON) as client:
            checked(client, every_type("", 300) + every_type("z", 300))
        return cluster, cluster["n1"]

    def begin_tool(self, cluster, *words, environment=None):
        process = self.enterContext(subprocess.Popen(self.words(cluster, *words), cwd=cluster.directory, stdout=subprocess.PIPE,
                                                     stderr=subprocess.PIPE, text=True, env=environment))
        self.addCleanup(process.kill)
        return process

    def check_restores(self, cluster, wanted, *words):
        self.assertEqual(cluster["n1"].ask("FLUSHDB", db=1), "OK")
        self.crema(cluster, "restore", *words, "--bucket", 0, "--into", 1)
        self.assertTrue({(0, key): value for (_, key), value in content(cluster["n1"], (1,)).items()} == wanted, words)

    def test_backups_go_on_across_the_switch(self):
        cluster, node = self.filled()
        directory, states = cluster.directory / "backups", []
        for number in range(1, 5):
            if number == 3:
                self.shard(node)
            with node.client() as client:
                checked(client, [command for i in range(number, 400, 4) for command in (("DEL", f"key:{i}"), ("SET", f"new:{i}", i))])
            states.append(content(node))
            report = self.crema(cluster, "backup", directory)[0].decode()
            self.assertEqual(" 100 are new" in report or " 99 are new" in report, number in (2, 4), report)
        for number in 2, 4:
            self.check_restores(cluster, states[number - 1], directory, "--at", number)
        self.crema(cluster, "backup", directory, "--keep", 1)
        for options in (), ("--sharded",):
            fresh = Served(self)
            target = fresh.add(*options).start().wait_ready()
            self.crema(fresh, "restore", directory, "--bucket", 0, "--into", 0)
            self.assertTrue(content(target) == states[-1], options)

    def test_the_tools_follow_the_chosen_number_of_partitions(self):
        cluster = self.unsharded()
        node, directory = cluster["n1"], cluster.directory / "backups"
        self.fill(node, KEYS)
        self.assertEqual(node.ask("CONFIG", "SET", "cluster-clients", "owners"), "OK")
        wanted = content(node)
        self.assertIn("is sharded: 64 partitions", self.ctl(node, "bucket", "shard", 0, "partitions=64", "--yes", "--wait"))
        self.assertIn("is sharded: 2 partitions", self.ctl(node, "bucket", "shard", 1, "partitions=2", "--yes", "--wait"))
        self.assertEqual([bucket_of(node, db)["partitions"] for db in (0, 1)], [64, 2])
        slots = node.ask("CLUSTER", "SLOTS")
        self.assertEqual((sum(last + 1 - first for first, last, *_ in slots), len({x[2][1] for x in slots})), (16384, 3))
        self.crema(cluster, "backup", directory)
        self.check_restores(cluster, wanted, directory)
        for partitions, restored in (256, [64, 2]), (8, [8, 2]):
            fresh = self.cluster(2, buckets=[strong(0, 2), strong(1, 2)], partitions=partitions)
            wait_until(lambda: all(x.get("exact") for x in fresh["n1"].status()["buckets"]), SOON, "the buckets are known to be empty")
            self.crema(fresh, "restore", directory)
            self.assertEqual([bucket_of(fresh["n1"], db)["partitions"] for db in (0, 1)], restored)
            self.assertTrue(content(fresh["n1"]) == wanted)

    def test_running_backups_and_dumps_are_complete(self):
        cluster, node = self.filled()
        wanted, directory = content(node), cluster.directory
        self.assertEqual(node.ask("ACL", "SETUSER", "scanner", "on", ">secret", "~*", "+@all", "-kv.snapshot"), "OK")
        slowly = ("--rate", 1000)
        tools = [self.begin_tool(cluster, "backup", "snapshots", *slowly),
                 self.begin_tool(cluster, "backup", "scans", *slowly, environment={"CREMA_USER": "scanner", "CREMA_PASSWORD": "secret"}),
                 self.begin_tool(cluster, "dump", "--bucket", 0, "--output", "dump.jsonl", *slowly),
                 self.begin_tool(cluster, "dump", "--bucket", 0, "--output", "dump.rdb", "--format", "rdb", *slowly)]
        begun = "snapshots/0001/*values*", "scans/0001/*values*", "dump.jsonl", "dump.rdb"
        for tool, pattern in zip(tools, begun):
            wait_until(lambda: any("values" in x.name or x.stat().st_size for x in directory.glob(pattern)), SOON, f"{pattern} is begun")
            tool.send_signal(signal.SIGSTOP)
        self.shard(node)
        for tool in tools:
            tool.send_signal(signal.SIGCONT)
        self.check_ends(tools[0], 0, "it has been sharded")
        self.check_ends(tools[1], 1, "it has been sharded")  # Collections can only be saved from snapshots.
        for tool in tools[2:]:
            self.check_ends(tool, 0, "")
        self.check_restores(cluster, wanted, "snapshots")
        scanned = json.loads(next(directory.glob("scans/0001/*.json")).read_text())["buckets"][0]
        self.assertEqual(scanned["keys"] + scanned["missing"], len(wanted))
        self.assertEqual(node.ask("FLUSHALL"), "OK")
        self.crema(cluster, "load", "dump.jsonl")
        self.assertTrue(content(node) == wanted)
        redis = Redis(self)
        redis.kill()
        shutil.copy(directory / "dump.rdb", redis.directory)
        redis.start()
        self.assertTrue(content(redis) == wanted)

    def test_a_live_import_goes_on_across_the_switch(self):
        node, redis = self.unsharded(1)["n1"], Redis(self)
        redis.run(every_type("", 20))
        with Writers(redis) as writers:
            importer = Importer(self, node, redis.url).wait_for("in sync")
            self.shard(node)
            redis.run([("MOVE", "text", 1), ("MOVE", "large hash", 1), ("COPY", "small set", "copy", "DB", 1)])
            writers.wait_for_more()
        importer.wait_for("safe to switch").interrupt()
        self.assertTrue(content(node, (0, 1)) == content(redis, (0, 1)))
