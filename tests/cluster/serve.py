"""Starts `crema serve` processes for a test, on free ports of the loopback or on the hosts of a network.Network.

    nodes = Served(self)
    first = nodes.add("--secret", SECRET).start().wait_ready()
    for _ in range(2):
        nodes.add("--secret", SECRET, "--join", first.address).start()
    nodes.wait_safe()

With `Served(self, network)`, node i runs on host i with the default ports, in a working directory of its own, and gets no options but
those that the test names. A node is a harness.Node, so kill(), start(), ask(), status() and ctl() work as for `crema node`.
"""

import os
import subprocess

import ports
import resp
from harness import BINARY, SLOWNESS, Cluster, Node, child_setup, wait_until

SECRET = "a-secret-that-is-long-enough"
SURVIVES = "the cluster survives the loss of any one node"
HTTP_DISTANCE, PEER_DISTANCE, SENTINEL_DISTANCE = 2011, 10111, 20000
GROWS_WITHIN = 60 * SLOWNESS


def free_serve_port(count=1):
    """The first of `count` neighbouring client ports. They and their HTTP, peer and Sentinel ports are locked against other tests."""
    while True:
        port = ports.free_ports(1)[0]
        others = [port + index + distance for index in range(count) for distance in (0, HTTP_DISTANCE, PEER_DISTANCE)][1:]
        sentinels = [port + index + SENTINEL_DISTANCE for index in range(count)]
        if max(others) < max(ports.ephemeral_start(), 24000) and all(map(ports.reserve, others + sentinels)):
            return port


class ServeNode(Node):
    """One `crema serve` process. `options` and `environment` apply from the next start on."""

    def __init__(self, cluster, name, host, port, options, namespace):
        super().__init__(cluster, {"name": name, "host": host, "resp_port": port}, namespace)
        self.options = list(map(str, options))
        self.address = f"{host}:{port}"
        self.password = None  # With which client() and ctl() log in.
        self.cwd = cluster.directory / name
        self.dir = self.cwd / "crema-serve"  # Unless the options name another.
        self.cwd.mkdir()

    def start(self):
        assert self.process is None, f"{self.name} runs already"
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen([self.binary, "serve", *self.options], cwd=self.cwd, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, env={**os.environ, **self.environment}, preexec_fn=child_setup(self.namespace))
        return self

    def client(self, timeout=10.0 * SLOWNESS, db=None):
        client = resp.Client(self.port, self.host, timeout)
        for command in ("AUTH", self.password), ("SELECT", db):
            if command[1] is not None and (reply := client.call(*command)) != "OK":
                client.close()
                raise ConnectionError(f"{command[0]}: {reply}")
        return client

    def ctl(self, command, *options, timeout=30.0, environment=None):
        login = {"CREMA_PASSWORD": self.password} if self.password else {}
        return super().ctl(command, *options, timeout=timeout, environment={**login, **(environment or {})})

    def wait_log(self, text, seconds=GROWS_WITHIN):
        """Waits until the process has printed `text` since its last start."""
        def has_printed():
            has_ended = self.process.poll() is not None
            found = text in self.log_text()
            assert found or not has_ended, f"{self.name} has exited without saying {text!r}:\n{self.log_tail()}"
            return found
        wait_until(has_printed, seconds, f"{self.name} says {text!r}", every=0.05)
        return self

    def wait_exit(self):
        """-> the exit code."""
        code = self.process.wait(GROWS_WITHIN)
        self.process = None
        return code


class Served(Cluster):
    """The `crema serve` processes of one test. The case stops them, and prints their logs if it fails."""

    def __init__(self, case, network=None):
        self.directory, self.network, self.nodes = case.directory(), network, {}
        case.clusters.append(self)

    def add(self, *options, password=None, ports_needed=1):
        """A node that is not started yet. `password` is also passed as --requirepass."""
        index = len(self.nodes)
        options += ("--requirepass", password) if password else ()
        if self.network:
            host, port, namespace = self.network.address(index), 6379, self.network.namespaces[index]
        else:
            host, port, namespace = "127.0.0.1", free_serve_port(ports_needed), None
            options += ("--bind", host, "--port", port)
            options += ("--http-port", ports.free_ports(1)[0]) if ports_needed == 1 else ()
        node = self.nodes[f"host{index + 1}"] = ServeNode(self, f"host{index + 1}", host, port, options, namespace)
        node.password = password
        return node

    def wait_safe(self, seconds=GROWS_WITHIN):
        """Every running node says that all running nodes form one cluster that survives the loss of one."""
        wanted = f"{len(self.running())} nodes, 3 copies: {SURVIVES}"
        for node in self.running():
            wait_until(lambda node=node: node.check_runs() or node.status()["safety"] == wanted, seconds, f"{node.name}: {wanted}",
                       every=0.2)
        return self


def run_serve(*options, cwd, environment=None):
    """For command lines that end by themselves. -> the ended process, with both outputs in `stdout`."""
    return subprocess.run([BINARY, "serve", *map(str, options)], cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env={**os.environ, **(environment or {})}, timeout=GROWS_WITHIN, check=False, preexec_fn=child_setup())
