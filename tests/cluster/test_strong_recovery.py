"""Strong buckets with too few owners, and clusters whose data directories were copied: what operators see, and the way out."""

import json
import shutil
import subprocess

import resp
from harness import BINARY, SLOWNESS, ClusterCase, wait_until
from test_sloppy import explained

STRONG = {"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}
RECOVERS = 30 * SLOWNESS


def answers(node, expected, *command):
    wait_until(lambda: node.ask(*command, timeout=RECOVERS) == expected, RECOVERS, f"{command} gives {expected!r}")


def run_to_its_end(node):
    """-> the exit code."""
    code = node.start().process.wait(RECOVERS)
    node.process = None
    return code


class TooFewOwners(ClusterCase):
    def test_writes_fail_and_reads_go_on_until_the_operator_allows_one_copy(self):
        cluster = self.cluster(5, buckets=[STRONG])
        answers(cluster["n1"], "OK", "SET", "k", "old")
        owners = [cluster[row["node"].decode()] for row in explained(cluster["n1"].ask("KV.EXPLAIN", "k"))[1]]
        primary, backups = owners[0], owners[1:]
        for node in backups:
            node.kill()
        wait_until(lambda: primary.status()["counters"]["strong_partitions_read_only"] == 1, RECOVERS, "the backups are dropped")
        self.assert_error(primary.ask("SET", "k", "new"), "NOQUORUM", "too few owners are in sync", "min_in_sync is 2")
        self.assertEqual(primary.ask("GET", "k"), b"old")
        for node in backups:
            self.assertIn(node.name, primary.status()["strong"][0]["waits_for"])
        self.assertEqual(primary.ctl("bucket", "set", "app", "min_in_sync=1").returncode, 0)
        answers(primary, "OK", "SET", "k", "new")

    def test_the_setting_is_checked_and_follows_the_file(self):
        cluster = self.cluster(buckets=[{**STRONG, "min_in_sync": 3}, {"name": "plain", "db": 1}])
        node = cluster["n1"]
        answers(node, "OK", "SET", "k", "v")
        self.assertEqual(node.status()["buckets"][0]["min_in_sync"], 3)
        self.assertIn("min_in_sync = 3 does not fit n = 2", node.ctl("bucket", "set", "app", "n=2").stderr)
        self.assertIn("only in a strong bucket", node.ctl("bucket", "set", "plain", "min_in_sync=2").stderr)
        self.assertIn("the cluster is as the file says", node.ctl("apply", cluster.file).stdout)
        del cluster.config["buckets"][0]["min_in_sync"]
        cluster.write_config()
        self.assertEqual([node.ctl(*words).returncode for words in (("apply", cluster.file), ("commit",))], [0, 0])
        wait_until(lambda: node.status()["buckets"][0]["min_in_sync"] == 2, RECOVERS, "it has the default again")

    def test_without_a_majority_the_status_names_a_command_that_is_accepted(self):
        cluster = self.cluster(buckets=[STRONG])
        node = cluster["n1"]
        answers(node, "OK", "SET", "k", "v")
        cluster["n2"].kill()
        cluster["n3"].kill()
        wait_until(lambda: node.status()["counters"]["agreement_blocked"] == 1, RECOVERS, "the node is blocked")
        status = node.status()
        self.assertIn(status["strong"][0]["waits_for"], status["blocked"])
        command = status["blocked"].split("`")[1].split()
        self.assertEqual(command, "crema ctl force-epoch remove n2 n3".split())
        wait_until(lambda: node.ctl(*command[2:], "--yes").returncode == 0, RECOVERS, "the epoch is forced")
        answers(node, 2, "APPEND", "k", "w")

    def test_a_majority_that_was_removed_by_force_stays_out_until_it_is_detached(self):
        cluster = self.cluster(buckets=[STRONG])
        node, removed = cluster["n1"], [cluster["n2"], cluster["n3"]]
        answers(node, "OK", "SET", "k", "v")
        for each in removed:
            each.kill()
        wait_until(lambda: "MAY BE LOST" in node.ctl("force-epoch", "remove", "n2", "n3").stdout, RECOVERS, "the plan warns")
        wait_until(lambda: node.ctl("force-epoch", "remove", "n2", "n3", "--yes").returncode == 0, RECOVERS, "the epoch is forced")
        self.assertEqual([run_to_its_end(each) for each in removed], [0, 0])
        node.kill()
        self.assertEqual([run_to_its_end(each) for each in removed], [2, 2])
        self.assertIn("crema detach --help", removed[0].log_text())
        cluster.file.write_text(json.dumps(json.loads(cluster.file.read_text()) | {"cluster": "rescue"}))
        for each in removed:
            subprocess.run([BINARY, "detach", "--config", cluster.file, "--node", each.name], capture_output=True, check=True)
            each.start()
        for each in removed:
            each.wait_ready(RECOVERS)
        answers(removed[0], b"v", "GET", "k")

    def test_a_change_that_waits_for_a_dead_member_names_a_plan_that_is_accepted(self):
        cluster = self.cluster(4, buckets=[STRONG, {"name": "plain", "db": 1}], partitions=8)
        node = cluster["n1"]
        answers(node, "OK", "SET", "k", "v")
        cluster["n4"].kill()
        wait_until(lambda: node.ctl("plan", "leave", "n4").returncode == 0 and node.ctl("commit").returncode == 0, RECOVERS, "n4 leaves")
        blocked = wait_until(lambda: node.status().get("blocked"), RECOVERS, "the change is blocked")
        plan = blocked.split("`")[1].split()
        wait_until(lambda: node.ctl("plan", *plan).returncode == 0 and node.ctl("commit").returncode == 0, RECOVERS, f"{plan} is agreed")
        self.assertEqual(node.ctl("jobs", "--watch").returncode, 0)
        self.assertNotIn("blocked", node.status())


class Restarts(ClusterCase):
    def test_buckets_are_created_while_roles_change(self):
        cluster = self.cluster(buckets=[{"name": "shop", "mode": "strong"}], partitions=16)
        answers(cluster["n1"], "OK", "SET", "k", "v")
        for number in range(3):
            cluster["n2"].terminate()
            cluster["n2"].start().wait_ready()
            for node in ("n1", "n3"):
                done = cluster[node].ctl("bucket", "create", f"new-{node}-{number}", "mode=strong")
                self.assertEqual(done.returncode, 0, done.stderr)


class Upgrade(ClusterCase):
    def test_a_replica_with_a_gap_is_repaired_without_an_order(self):
        cluster = self.cluster(buckets=[STRONG])
        answers(cluster["n1"], "OK", "MSET", *[word for i in range(100) for word in (f"k{i}", i)])
        self.assertEqual({node.terminate()[0] for node in cluster}, {0})
        lost = [self.lose_objects(node, 0, 2 if node.name == "n3" else 1000, "gaps-scrubbed") for node in cluster]
        self.assertEqual(lost, [0, 0, 50])
        cluster.start()
        wait_until(lambda: any("n3 holds something else" in node.log_text() for node in cluster), 2 * RECOVERS, "the gap is found")
        wait_until(lambda: self.repair(cluster["n1"])[0] == 0, RECOVERS, "all owners hold the same")
        self.assertEqual(cluster["n3"].ask("EXISTS", *[f"k{i}" for i in range(100)]), 100)


class Wait(ClusterCase):
    def test_it_counts_the_backups_in_sync(self):
        cluster = self.cluster(buckets=[STRONG, {**STRONG, "name": "quick", "db": 1, "durability": "interval"}, {"name": "plain", "db": 2}])
        node = cluster["n1"]
        answers(node, "OK", "SET", "k", "v")
        with node.client(RECOVERS) as client:
            self.assertEqual(client.pipeline([("SET", "k", 1), ("WAIT", 2, 0), ("WAITAOF", 1, 2, 0), ("WAIT", 3, 50), ("GET", "k")]),
                             ["OK", 2, [1, 2], 2, b"1"])
            self.assert_error(client.call("WAIT", 1, -1), "ERR", "timeout is negative")
            cluster["n3"].kill()
            self.assertEqual(client.pipeline([("SET", "k", 2), ("WAIT", 2, 50), ("WAITAOF", 0, 1, 0)]), ["OK", 1, [1, 1]])
            client.socket.sendall(resp.encode(("WAIT", 2, 0)))
            cluster["n3"].start()
            self.assertEqual(client.read_reply(), 2)
        self.assert_error(node.ask("WAITAOF", 1, 1, 0, db=1), "ERR", "fsync", "quick")
        self.assert_error(node.ask("WAIT", 1, 0, db=2), "ERR", "needs a strong bucket")

    def test_a_client_that_hangs_up_while_it_waits_is_forgotten(self):
        node = self.cluster(1, buckets=[STRONG])["n1"]
        with node.client() as client:
            client.socket.sendall(resp.encode(("WAIT", 1, 0)))
            wait_until(lambda: b"cmd=wait" in node.ask("CLIENT", "LIST"), RECOVERS, "the client waits")
        wait_until(lambda: b"connected_clients:1\r" in node.ask("INFO", "clients"), RECOVERS, "its connection is closed")


class CopiedDirectories(ClusterCase):
    def move_and_start(self, cluster):
        data = cluster.directory / "data"
        shutil.copytree(data.rename(cluster.directory / "old"), data)
        for node in cluster:
            node.start()

    def stop_in_good_order(self, cluster):
        self.assertEqual({node.terminate()[0] for node in cluster}, {0})

    def test_copies_of_stopped_nodes_recover_without_help_and_survive_a_crash(self):
        for size in (1, 3):
            cluster = self.cluster(size, buckets=[STRONG])
            answers(cluster["n1"], "OK", "SET", "order", 17)
            self.stop_in_good_order(cluster)
            self.move_and_start(cluster)
            answers(cluster["n1"], 18, "INCR", "order")
            cluster.stop()
            cluster.start()
            answers(cluster["n1"], b"18", "GET", "order")
            cluster.stop()

    def test_copies_of_a_cluster_that_was_never_changed_can_agree_on_a_first_change(self):
        cluster = self.cluster()
        self.stop_in_good_order(cluster)
        self.move_and_start(cluster)
        answers(cluster["n2"], "OK", "ACL", "SETUSER", "app", "on", ">secret")

    def test_the_plan_that_the_status_names_for_a_missing_member_is_accepted(self):
        cluster = self.cluster(buckets=[STRONG])
        node = cluster["n1"]
        answers(node, "OK", "SET", "order", 17)
        self.stop_in_good_order(cluster)
        del cluster.nodes["n3"]
        self.move_and_start(cluster)
        wait_until(lambda: node.ctl("force-epoch", "new-disks", "--yes").returncode == 0, RECOVERS, "the epoch is forced")
        forced = json.loads(node.ask("KV.TOPOLOGY", "SHOW"))["epoch"]
        wait_until(lambda: node.status()["epoch"] >= forced, RECOVERS, "the status is that of the forced epoch")
        cure = wait_until(lambda: node.status()["strong"][0]["waits_for"], RECOVERS, "the status names a cure")
        plan = cure.split("`")[1].replace("NEW_NODE", "n4").split()
        cluster.newcomer("n4", node).start()
        wait_until(lambda: node.ctl("plan", *plan).returncode == 0 and node.ctl("commit").returncode == 0, RECOVERS, f"{plan} is agreed")
        answers(node, 18, "INCR", "order")

    def test_copies_of_killed_nodes_name_the_command_that_recovers(self):
        cluster = self.cluster(buckets=[STRONG])
        node = cluster["n1"]
        answers(node, "OK", "SET", "order", 17)
        cluster.stop()
        self.move_and_start(cluster)
        wait_until(lambda: "crema ctl force-epoch new-disks" in node.ctl("status").stdout, RECOVERS, "the status names the command")
        wait_until(lambda: "MAY BE LOST" in node.ctl("force-epoch", "new-disks").stdout, RECOVERS, "it says what may be lost")
        wait_until(lambda: node.ctl("force-epoch", "new-disks", "--yes").returncode == 0, RECOVERS, "the epoch is forced")
        answers(cluster["n2"], b"17", "GET", "order")
        wait_until(lambda: "blocked" not in json.loads(node.ctl("status", "--json").stdout), RECOVERS, "the status is clear")
