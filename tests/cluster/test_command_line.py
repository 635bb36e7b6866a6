"""What operators type: addresses, files as people write them, and single nodes of a local cluster."""

import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import unittest

from harness import BINARY, SLOWNESS, ClusterCase, wait_until
from network import own_namespace

CHANGE = 60 * SLOWNESS


def runs(pid):
    """Not one that has ended, and whose parent does not care."""
    command = pathlib.Path(f"/proc/{pid}/cmdline")
    return command.exists() and command.read_bytes() != b""


class CommandLine(ClusterCase):
    TIMEOUT = 240

    def crema(self, cwd, *words, code=0, seconds=60.0):
        """-> what the command has said, on both outputs."""
        done = subprocess.run([BINARY, *map(str, words)], cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=seconds * SLOWNESS, check=False)
        self.assertEqual(done.returncode, code, f"crema {' '.join(map(str, words))}\n{done.stdout}")
        return done.stdout

    def local_cluster(self, size=3, first_port=None):
        """Run by `crema cluster` from ./crema-run, and stopped after the test whatever happens."""
        cluster = self.cluster(size, start=False)
        if first_port is not None:
            cluster.config["nodes"][0]["resp_port"] = first_port
            cluster.write_config()
        self.addCleanup(self.kill_all, cluster.directory / "crema-run")
        self.crema(cluster.directory, "cluster", "up", cluster.file)
        return cluster

    def kill_all(self, directory):
        for path in pathlib.Path(directory).glob("*.pid"):
            pid = int(path.read_text())
            command = pathlib.Path(f"/proc/{pid}/cmdline")
            if command.exists() and str(directory.parent).encode() in command.read_bytes():
                os.kill(pid, signal.SIGKILL)


class Usage(CommandLine):
    def said(self, *words, code=0):
        return self.crema(self.directory(), *words, code=code)

    def test_a_typo_gets_a_suggestion(self):
        for line, guess in [("bakcup", "backup"), ("ctl stauts", "status"), ("ctl --json stauts", "status"), ("help ctl rnig", "ring"),
                            ("jobs", "ctl jobs"), ("get k --adress a:1", "--address"), ("put --adress=a:1", "--address"),
                            ("ctl --adress a:1 status", "--address"), ("ctl bucket craete b", "create"), ("dump --format jsno", "json"),
                            ("ctl explain", "crema explain"), ("get k --port 1", "--address"), ("get k -n 1", "--bucket")]:
            self.assertIn(f'did you mean "{guess}"?', self.said(*line.split(), code=2), line)
        for line in ["zzzzzz", "get k -x", "get k --zzzzzz=hunter2"]:
            self.assertNotRegex(self.said(*line.split(), code=2), "did you mean|hunter2")

    def test_errors_hide_the_notation_of_the_parser(self):
        self.assertIn('crema: "delete" is unknown', self.said("ctl", "bucket", "delete", "x", code=2))
        self.assertIn('"soon" is not a value that --wait takes', self.said("ctl", "ok-to-stop", "--wait", "soon", code=2))

    def test_an_empty_choice_does_not_widen_what_is_overwritten(self):
        for line in ["restore saved --exact --yes --bucket", "restore saved --overwrite --bucket shop --into", "load keys.jsonl --bucket",
                     "import dump.rdb --flush --db", "import dump.rdb --bucket", "detach --config copy.json --node"]:
            self.assertIn(f"{line.split()[-1]} is empty", self.said(*line.split(), "", code=2), line)

    def test_help_is_a_command_too(self):
        for words in [(), ("ctl",), ("ctl", "plan"), ("put",), ("status",)]:
            self.assertEqual(self.said("help", *words), self.said(*words, "--help"))

    def test_every_help_page_fits_100_columns_and_has_no_notation_of_the_parser(self):
        pages: list[tuple[str, ...]] = [()]
        for words in pages:
            page = self.said("help", *words)
            self.assertNotRegex(page, r"\bU?INT\b|\bTEXT\b|REQUIRED|Needs:|Excludes:|Env:|Option Group")
            self.assertEqual([line for line in page.splitlines() if len(line) > 100 and not line.startswith("  crema ")], [])
            if " COMMAND [OPTIONS]" in page:
                pages += [(*words, x) for x in re.findall(r"^  ([a-z][a-z-]*)  ", page, re.MULTILINE) if x not in ("help", "sim")]
        self.assertIn(("ctl", "force-epoch"), pages)
        self.assertNotIn("Other commands", self.said("help", "ctl"), "each command of ctl has a group")

    def test_help_keeps_the_facts_of_an_option(self):
        page = " ".join(self.said("help", "dump").split())
        for fact in ["--cert FILE The client certificate (environment: CREMA_CERT; needs --cacert and --key)",
                     "(default: 30; allowed: 1 to 86400)", "(default: json; allowed: json, resp, rdb, rdb-valkey)", "(not with --follow)"]:
            self.assertIn(fact, page)

    def test_shorthands_and_options_before_the_command(self):
        node = self.cluster(1)["n1"]
        there = ("--address", f"{node.host}:{node.port}")
        self.said("set", "help", "status", *there)
        self.assertEqual(self.said(*there, "get", "help"), "status\n")
        for words in [("status", *there, "--json"), ("ctl", *there, "status", "--json"), ("ctl", "--json", *there, "status")]:
            self.assertEqual(json.loads(self.said(*words))["node"], "n1")

    def test_the_status_needs_no_other_right(self):
        node = self.cluster(1)["n1"]
        self.assertEqual(node.ask("ACL", "SETUSER", "watcher", "on", ">secret", "+kv.status"), "OK")
        self.assertRegex(self.said("status", "--address", f"redis://watcher:secret@{node.host}:{node.port}"), r"\AOK: ")

    def test_a_repair_takes_one_order(self):
        self.assertIn("--pause", self.said("ctl", "repair", "--pause", "--cancel", code=2))

    def test_the_durations_of_a_backup_have_one_syntax(self):
        for text in ["0", "90", "90m", "8D", "8 d", "+5m", "1h30m", "2 weeks"]:
            self.said("backup", "--late-after", text, "--help")
        for option, text in [("--late-after", "1h30"), ("--late-after", "3651d"), ("--every", "0"), ("--every", "soon")]:
            self.assertIn("is not a duration", self.said("backup", "saved", "--follow", option, text, code=2))


class Addresses(CommandLine):
    def test_a_port_without_a_host_is_refused_with_the_cause(self):
        for words in [("get", "k"), ("put", "k", "v"), ("ctl", "status"), ("ctl", "plan", "leave", "n1")]:
            told = self.crema(self.directory(), *words, "--address", "23001", code=2)
            self.assertIn('--address: "23001" is a port without a host (allowed: HOST:PORT, as in 127.0.0.1:23001)', told)
        self.assertIn("--from: ", self.crema(self.directory(), "config", "show", "--from", "23001", code=2))

    def test_the_next_node_is_asked_if_one_is_stopped_frozen_or_drained(self):
        cluster = self.cluster()
        nodes = ",".join(f"127.0.0.1:{node.port}" for node in cluster)
        cluster["n2"].ctl("drain", "n1")
        self.crema(cluster.directory, "put", "drained", "1", "--address", nodes)
        cluster["n1"].terminate()
        self.crema(cluster.directory, "put", "stopped", "2", "--address", nodes)
        self.assertEqual(json.loads(self.crema(cluster.directory, "ctl", "status", "--json", "--address", nodes))["node"], "n2")
        cluster["n1"].start()
        cluster.wait_ready()
        cluster["n1"].pause()
        cluster.wait_down("n1", 20 * SLOWNESS)
        self.assertEqual(self.crema(cluster.directory, "get", "drained", "--address", nodes), "1\n")
        self.assertEqual(self.crema(cluster.directory, "get", "stopped", "--address", nodes), "2\n")
        self.assertIn('"n2"', self.crema(cluster.directory, "ctl", "status", "--json", "--address", nodes))

    def test_what_no_node_can_do_is_said_of_each(self):
        cluster = self.cluster(2)
        nodes = [f"127.0.0.1:{node.port}" for node in cluster]
        cluster.stop()
        told = self.crema(cluster.directory, "get", "k", "--address", nodes[0], "--address", nodes[1], code=1)
        for where in nodes:
            self.assertIn(f"cannot connect to {where}", told)

    def test_without_an_address_the_others_of_the_local_cluster_are_asked_as_well(self):
        with own_namespace(self):  # The default port is free there.
            cluster = self.local_cluster(first_port=6401)
            self.crema(cluster.directory, "put", "greeting", "hello")
            self.crema(cluster.directory, "cluster", "stop", "n1")
            self.assertEqual(self.crema(cluster.directory, "get", "greeting"), "hello\n")
            self.assertIn("n1", self.crema(cluster.directory, "ctl", "status"))
            self.assertIn("cannot connect to 127.0.0.1:6401", self.crema(self.directory(), "get", "greeting", code=1))
            self.crema(cluster.directory, "cluster", "down")

    def test_without_an_address_no_command_goes_on_to_another_cluster(self):
        with own_namespace(self):
            cluster = self.local_cluster(first_port=6401)
            other = subprocess.Popen([BINARY, "serve"], cwd=self.directory(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.addCleanup(other.wait)
            self.addCleanup(other.kill)
            self.crema(cluster.directory, "ctl", "ok-to-stop", "--wait", 50, "--address", "127.0.0.1:6379")
            self.crema(cluster.directory, "put", "greeting", "hello")
            self.crema(cluster.directory, "cluster", "stop", "n1")
            self.assertRegex(self.crema(cluster.directory, "get", "greeting"), r"^note: this goes to the cluster at \S+:6401.*\nhello\n$")
            self.crema(cluster.directory, "cluster", "down")

    def test_without_an_address_a_silent_node_on_the_usual_port_is_not_replaced_by_another_cluster(self):
        with own_namespace(self), socket.create_server(("127.0.0.1", 6401)):
            directory = self.directory()
            other = subprocess.Popen([BINARY, "serve"], cwd=directory, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.addCleanup(other.wait)
            self.addCleanup(other.kill)
            self.crema(directory, "ctl", "ok-to-stop", "--wait", 50, "--address", "127.0.0.1:6379")
            self.assertIn("goes to the cluster at 127.0.0.1:6401, not to the other one on this machine (--address 127.0.0.1:6379)",
                          self.crema(directory, "put", "greeting", "hello", code=1))


class EveryBucket(CommandLine):
    def test_put_get_del_and_the_keyspace(self):
        buckets = [{"name": "plain"}, {"name": "carts", "conflict": "siblings"}, {"name": "feed", "mode": "causal"},
                   {"name": "shop", "mode": "strong"}, {"name": "app", "mode": "strong", "transactions": "bucket"}]
        cluster = self.cluster(1, buckets=buckets)
        node = cluster["n1"]

        def run(db, *words):
            done = subprocess.run([BINARY, *words, "--bucket", str(db), "--address", f"{node.host}:{node.port}"], capture_output=True,
                                  text=True, timeout=30 * SLOWNESS, check=False)
            return done.returncode, done.stdout
        for db in range(len(buckets)):
            with self.subTest(buckets[db]["name"]):
                self.assertEqual([run(db, "put", "a", "1", "--ttl", "900000"), run(db, "put", "b", "2"), run(db, "get", "a")],
                                 [(0, ""), (0, ""), (0, "1\n")])
                line = f"db{db}:keys=2,expires=1,".encode()
                wait_until(lambda line=line: line in node.ask("INFO", "keyspace"), 20 * SLOWNESS, "the keys are counted")
                self.assertEqual([run(db, "del", "a"), run(db, "get", "a")], [(0, ""), (1, "")])
        self.assertEqual(run(3, "put", "a", "1", "-w", "all")[0], 1)


class Status(CommandLine):
    def test_it_fits_a_screen_and_shows_more_on_request(self):
        cluster = self.cluster(storage={"memory_mb": 400})
        node = cluster["n1"]
        brief, whole = node.ctl("status").stdout, node.ctl("status", "--details").stdout
        self.assertLess(len(brief.splitlines()), 24, brief)
        self.assertLessEqual(max(map(len, brief.splitlines())), 100, brief)
        self.assertRegex(brief, "n2 +up ")
        self.assertRegex(brief, "caches_mb +400\n")
        self.assertIn("--details", brief)
        self.assertRegex(whole, "\ncounters\n")
        cluster["n3"].kill()
        cluster.wait_down("n3", 20 * SLOWNESS)
        node.ask("SET", "k", "v")
        wait_until(lambda: "it_lacks" in node.ctl("status").stdout, 20 * SLOWNESS, "what n3 lacks is shown")
        self.assertRegex(node.ctl("status").stdout, r"\AWARNING: n3 is down; all buckets still serve\n  ! n3 is down: .* \(for \d")
        cluster["n2"].kill()
        failing = wait_until(lambda: (text := node.ctl("status").stdout).startswith("FAILING: no majority") and text, 20 * SLOWNESS,
                             "the verdict changes")
        self.assertLessEqual(max(map(len, failing.splitlines())), 100, failing)
        self.assertEqual(node.ctl("status").returncode, 0)


class Files(CommandLine):
    def test_a_file_with_comments_is_checked_and_used_and_stays_as_it_is(self):
        cluster = self.cluster(1, start=False)
        text = "\ufeff// The cluster of the shop.\n" + cluster.file.read_text().replace(",\n", ", // why\n") + "\n/* the end */\n"
        written = text.replace("\n", "\r\n").encode()
        cluster.file.write_bytes(written)
        self.assertIn(": ok: cluster", self.crema(cluster.directory, "config", "check", cluster.file))
        cluster["n1"].start().wait_ready()
        self.assertEqual(cluster["n1"].ask("SET", "key", "value"), "OK")
        self.assertEqual(cluster.file.read_bytes(), written)

    def test_of_several_nodes_on_one_machine_one_has_to_be_named(self):
        cluster = self.cluster(2, start=False)
        told = self.crema(cluster.directory, "node", "--config", cluster.file, code=2)
        self.assertIn("has 2 nodes, and none or several of them are on this machine", told)

    def test_the_file_of_today_names_the_buckets_that_were_created(self):
        cluster = self.cluster()
        node = cluster["n2"]
        wait_until(lambda: node.ctl("bucket", "create", "late", "db=7", "conflict=siblings").returncode == 0, CHANGE, "a bucket is created")
        today = cluster.directory / "today.json"
        today.write_text(self.crema(cluster.directory, "config", "show", "--from", f"127.0.0.1:{node.port}"))
        self.assertIn("3 nodes, 3 buckets, 64 partitions", self.crema(cluster.directory, "config", "check", today))
        self.assertRegex(today.read_text(), '"late", "db": 7, .*"conflict": "siblings"')
        self.assertRegex(today.read_text(), "(?m)^// .*data_dir of n1, n2, n3")

    def test_a_node_starts_with_the_file_of_today(self):
        cluster = self.cluster()
        today = cluster.directory / "today.json"
        address = f"127.0.0.1:{cluster['n1'].port}"
        today.write_text(self.crema(cluster.directory, "config", "show", "--from", address, "--config", cluster.file))
        self.assertNotIn("//", today.read_text().split("\n", 1)[1])
        cluster["n1"].ask("SET", "key", "value")
        cluster["n3"].terminate()
        cluster["n3"].start(config=today)
        cluster.wait_ready()
        self.assertEqual(cluster["n3"].ask("GET", "key"), b"value")


class SingleNodes(CommandLine):
    def pids(self, cluster):
        return {path.stem: int(path.read_text()) for path in (cluster.directory / "crema-run").glob("*.pid")}

    def test_a_node_is_restarted_stopped_and_started_by_name(self):
        cluster = self.local_cluster()
        before = self.pids(cluster)
        told = self.crema(cluster.directory, "cluster", "restart", "n2")
        self.assertRegex(told, r"n2: stopped \(pid \d+\)\nn2: started .*\nn2: ready after")
        after = self.pids(cluster)
        self.assertEqual([name for name in before if before[name] != after[name]], ["n2"])
        self.assertEqual(cluster["n2"].ask("KV.READY"), "OK")

        self.crema(cluster.directory, "cluster", "stop", "n1", "n3")
        self.assertRegex(self.crema(cluster.directory, "cluster", "status", code=1), "n1 +- +stopped")
        self.crema(cluster.directory, "cluster", "start", "n1")
        self.assertEqual(cluster["n1"].ask("KV.READY"), "OK")

        self.crema(cluster.directory, "cluster", "down")
        self.crema(cluster.directory, "cluster", "start", "n3")
        self.assertEqual(cluster["n3"].ask("KV.READY"), "OK", "the file is known, also when no node runs")
        self.crema(cluster.directory, "cluster", "down")

    def test_nothing_is_stopped_for_a_name_or_a_file_that_is_wrong(self):
        cluster = self.local_cluster(size=1)
        before = self.pids(cluster)
        for order in ("stop", "start", "restart"):
            self.assertIn("(allowed: n1", self.crema(cluster.directory, "cluster", order, "n9", code=2))
        sound = json.loads(cluster.file.read_text())
        for section, named in ({"tls": {"peers": "allow"}}, "ca.crt"), ({"peers": {"secret_file": "absent"}}, "absent"):
            cluster.file.write_text(json.dumps(sound | section))
            self.assertIn(named, self.crema(cluster.directory, "cluster", "restart", "n1", code=2))
        cluster.file.write_text("{")
        self.assertIn("cluster.json", self.crema(cluster.directory, "cluster", "restart", "n1", code=2))
        self.assertEqual(self.pids(cluster), before)
        self.assertEqual(cluster["n1"].ask("KV.READY"), "OK")
        self.crema(cluster.directory, "cluster", "down")

    def test_any_node_may_die_when_up_returns_even_if_one_had_to_copy(self):
        cluster = self.cluster(start=False, sync={"mb_per_s_max": 1})
        self.addCleanup(self.kill_all, cluster.directory / "crema-run")
        self.crema(cluster.directory, "cluster", "up", cluster.file)
        with cluster["n1"].client(timeout=30) as client:
            client.pipeline([("SET", key, os.urandom(40_000)) for key in range(120)])
        self.crema(cluster.directory, "cluster", "stop", "n3")
        shutil.rmtree(cluster["n3"].entry["data_dir"])
        wait_until(lambda: "still copying" not in self.crema(cluster.directory, "cluster", "up", cluster.file), CHANGE, "up has no caveat")
        os.kill(self.pids(cluster)["n2"], signal.SIGKILL)
        wait_until(lambda: cluster["n3"].ask("EXISTS", *range(120)) == 120, CHANGE, "n1 and n3 serve every key")

    def test_up_with_a_new_node_in_the_file_has_it_wait_to_be_let_in(self):
        cluster = self.local_cluster()
        entry = cluster.newcomer("n4", cluster["n1"]).entry
        cluster.config["nodes"].insert(0, entry)
        cluster.write_config()
        for words in [["down"], []]:  # All start together, and n4 alone.
            if words:
                self.crema(cluster.directory, "cluster", *words)
            told = self.crema(cluster.directory, "cluster", "up", cluster.file)
            self.assertIn("n4 is no member of the cluster, which is n1, n2, n3 now; to let it in: crema ctl plan join n4", told)
            self.assertRegex(self.crema(cluster.directory, "cluster", "status"), "n4 +[0-9]+ +waits to join")
            self.crema(cluster.directory, "cluster", "stop", "n4")
        self.crema(cluster.directory, "cluster", "start", "n4")
        self.assertEqual(cluster["n1"].ctl("plan", "join", "n4").returncode, 0)
        self.assertEqual(cluster["n1"].ctl("commit").returncode, 0)
        wait_until(lambda: cluster["n4"].ask("KV.READY") == "OK", CHANGE, "n4 is a member")
        self.crema(cluster.directory, "cluster", "down")

    def test_up_leaves_out_a_node_that_was_replaced_and_says_so(self):
        cluster = self.local_cluster()
        n1, n2 = cluster["n1"], cluster["n2"]
        newcomer = cluster.newcomer("n4", n1).start()
        wait_until(lambda: "n4 at 127.0.0.1:" in (cluster.directory / "crema-run/n1.log").read_text(), CHANGE, "n4 asks to be let in")
        wait_until(lambda: n1.ctl("plan", "replace", "n2", "n4").returncode == 0 and n1.ctl("commit").returncode == 0, CHANGE,
                   "n4 is to replace n2")
        self.assertEqual(n1.ctl("jobs", "--watch", timeout=CHANGE).returncode, 0)
        wait_until(lambda: not runs(self.pids(cluster)["n2"]), CHANGE, "n2 ends by itself")
        for _ in range(2):
            self.crema(cluster.directory, "cluster", "down")
            told = self.crema(cluster.directory, "cluster", "up", cluster.file)
            self.assertRegex(told, "(?m)^n2 is no member of the cluster, which is n1, n3, n4 now; ")
            self.assertRegex(self.crema(cluster.directory, "cluster", "status", cluster.file), "n2 +- +no member")
        n2.start(config=self.alone(cluster, n2.entry))  # Its ports are taken now.
        wait_until(n2.ready, CHANGE, "a node of another cluster serves")
        self.crema(cluster.directory, "cluster", "stop", "n3")
        self.assertIn("n2 is no member", self.crema(cluster.directory, "cluster", "up", cluster.file))
        newcomer.kill()
        self.crema(cluster.directory, "cluster", "down")

    def alone(self, cluster, entry):
        file = cluster.directory / "alone.json"
        file.write_text(json.dumps({"cluster": "another", "nodes": [{**entry, "data_dir": str(cluster.directory / "alone")}]}))
        return file


if __name__ == "__main__":
    unittest.main()
