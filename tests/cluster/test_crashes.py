"""Requests that are meant to take a node down or to stall it, and what a node says if it goes down all the same."""

import ctypes
import http.client
import pathlib
import signal
import unittest

import resp
from harness import SANITIZED, SLOWNESS, ClusterCase, wait_until

STRONG = {"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}
SOON = 30 * SLOWNESS


def status_of(node, method, path, body=None):
    connection = http.client.HTTPConnection(node.host, node.entry["http_port"], timeout=SOON)
    try:
        connection.request(method, path, body, {"Content-Type": "application/json"})
        return connection.getresponse().status
    finally:
        connection.close()


def busiest_thread(node):
    """Returns the thread that has used most CPU time, once that is a third of a second."""
    ticks = {int(task.name): int((task / "stat").read_text().rpartition(")")[2].split()[11])
             for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()}
    return max(ticks, key=ticks.get) if max(ticks.values()) > 33 else None


class Crashes(ClusterCase):
    def test_large_json_is_refused_before_it_is_parsed(self):
        node = self.cluster(1)["n1"]
        before = node.peak_mb()
        for body in (b"[" * (12 << 20), b"[" + b"{}," * (4 << 20) + b"{}]"):
            self.assertEqual(status_of(node, "POST", "/buckets/default/keys", body), 400)
        self.assertLess(node.peak_mb() - before, 150)

    @unittest.skipIf(SANITIZED, "a sanitizer reports the signal itself")
    def test_a_node_that_crashes_logs_the_request(self):
        node = self.cluster(1, buckets=[STRONG])["n1"]
        self.assertEqual(node.ask("SET", "k", "v"), "OK")
        with node.client() as client:
            client.socket.sendall(resp.encode(("EVAL", "while true do\nend", 0, "secret")))
            thread = wait_until(lambda: busiest_thread(node), SOON, "the script runs")
            self.assertEqual(ctypes.CDLL(None).tgkill(node.process.pid, thread, signal.SIGSEGV), 0)
            self.assertEqual(node.process.wait(SOON), -signal.SIGSEGV)
        self.assertRegex(node.log_tail(), r"crashed with signal 11 in a request .*: eval while true do\\x0aend$")

    def test_live_fails_while_a_replica_does_not_answer(self):
        node = self.cluster(1, buckets=[STRONG], timeouts={"write_ms": 60_000})["n1"]
        self.assertEqual([node.ask("SET", "k", "v"), status_of(node, "GET", "/live")], ["OK", 200])
        with node.client(2 * SOON) as client:
            client.socket.sendall(b"".join(map(resp.encode, [("MULTI",), *[("EVAL", "while true do end", 0)] * 7, ("EXEC",)])))
            wait_until(lambda: status_of(node, "GET", "/live") == 503, SOON, "/live fails", every=0.1)
            wait_until(lambda: status_of(node, "GET", "/live") == 200, SOON, "/live succeeds again", every=0.1)
