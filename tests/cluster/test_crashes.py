"""Requests that are meant to take a node down or to stall it, and what a node says if it goes down all the same."""

import concurrent.futures
import ctypes
import http.client
import pathlib
import select
import signal
import unittest

import resp
from harness import SANITIZED, SLOWNESS, ClusterCase, wait_until
from test_gray_failures import primary_of

STRONG = {"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}
SOON = 30 * SLOWNESS
SLOW_INCREMENT = "local n = redis.call('get', 'k') + 1 for i = 1, 5e6 do end redis.call('set', 'k', n) return n"
PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_DETACH = 0x4206, 0x4207, 17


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


def runs_script(node):
    return any((task / "comm").read_text().strip() == "crema-script" for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir())


def lane_of(node):
    """Of the threads that CAF names alike, the one that waits in epoll."""
    for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
        if (task / "comm").read_text().strip() == "caf.multiplexer" and "poll" in (task / "wchan").read_text():
            return int(task.name)
    return None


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

    @unittest.skipIf(SANITIZED, "the leak checker needs ptrace itself")
    def test_live_fails_while_a_lane_stands_still(self):
        node = self.cluster(1, storage={"shards": 1})["n1"]
        self.assertEqual(status_of(node, "GET", "/live"), 200)
        lane = wait_until(lambda: lane_of(node), SOON, "the lane waits for its sockets")
        ptrace = ctypes.CDLL(None).ptrace
        if ptrace(PTRACE_SEIZE, lane, None, None) != 0:
            self.skipTest("a thread cannot be stopped here")
        try:
            self.assertEqual(ptrace(PTRACE_INTERRUPT, lane, None, None), 0)
            wait_until(lambda: status_of(node, "GET", "/live") == 503, SOON, "/live fails", every=0.1)
        finally:
            ptrace(PTRACE_DETACH, lane, None, None)
        wait_until(lambda: status_of(node, "GET", "/live") == 200, SOON, "/live succeeds again", every=0.1)


class SlowScripts(ClusterCase):
    def test_other_buckets_and_reads_go_on_while_a_script_never_ends(self):
        buckets = [STRONG, {**STRONG, "name": "other", "db": 1}, {"name": "plain", "db": 2, "n": 1}]
        node = self.cluster(1, buckets=buckets, storage={"shards": 1}, timeouts={"write_ms": 60_000})["n1"]
        self.assertEqual(node.ask("CONFIG", "SET", "busy-reply-threshold", 0), "OK")
        self.assertEqual([node.ask("SET", "k", 1, db=db) for db in range(3)], ["OK"] * 3)
        with node.client(SOON) as client:
            client.socket.sendall(resp.encode(("EVAL", "redis.call('set', 'k', 7) while true do end", 0)))
            wait_until(lambda: busiest_thread(node), SOON, "the script runs")
            self.assertEqual([node.ask("GET", "k"), node.ask("EVAL", SLOW_INCREMENT, 0, db=1), node.ask("SET", "k", 2, db=2)],
                             [b"1", 2, "OK"])
            self.assertEqual(select.select([client.socket], [], [], 0)[0], [], "the script still runs")
            self.assertEqual(node.ask("CONFIG", "SET", "script-cpu-limit", 1), "OK")
            self.assert_error(client.read_reply(), "ERR", "nothing was changed")
            self.assertEqual(client.call("INCR", "k"), 2)

    def test_one_is_not_sent_to_a_third_primary(self):
        cluster = self.cluster(5, buckets=[{**STRONG, "n": 4}], partitions=8, timeouts={"write_ms": 60_000})
        self.assertEqual(cluster["n1"].ask("SET", "k", 0), "OK")
        node = next(x for x in cluster if not x.status()["counters"].get("strong_partitions"))
        with node.client(2 * SOON) as client:
            client.socket.sendall(resp.encode(("EVAL", "while true do end", 0)))
            for _ in range(2):
                wait_until(lambda: next((x for x in cluster.running() if runs_script(x)), None), SOON, "the script runs").kill()
            self.assert_error(client.read_reply(), "NOQUORUM", "twice", "nothing was done")

    def test_each_happens_once_and_as_a_whole_while_the_primary_moves(self):
        cluster = self.cluster(buckets=[STRONG], timeouts={"write_ms": 60_000})
        self.assertEqual(cluster["n1"].ask("SET", "k", 0), "OK")
        primary = primary_of(cluster, cluster["n1"])
        node = next(x for x in cluster if x is not primary)
        commands = [("EVAL", SLOW_INCREMENT, 0), ("INCR", "k")] * 30
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            replies = pool.map(lambda command: node.ask(*command, timeout=2 * SOON), commands)
            wait_until(lambda: int(node.ask("GET", "k")) > 10, SOON, "some have run")
            self.assertEqual(primary.ctl("drain", primary.name).returncode, 0)
            self.assertEqual(sorted(replies), list(range(1, len(commands) + 1)))
