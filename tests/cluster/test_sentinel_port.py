"""The Sentinel port answers as redis-server --sentinel does."""

import socket
import subprocess

import resp
from harness import SLOWNESS, ClusterCase, wait_until
from ports import free_ports
from serve import SENTINEL_DISTANCE, Served, run_serve
from test_sentinel import PATIENT, SOON, STRONG, agreed_master, instances


def connect(port):
    return resp.Client(port, timeout=10 * SLOWNESS)


def ask(port, *command):
    with connect(port) as client:
        return client.call(*command)


def outline(info):
    return [line for line in info.decode().splitlines() if line.startswith(("#", "redis_mode", "sentinel_tilt"))]


class SentinelPort(ClusterCase):
    TIMEOUT = 180

    def start(self, count):
        ports = free_ports(count)
        cluster = self.cluster(count, buckets=STRONG, peers=PATIENT, each=[{"sentinel_port": port} for port in ports])
        return cluster, ports, agreed_master(cluster)

    def start_real_sentinel(self, master):
        [port], directory = free_ports(1), self.directory()
        (directory / "sentinel.conf").write_text(f"port {port}\nbind 127.0.0.1\nsentinel monitor mymaster 127.0.0.1 {master.port} 2\n")
        process = subprocess.Popen(["redis-server", directory / "sentinel.conf", "--sentinel"], cwd=directory, stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        wait_until(lambda: ask(port, "PING") == "PONG", SOON, "the Sentinel answers")
        return port

    def test_replies_are_those_of_a_sentinel(self):
        _, [port], node = self.start(1)
        with connect(port) as ours, connect(self.start_real_sentinel(node)) as theirs:
            for line in ("PING", "GET a", "SET a 1", "SELECT 0", "MULTI", "CONFIG GET port", "CLUSTER NODES", "KV.STATUS", "PUBLISH a b",
                         "INFO replication", "INFO keyspace", "COMMAND INFO get", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster",
                         "SENTINEL SENTINELS mymaster", "SENTINEL PENDING-SCRIPTS", "SENTINEL CONFIG GET sentinel-user",
                         "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 *", "SENTINEL INFO-CACHE unknown"):
                self.assertEqual(ours.call(*line.split()), theirs.call(*line.split()), line)
            for command, part in [(["INFO"], outline), (["INFO", "all"], outline), (["HELLO"], lambda x: x[::2] + x[9:]),
                                  (["ROLE"], lambda x: [x[0], x[1][0]]), (["SENTINEL", "MASTER", "mymaster"], lambda x: x[::2]),
                                  (["SENTINEL", "INFO-CACHE", "mymaster"], lambda x: [x[0], [len(one) for one in x[1]]]),
                                  (["COMMAND"], lambda x: {one[0] for one in x} - {b"quit"})]:
                self.assertEqual(part(ours.call(*command)), part(theirs.call(*command)), command)
            self.assertIn(f"master0:name=mymaster,status=ok,address=127.0.0.1:{node.port},slaves=0,sentinels=1".encode(), ours.call("INFO"))
            self.assertIn("client port", ours.call("SHUTDOWN"))
            self.assertEqual(ours.call("CLIENT", "KILL", "TYPE", "normal"), 0)
            self.assertEqual(node.ask("CLIENT", "KILL", "ID", ours.call("CLIENT", "ID")), 0)
        self.assertIn(b"redis_mode:standalone", node.ask("INFO", "server"))

    def test_clients_without_a_password_find_the_other_sentinels_and_hear_only_their_events(self):
        cluster, ports, master = self.start(3)

        def others():
            return sorted(int(x["port"]) for x in instances(ask(ports[0], "SENTINEL", "SENTINELS", "mymaster")))
        wait_until(lambda: others() == sorted(ports[1:]), SOON, "the Sentinel ports are known")
        with cluster["n1"].client() as application:
            self.assertEqual(application.call("CONFIG", "SET", "requirepass", "word"), "OK")
            self.assertEqual(application.call("AUTH", "word"), "OK")
            listener = self.enterContext(connect(ports[0]))
            self.assertIn(b"sentinel", listener.call("HELLO", "2"))
            self.assertEqual([line for line in outline(listener.call("INFO")) if line[0] == "#"], ["# Server", "# Sentinel"])
            self.assertEqual([listener.call("CLIENT", "LIST").code, listener.call("ACL", "LIST").code], ["NOAUTH"] * 2)
            self.assertEqual(listener.call("PSUBSCRIBE", "*"), [b"psubscribe", b"*", 1])
            self.assertEqual(application.call("PUBLISH", "private", "text"), 0)
            self.assertEqual(application.call("SENTINEL", "FAILOVER", "mymaster"), "OK")
            self.assertEqual(listener.read_reply()[2], b"+sdown")
            channel, text = listener.read_reply()[2:]
            self.assertEqual((channel, text.split()[:3]), (b"+switch-master", [b"mymaster", b"127.0.0.1", str(master.port).encode()]))

    def test_serve_needs_the_port_only_if_it_was_asked_for(self):
        node = Served(self).add()
        port = node.port + SENTINEL_DISTANCE
        with socket.create_server(("127.0.0.1", port)):
            refused = run_serve(*node.options, "--sentinel-port", port, cwd=node.cwd)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(f"Sentinel clients on port {port}", refused.stdout)
            node.start().wait_log("this node has no Sentinel port").wait_ready()
            node.kill()
        node.start().wait_ready()
        self.assertEqual(ask(port, "ROLE")[0], b"sentinel")
        node.kill()
        node.options += ["--sentinel-port", "0"]
        node.start().wait_ready()
        self.assertRaises(ConnectionRefusedError, connect, port)
