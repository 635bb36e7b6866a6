"""What applications and operators expect of a single Redis server: no cluster commands, scripts for any db, and CLIENT PAUSE."""

import concurrent.futures
import re
import urllib.error
import urllib.request

import resp
from harness import SLOWNESS, ClusterCase, wait_until
from imports import ImportCase, Redis
from serve import SECRET, Served

SOON = 20 * SLOWNESS
STRONG = [{"name": f"db{db}", "db": db, "mode": "strong", "transactions": "bucket"} for db in (0, 3)]
DISABLED = "ERR This instance has cluster support disabled"
LONG_MS = 600_000


def info_field(node, name):
    return int(re.search(rf"\n{name}:(\d+)", node.ask("INFO").decode())[1])


def is_cluster(node):
    return node.ask("CLUSTER", "SLOTS") != DISABLED


def send(client, *command):
    client.socket.sendall(resp.encode(command))


class ClusterEnabled(ClusterCase):
    TIMEOUT = 180

    def test_the_option_reaches_all_nodes_and_a_restart_keeps_config_set(self):
        nodes = Served(self)
        first = nodes.add("--secret", SECRET, "--cluster-enabled", "no").start().wait_ready()
        second = nodes.add("--secret", SECRET, "--join", first.address).start().wait_ready()
        for command in "CLUSTER NODES", "CLUSTER KEYSLOT a", "CLUSTER COUNTKEYSINSLOT 1", "READONLY", "READWRITE", "ASKING":
            self.assertEqual(second.ask(*command.split()), DISABLED, command)
        self.assertEqual((info_field(second, "cluster_enabled"), second.ask("CONFIG", "GET", "cluster-enabled")[1]), (0, b"no"))
        self.assertIn("must be 'yes' or 'no'", second.ask("CONFIG", "SET", "cluster-enabled", "maybe"))
        self.assertEqual(second.ask("CONFIG", "SET", "cluster-enabled", "YES"), "OK")
        wait_until(lambda: is_cluster(first), SOON, "the other node follows")
        first.kill()
        first.start().wait_log("cluster-enabled is not no in the cluster").wait_ready()
        self.assertTrue(is_cluster(first))

    def test_a_changed_option_changes_the_setting(self):
        node = Served(self).add().start().wait_ready()
        self.assertTrue(is_cluster(node))
        for value in "no", "yes":
            node.kill()
            node.environment = {"CREMA_CLUSTER_ENABLED": value}
            node.start().wait_ready()
            self.assertEqual(is_cluster(node), value == "yes")

    def test_what_an_older_member_would_ignore_is_refused(self):
        node = self.cluster(1, buckets=STRONG, cluster_enabled=False, peers={"message_version": 26})["n1"]
        self.assertFalse(is_cluster(node))
        wait_until(lambda: "finish the upgrade" in node.ask("CLIENT", "PAUSE", 0), SOON, "CLIENT PAUSE is refused")
        self.assertIn("finish the upgrade", node.ask("CONFIG", "SET", "cluster-enabled", "yes"))
        self.assertIn("finish the upgrade", node.ask("CONFIG", "SET", "cluster-clients", "owners"))
        self.assertEqual([node.ask("CONFIG", "SET", "cluster-enabled", "no"), node.ask("CLIENT", "UNPAUSE")], ["OK", "OK"])


class ImportAdvice(ImportCase):
    def test_an_import_from_a_single_server_advises_the_setting_until_it_is_made(self):
        source, node = Redis(self), self.target()
        self.assertIn("`CONFIG SET cluster-enabled no`", self.run_import(node, source.url, "--scan"))
        self.assertEqual(node.ask("CONFIG", "SET", "cluster-enabled", "no"), "OK")
        self.assertNotIn("cluster-enabled", self.run_import(node, source.url, "--scan"))


class OneServer(ClusterCase):
    TIMEOUT = 180

    def test_scripts_and_transactions_select_their_db_and_scripts_inspect_the_server(self):
        with self.cluster(1, buckets=STRONG)["n1"].client(db=3) as client:
            def script(*command, keys=()):
                return client.call("EVAL", "return redis.pcall(unpack(ARGV))", len(keys), *keys, *command)

            self.assertEqual(client.pipeline([["MULTI"], ["SET", "a", 1], ["SELECT", 3], ["INCR", "a"], ["EXEC"]])[-1], ["OK", "OK", 2])
            self.assertEqual(client.pipeline([["MULTI"], ["SELECT", 0], ["INCR", "a"], ["EXEC"]])[-1].code, "EXECABORT")
            self.assertEqual(script("SELECT", 3), "OK")
            self.assertIn("cannot SELECT another db", script("SELECT", 0))
            self.assertEqual(client.call("RPUSH", "list", "one", "two"), 2)
            for arguments in ["a"], ["list", "SAMPLES", 0], ["missing"], ["a", "SAMPLES", -1]:
                usage = ["MEMORY", "USAGE", *arguments]
                alone = client.call(*usage)
                self.assertEqual(script(*usage), alone, arguments)
                self.assertEqual(client.pipeline([["MULTI"], ["PING"], usage, ["GET", "a"], ["EXEC"]])[-1], ["PONG", alone, b"2"])
            self.assertRegex(script("INFO", "server"), rb"^# Server\r\nredis_version:[^#]*$")
            wait_until(lambda: b"db3:keys=2," in script("INFO"), SOON, "the script sees the counts of keys")

            self.assertEqual(client.call("ACL", "SETUSER", "app", "on", ">word", "~a", "+@all", "-info"), "OK")
            self.assertEqual(client.call("AUTH", "app", "word"), "OK")
            self.assertEqual([script("INFO").code, script("MEMORY", "USAGE", "list").code], ["NOPERM"] * 2)
            self.assertEqual(script("MEMORY", "USAGE", "a", keys=["a"]), 2)

    def test_a_pause_of_writes_holds_at_all_nodes_until_it_is_ended(self):
        first, second, _ = self.cluster(buckets=STRONG)
        held = [["INCR", "n"], ["PUBLISH", "a", "b"], ["PFCOUNT", "h"], ["EVAL", "return 1", 0], ["EXEC"]]
        clients = [self.enterContext(second.client()) for _ in held]
        self.assertEqual(clients[-1].pipeline([["MULTI"], ["INCR", "m"]]), ["OK", "QUEUED"])
        self.assertEqual(first.ask("CLIENT", "PAUSE", LONG_MS, "WRITE"), "OK")
        for client, command in zip(clients, held):
            send(client, *command)
        with second.client() as leaving:
            send(leaving, "SET", "left", 1)
            wait_until(lambda: info_field(second, "blocked_clients") == len(held) + 1, SOON, "the writers wait")
        wait_until(lambda: info_field(second, "blocked_clients") == len(held), SOON, "the closed connection is dropped")
        with second.client() as reader:
            self.assertEqual(reader.pipeline([["MULTI"], ["GET", "n"], ["EVAL", "#!lua flags=no-writes\nreturn 1", 0], ["EXEC"]])[-1],
                             [None, 1])
        url = f"http://127.0.0.1:{second.entry['http_port']}/buckets/db0/keys/left"
        with self.assertRaisesRegex(urllib.error.HTTPError, "503"):
            urllib.request.urlopen(urllib.request.Request(url, b"1", method="PUT"), timeout=SOON)
        self.assertEqual(first.ask("CLIENT", "UNPAUSE"), "OK")
        self.assertEqual([client.read_reply() for client in clients], [1, 0, 0, 1, [1]])
        self.assertIsNone(first.ask("GET", "left"))

    def test_nothing_changes_once_a_pause_is_acknowledged(self):
        first, second, _ = self.cluster(buckets=STRONG)
        total = 20_000
        with second.client(60 * SLOWNESS) as writer, concurrent.futures.ThreadPoolExecutor() as pool:
            written = pool.submit(writer.pipeline, [["INCR", "n"]] * total)
            wait_until(lambda: first.ask("GET", "n"), SOON, "the writer has begun", every=0.001)
            with first.client() as operator:
                paused, seen = operator.pipeline([["CLIENT", "PAUSE", LONG_MS, "WRITE"], ["GET", "n"]])
            wait_until(lambda: written.done() or info_field(second, "blocked_clients") == 1, SOON, "the writer waits")
            self.assertEqual((paused, second.ask("GET", "n")), ("OK", seen))
            self.assertEqual(first.ask("CLIENT", "UNPAUSE"), "OK")
            self.assertEqual(written.result()[-1], total)

    def test_a_pause_of_all_commands_ends_by_itself(self):
        with self.cluster(1, buckets=STRONG)["n1"].client() as client:
            before, _, after = client.pipeline([["TIME"], ["CLIENT", "PAUSE", 300], ["TIME"]])
            self.assertGreater(int(after[0]) + int(after[1]) / 1e6, int(before[0]) + int(before[1]) / 1e6 + 0.25)
            self.assertEqual(client.pipeline([["MULTI"], ["CLIENT", "PAUSE", LONG_MS], ["SET", "a", 1], ["EXEC"]])[-1], ["OK", "OK"])
            self.assertEqual(client.pipeline([["CLIENT", "UNPAUSE"], ["GET", "a"]]), ["OK", b"1"])

    def test_a_subscriber_that_does_not_read_is_logged_and_counted(self):
        node = self.cluster(1)["n1"]
        with node.client() as publisher, node.client() as subscriber:
            subscriber.pipeline([["CLIENT", "SETNAME", "sleeper"], ["SUBSCRIBE", "news"]])
            wait_until(lambda: publisher.call("PUBLISH", "news", "x" * 2**20) == 0, SOON, "the subscriber is dropped", every=0)
        wait_until(lambda: re.search("subscriber .*name=sleeper.* reads too slowly", node.log_text()), SOON, "the node logs it")
        self.assertEqual(info_field(node, "client_output_buffer_limit_disconnections"), 1)
