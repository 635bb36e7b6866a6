"""`crema serve`: a node that starts like Redis, and grows into a cluster without a file or a plan."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socketserver
import subprocess
import threading

import resp
from harness import BINARY, SLOWNESS, ClusterCase, child_setup, wait_until
from network import Network
from serve import GROWS_WITHIN, PEER_DISTANCE, SECRET, SURVIVES, Served, free_serve_port, run_serve
from test_users import within


class Writer(threading.Thread):
    """Writes new keys to the dbs in turn, and remembers those that were acknowledged."""

    def __init__(self, case, node):
        super().__init__(daemon=True)
        self.node, self.acknowledged, self.errors, self.enough = node, [], [], threading.Event()
        case.addCleanup(self.enough.set)
        self.start()

    def run(self):
        number = 0
        while not self.enough.wait(0.005):
            number += 1
            try:
                reply = self.node.ask("SET", f"key{number}", number, db=number % 16)
            except OSError as error:
                reply = repr(error)
            if reply == "OK":
                self.acknowledged.append(number)
            else:
                self.errors.append(reply)

    def stop(self):
        self.enough.set()
        self.join()

    def missing_at(self, node):
        assert self.acknowledged, f"nothing was written: {self.errors[:3]}"
        missing = []
        for db in range(16):
            numbers = [number for number in self.acknowledged if number % 16 == db]
            values = answer_of(node, "MGET", "none", *(f"key{number}" for number in numbers), db=db)[1:]
            missing += [number for number, value in zip(numbers, values) if value != str(number).encode()]
        return missing


def answer_of(node, *command, db=None):
    """The first reply that is not an error, for a command that can be repeated during a failover."""
    def replies():
        reply = node.ask(*command, db=db)
        if isinstance(reply, resp.Error):
            raise ValueError(reply)
        return [reply]
    return wait_until(replies, GROWS_WITHIN, f"{node.name} answers {command[0]}", every=0.1)[0]


def keys_by_db(node):
    return {int(db): int(keys) for db, keys in re.findall(r"^db(\d+):keys=(\d+),", node.ask("INFO", "keyspace").decode(), re.MULTILINE)}


class Alone(ClusterCase):
    def test_sixteen_dbs_behave_as_in_redis_and_survive_a_kill(self):
        node = Served(self).add().start().wait_log("1 node, 1 copy: the data survives a restart, but not the loss of this node")
        with node.client() as client:
            for db in range(16):
                self.assertEqual(client.pipeline([("SELECT", db), ("INCRBY", "n", db), ("RPUSH", "list", "a")]), ["OK", db, 1])
            self.assert_error(client.call("SELECT", 16), "ERR", "out of range")
            self.assertEqual(client.pipeline([("MULTI",), ("INCR", "n"), ("LPOP", "list"), ("EXEC",)])[-1], [16, b"a"])
        self.assertEqual((node.dir / "cluster-secret").stat().st_mode & 0o077, 0)
        self.assertNotIn((node.dir / "cluster-secret").read_text().strip(), node.log_text())
        node.kill()
        node.start().wait_ready()
        self.assertEqual([node.ask("GET", "n", db=7), node.ask("FLUSHDB", db=3), node.ask("DBSIZE", db=4)], [b"7", "OK", 2])
        wait_until(lambda: list(keys_by_db(node)) == [db for db in range(16) if db != 3], GROWS_WITHIN, "INFO lists the dbs that have keys")

        self.assertEqual(node.ctl("bucket", "create", "cache").returncode, 0)
        self.assertEqual([node.ask("SET", "k", "v", db=16), node.ask("FLUSHALL", db=16), node.ask("SET", "k", "v", db=16)], ["OK"] * 3)
        self.assertEqual(node.ask("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "bucket:default"), "OK")
        with node.client() as client:
            self.assert_error(client.pipeline([("AUTH", "app", "any"), ("FLUSHALL",)])[1], "NOPERM", "db1")
            self.assert_error(client.pipeline([("MULTI",), ("FLUSHALL",), ("EXEC",)])[-1], "EXECABORT", "db1")
        self.assert_error(node.ask("EVAL", "return redis.call('flushall')", 0), "ERR", "use FLUSHDB")
        with node.client(db=4) as client:
            client.call("WATCH", "n")
            node.ask("INCR", "n", db=4)
            self.assertIsNone(client.pipeline([("MULTI",), ("FLUSHALL",), ("EXEC",)])[-1])
        self.assertEqual(node.ask("DBSIZE"), 2)
        with node.client(db=5) as client:
            self.assertEqual(client.pipeline([("FLUSHALL",), ("SELECT", 0), ("SET", "after", 1)]), ["OK"] * 3)
        self.assertEqual([node.ask("DBSIZE", db=db) for db in range(17)], [1] + [0] * 15 + [1])
        with node.client(db=5) as client:
            replies = client.pipeline([("MULTI",), ("INCR", "gone"), ("PING",), ("FLUSHALL",), ("INCR", "kept"), ("EXEC",)])
            self.assertEqual(replies[-1], [1, "PONG", "OK", 1])
        self.assertEqual([db for db in range(17) if node.ask("DBSIZE", db=db) > 0], [5, 16])
        self.assertEqual(node.terminate()[0], 0)

    def test_the_password_holds_from_the_first_connection_and_follows_a_changed_option(self):
        node = Served(self).add()

        def restart_with(password):
            if node.process:
                node.kill()
            node.environment = {"CREMA_REQUIREPASS": password, "CREMA_DIR": "elsewhere", "CREMA_PORT": "tcp://kubernetes:6379"}
            node.start()
            with wait_until(lambda: resp.Client(node.port, timeout=10 * SLOWNESS), GROWS_WITHIN, "the port opens", every=0.002) as client:
                self.assert_error(client.call("GET", "k"), "NOAUTH")
                return [each for each in ("first", "by-command", "second") if client.call("AUTH", each) == "OK"]
        self.assertEqual(restart_with("first"), ["first"])
        self.assertTrue((node.cwd / "elsewhere/node").is_dir())
        node.password = "first"
        self.assertEqual(node.ask("CONFIG", "SET", "requirepass", "by-command"), "OK")
        self.assertEqual(restart_with("first"), ["by-command"])
        self.assertIn("--requirepass is not the password of the cluster", node.log_text())
        self.assertEqual(restart_with("second"), ["second"])

    def test_wrong_options_are_refused_with_their_name(self):
        cwd, port = self.directory(), free_serve_port()
        (cwd / "nodes.json").write_text('{"nodes": []}')
        (cwd / "typo.json").write_text('{"storage": {"memory": 1}}')
        here = {"CREMA_PORT": str(port), "CREMA_BIND": "127.0.0.1"}
        for options, environment, said in [
                (["--port", "65536"], {}, "--port: \"65536\" is not a number from 1 to 65535"),
                ([], {"CREMA_HTTP_PORT": "web"}, "CREMA_HTTP_PORT"),
                (["--secret", "short"], {}, "fewer than 16 characters"),
                (["--secret-file", "absent"], {}, "absent does not exist"),
                (["--advertise", "0.0.0.0"], {}, "cannot be dialled"),
                (["--bind", "192.0.2.1"], {}, "not an address of this machine"),
                (["--protected-mode", "maybe"], {}, "neither yes nor no"),
                (["--nodes", "3", "--name", "n1"], {}, "cannot be combined with --nodes"),
                (["--join", "127.0.0.1,127.0.0.1:web"], {}, "\"127.0.0.1:web\" has no port"),
                (["--join", ","], {}, "names no host"),
                (["--join", f"127.0.0.1:{port}", "--secret", SECRET], {}, "is this node itself"),
                (["--join", f"127.0.0.1:{free_serve_port()}"], {}, "the cluster secret is missing"),
                (["--config", "nodes.json"], {}, "names nodes or buckets"),
                (["--config", "typo.json"], {}, "typo.json: storage.memory")]:
            with self.subTest(options):
                done = run_serve(*options, cwd=cwd, environment={**here, **environment})
                self.assertEqual(done.returncode, 2, done.stdout)
                self.assertIn(said, done.stdout)
        self.assertEqual(list((cwd / "crema-serve").iterdir()), [], "a refused start decides nothing about later ones")


class Growing(ClusterCase):
    TIMEOUT = 300

    def test_three_machines_become_a_cluster_under_load_and_survive_the_loss_of_the_first(self):
        nodes = Served(self, Network(self, 3))
        first = nodes.add(password="pw").start().wait_log("to add a node, run: crema serve --join 10.77.0.1 --secret SECRET")
        secret = (first.dir / "cluster-secret").read_text().strip()
        writer = Writer(self, first)
        second = nodes.add("--join", first.host, "--secret", secret, password="pw").start()
        first.wait_log("2 nodes, 2 copies: two nodes do not yet survive the loss of one")
        third = nodes.add("--join", second.host, "--secret", secret)
        third.password = "pw"  # The cluster's password needs no option.
        third.start().wait_log(f"3 nodes, 3 copies: {SURVIVES}")
        nodes.wait_safe()

        def status_without_an_address():
            return subprocess.run([BINARY, "ctl", "status"], capture_output=True, text=True, env={**os.environ, "CREMA_PASSWORD": "pw"},
                                  preexec_fn=child_setup(third.namespace), timeout=GROWS_WITHIN, check=False).stdout
        wait_until(lambda: SURVIVES in status_without_an_address(), GROWS_WITHIN, "ctl finds the node of its machine", every=0.2)
        first.kill()
        writer.stop()
        self.assertEqual(writer.missing_at(third), [])
        self.assertEqual(answer_of(second, "SET", "later", 1), "OK")

        shutil.rmtree(first.dir)
        first.environment = {"CREMA_SECRET": secret}
        first.start().wait_log("this node belongs to an existing cluster")
        nodes.wait_safe()
        self.assertEqual(answer_of(first, "GET", "later"), b"1")

    def test_nodes_join_at_once_and_restart_in_any_order_with_the_same_command_line(self):
        nodes = Served(self)
        small = nodes.directory / "small.json"
        small.write_text('{"partitions": 16}')  # The causal bucket below is copied partition by partition.
        first = nodes.add("--secret", SECRET, "--config", small)
        joiners = [nodes.add("--secret", SECRET, "--join", first.address).start() for _ in range(2)]
        joiners[0].wait_log("cannot join yet")
        first.start().wait_ready()
        writer = Writer(self, first)
        nodes.wait_safe()
        self.assertEqual(first.ctl("bucket", "create", "feed", "mode=causal").returncode, 0)
        nodes.add("--secret", SECRET, "--join", f"{first.host}:{first.port + PEER_DISTANCE}").start()
        nodes.wait_safe()
        writer.stop()
        self.assertEqual({bucket["n"] for bucket in json.loads(first.ctl("bucket", "list", "--json").stdout)}, {3})
        for db in range(16):
            answer_of(first, "SET", "in every db", 1, db=db)
        sizes = {db: answer_of(first, "DBSIZE", db=db) for db in range(16)}
        wait_until(lambda: all(keys_by_db(node) == sizes for node in nodes), GROWS_WITHIN, "INFO has the dbs of other nodes", every=0.2)

        for node in nodes:
            node.kill()
        order = self.random.sample(list(nodes), 4)
        order[0].start().wait_log("this node waits for a majority")
        for node in order[1:]:
            node.start()
        nodes.wait_safe()
        self.assertEqual(writer.missing_at(order[0]), [])

        first.kill()
        shutil.rmtree(first.dir)
        first.options[1] = "a-secret-with-a-typing-error"
        self.assertEqual(first.start().wait_exit(), 2, "an empty first node must not found a second cluster")
        self.assertIn("expects a member of its cluster here", first.log_text())

    def test_a_join_goes_on_after_both_sides_were_killed_in_the_middle(self):
        nodes = Served(self)
        slowly = nodes.directory / "slowly.json"
        slowly.write_text('{"sync": {"mb_per_s_max": 1}}')
        first = nodes.add("--secret", SECRET, "--config", slowly).start().wait_ready()
        values = {f"key{number}": self.random.randbytes(100_000) for number in range(120)}  # 12 s at that rate.
        self.assertEqual(first.ask("MSET", *(word for pair in values.items() for word in pair)), "OK")
        second = nodes.add("--secret", SECRET, "--config", slowly, "--join", first.address).start()
        first.wait_log("moving: join")
        second.kill()
        self.assertEqual(answer_of(first, "SET", "alone", 1), "OK", "a node that has not finished joining is not needed")
        second.start().wait_log("linked to").kill()
        first.kill()
        first.options, second.options = first.options[4:], second.options[4:]  # The directories have the secret.
        second.start()
        first.start()
        third = nodes.add("--secret", SECRET, "--join", first.address).start()
        nodes.wait_safe()
        third.kill()
        third.options[3] = f"localhost:{second.port}"  # A name for another member is not a new address of the first.
        third.start()
        nodes.wait_safe()
        self.assertEqual([fields[3] for fields in third.ask("SENTINEL", "SENTINELS", "any")], [b"127.0.0.1"] * 2)
        first.kill()
        self.assertEqual(answer_of(second, "MGET", "alone", *values), [b"1", *values.values()])

    def test_a_handshake_that_times_out_is_not_taken_for_a_wrong_secret(self):
        class SlowMember(socketserver.StreamRequestHandler):
            """Closes the connection after its challenge, as a member does when the proof comes too late."""

            def handle(self):
                if self.rfile.readline() == b"SECRET1\n":
                    self.rfile.read(32)
                    self.wfile.write(b"SECRET1\n" + os.urandom(32))
                    self.rfile.read(40)

        nodes = Served(self)
        first = nodes.add("--secret", SECRET)
        second = nodes.add("--secret", SECRET, "--join", f"{first.host}:{first.port + PEER_DISTANCE}")
        socketserver.TCPServer.allow_reuse_address = True
        with socketserver.TCPServer((first.host, first.port + PEER_DISTANCE), SlowMember) as member:
            threading.Thread(target=member.serve_forever, daemon=True).start()
            second.start().wait_log("the handshake took too long")
            member.shutdown()
        first.start().wait_ready()
        second.wait_ready()

    def test_a_node_that_cannot_join_says_why_and_founds_nothing(self):
        nodes = Served(self)
        first = nodes.add("--secret", SECRET).start().wait_ready()
        second = nodes.add("--secret", "another-secret-altogether", "--join", first.address).start()
        self.assertEqual(second.wait_exit(), 2)
        self.assertIn("wrong cluster secret", second.log_text())
        twin = run_serve("--bind", "127.0.0.1", "--port", free_serve_port(), cwd=first.cwd)
        self.assertIn("is used by a running `crema serve`", twin.stdout)
        self.assertIn("choose another --port", run_serve("--bind", "127.0.0.1", "--port", first.port, cwd=second.cwd).stdout)

        first.kill()
        second.options = second.options[4:]  # Not even without --join.
        second.start().wait_log("cannot join yet")
        self.assertRaises(ConnectionRefusedError, second.ask, "PING")
        self.assertEqual(second.terminate()[0], 0)
        first.options += ["--join", second.address]
        self.assertEqual(first.start().wait_exit(), 2)
        self.assertIn("holds a cluster of its own", first.log_text())

    def test_without_a_password_only_the_own_machine_is_served(self):
        node = Served(self, Network(self, 1)).add().start().wait_log("only clients on this machine are served")
        self.assert_error(node.ask("PING"), "DENIED", "--requirepass")
        node.namespace.run(BINARY, "put", "greeting", "hello")
        node.kill()
        node.options = ["--protected-mode", "no"]
        self.assertEqual(node.start().wait_ready().ask("GET", "greeting"), b"hello")

    def test_on_all_addresses_only_the_loopback_is_trusted(self):
        node = Served(self, Network(self, 1)).add("--http-bind", "*").start().wait_log("Ready to accept connections")

        def http_status(host):
            with contextlib.closing(http.client.HTTPConnection(host, 8390, timeout=GROWS_WITHIN)) as web:
                web.request("GET", "/status")
                return web.getresponse().status

        with within(node.namespace), resp.Client(6379, "127.0.0.1") as local:
            self.assert_error(node.ask("PING"), "DENIED", "loopback", "redis-cli -h 127.0.0.1")
            self.assertEqual([http_status(node.host), http_status("127.0.0.1")], [403, 200])
            self.assertEqual(local.call("CLUSTER", "SLOTS")[0][2][0], b"127.0.0.1", "cluster clients stay on the loopback")
            node.namespace.run(BINARY, "ctl", "password", "--address", node.address, stdin="secret\n")
            self.assertEqual(node.ask("AUTH", "secret"), "OK")
            self.assertEqual(local.call("CLUSTER", "SLOTS")[0][2][0], node.host.encode())


class OnOneMachine(ClusterCase):
    TIMEOUT = 300

    def test_three_nodes_survive_a_kill_and_stop_together(self):
        parent = Served(self).add("--nodes", 3, ports_needed=3)

        def start():
            rows = re.findall(r"^n\d +(\d+) +(\d+) ", parent.start().wait_log("Ctrl-C stops all nodes").log_text(), re.MULTILINE)
            self.assertEqual([int(port) for port, _ in rows], [parent.port, parent.port + 1, parent.port + 2])
            return [int(pid) for _, pid in rows]

        def runs(pid):
            stat = pathlib.Path(f"/proc/{pid}/stat")
            return stat.exists() and ") Z " not in stat.read_text()
        pids = start()
        self.assertEqual(answer_of(parent, "SET", "k", "v"), "OK")
        page_port = re.findall(r"^n2 .* http://127.0.0.1:(\d+)/ ", parent.log_text(), re.MULTILINE)[0]
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", int(page_port), timeout=10 * SLOWNESS)) as page:
            page.request("GET", "/status")
            self.assertEqual(json.load(page.getresponse())["node"], "n2")
        refused = subprocess.run([BINARY, "status"], capture_output=True, text=True, timeout=60 * SLOWNESS, check=False,
                                 env={"CREMA_PORT": str(parent.port), "CREMA_USER": "nobody", "CREMA_PASSWORD": "x"})
        self.assertIn(f"crema: 127.0.0.1:{parent.port} does not take the password", refused.stderr)
        self.assertEqual(refused.stderr.count("does not take"), 1)
        os.kill(pids[0], signal.SIGKILL)
        parent.wait_log(f"n1 (pid {pids[0]}) was killed by signal 9. To start it again: crema serve --port {parent.port}")
        parent.port += 1
        self.assertEqual([answer_of(parent, "GET", "k"), answer_of(parent, "SET", "k", "w")], [b"v", "OK"])
        parent.port -= 1
        parent.signal(signal.SIGINT)
        self.assertEqual(parent.wait_exit(), 0)
        self.assertEqual(list(filter(runs, pids)), [])

        pids = start()
        self.assertEqual(answer_of(parent, "GET", "k"), b"w")
        parent.kill()
        wait_until(lambda: not any(map(runs, pids)), GROWS_WITHIN, "the nodes stop when their parent is killed")
