"""The cost of every command and tool that touches a whole bucket, at two sizes (`scripts/bench --whole-bucket`).

Two nodes hold a copy each, so that a repair has something to compare. A row counts the CPU time of both nodes and of the tool until the
reply. Every tenth key expires, and in a strong bucket another tenth are small hashes.
"""
from __future__ import annotations

import argparse
import http.client
import resource
import statistics
import subprocess
import sys
from typing import Callable

import harness  # type: ignore[import]
import measure as shared
import resp  # type: ignore[import]

BUCKETS: dict[str, dict[str, object]] = {
    "db": {"mode": "strong", "transactions": "bucket"}, "sharded": {"mode": "strong"}, "eventual": {"r": 1, "w": 2}}
BATCH, TIMEOUT = 10_000, 1800
# The pattern key:00000000001* matches ten keys at every size.
COMMANDS = ["DBSIZE", "INFO keyspace", "RANDOMKEY", "SCAN 0 COUNT 100", "SCAN 0 COUNT 100 MATCH *rare", "SCAN 0 COUNT 100 TYPE list",
            "KEYS key:00000000001*"]
SCRIPTED = ["DBSIZE", "RANDOMKEY", "SCAN 0 COUNT 100", "KEYS key:00000000001*"]


class Run:
    """The rows of one size."""

    def __init__(self, cluster: harness.Cluster, client: resp.Client, options: argparse.Namespace) -> None:
        self.node, self.client, self.options = cluster["n1"], client, options
        self.directory, self.pids = cluster.directory, [node.process.pid for node in cluster]
        self.rows: dict[str, float] = {}

    def cpu_ms(self) -> float:
        tools = resource.getrusage(resource.RUSAGE_CHILDREN)
        return 1000 * float(sum(map(shared.cpu_seconds, self.pids)) + tools.ru_utime + tools.ru_stime)

    def row(self, name: str, action: Callable[..., None], *words: str, rounds: int = 1) -> None:
        shared.wait_until_idle(self.pids)
        costs = []
        for _ in range(rounds):
            before = self.cpu_ms()
            action(*words)
            costs.append(self.cpu_ms() - before)
        self.rows[name] = statistics.median(costs)
        print(f"{name}: {self.rows[name]:,.2f} ms", file=sys.stderr, flush=True)

    def call(self, *words: str) -> None:
        if isinstance(reply := self.client.call(*words), resp.Error):
            raise RuntimeError(f"{' '.join(words)}: {reply}")

    def tool(self, *words: str) -> None:
        done = subprocess.run([harness.BINARY, *words, "--address", f"127.0.0.1:{self.node.port}"], cwd=self.directory,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"crema {' '.join(words)}: {done.stderr}")

    def get(self, path: str) -> None:
        connection = http.client.HTTPConnection("127.0.0.1", self.node.entry["http_port"], timeout=TIMEOUT)
        connection.request("GET", path)
        answer = connection.getresponse()
        body = answer.read()
        connection.close()
        if answer.status != 200:
            raise RuntimeError(f"{path}: {body!r}")

    def scan_all(self) -> None:
        cursor = b"0"
        while (cursor := self.client.call("SCAN", cursor, "COUNT", 1000)[0]) != b"0":
            pass

    def fill(self, keys: int) -> None:
        def command(number: int) -> tuple[object, ...]:
            key, value = b"key:%012d" % number, b"x" * self.options.value_bytes
            if number % 10 == 1 and self.options.whole_bucket != "eventual":
                return "HSET", key, "field", value
            return ("SET", key, value, "EX", 86400) if number % 10 == 0 else ("SET", key, value)
        for first in range(0, keys, BATCH):
            for reply in self.client.pipeline([command(number) for number in range(first, min(keys, first + BATCH))]):
                if isinstance(reply, resp.Error):
                    raise RuntimeError(f"filling the bucket: {reply}")

    def measure_reads(self) -> None:
        rounds = self.options.rounds
        for command in COMMANDS:
            self.row(command, self.call, *command.split(), rounds=rounds)
        for command in SCRIPTED if self.options.whole_bucket == "db" else []:
            self.row(f"{command} in a script", self.call, "EVAL", "return redis.call(unpack(ARGV))", "0", *command.split(), rounds=rounds)
        for path in "/metrics", "/buckets/data/keys":
            self.row(f"GET {path}", self.get, path, rounds=rounds)
        for command in "ctl status", "ctl plan set-weight n1 2", "ctl sync-point":
            self.row(f"crema {command}", self.tool, *command.split(), rounds=rounds)
        for command in "KEYS *", "KEYS *rare":
            self.row(command, self.call, *command.split())
        self.row("SCAN to the end", self.scan_all)
        self.row("crema ctl repair", self.tool, "ctl", "repair")
        for name in "crema backup", "crema backup, nothing changed":
            self.row(name, self.tool, "backup", "backups")

    def measure_transfers(self) -> None:
        self.row("FLUSHDB", self.call, "FLUSHDB")
        self.row("KEYS * after FLUSHDB", self.call, "KEYS", "*", rounds=self.options.rounds)
        self.row("crema restore", self.tool, "restore", "backups")
        for form in "json", "rdb":
            self.row(f"crema dump --format {form}", self.tool, "dump", "--format", form, "--output", f"dump.{form}")
        self.row("FLUSHALL", self.call, "FLUSHALL")
        self.row("crema import", self.tool, "import", "dump.rdb")
        self.row("crema load", self.tool, "load", "dump.json")
        self.row("crema ctl bucket drop", self.tool, "ctl", "bucket", "drop", "data", "--yes")


def rows_at(keys: int, options: argparse.Namespace) -> dict[str, float]:
    settings = {"n": 2, "durability": "interval", **BUCKETS[options.whole_bucket]}
    cluster = harness.Cluster(2, buckets=[{"name": name, "db": db, **settings} for db, name in enumerate(("default", "data"))])
    try:
        node = cluster.start()["n1"]
        harness.wait_until(lambda: node.ask("DBSIZE", db=1) == 0, 30, "the bucket serves")
        with node.client(timeout=TIMEOUT, db=1) as client:
            run = Run(cluster, client, options)
            run.fill(keys)
            run.measure_reads()
            run.measure_transfers()
        return run.rows
    finally:
        cluster.stop()
        cluster.remove()


def measure(options: argparse.Namespace) -> dict[str, list[float]]:
    small, large = rows_at(options.keys, options), rows_at(10 * options.keys, options)
    print(f"{'ms of CPU, by the number of keys':<40}{options.keys:>12,}{10 * options.keys:>12,}{'ratio':>8}")
    for name, cost in small.items():
        print(f"{name:<40}{cost:>12,.2f}{large[name]:>12,.2f}{large[name] / cost:>8.1f}")
    return {name: [cost, large[name]] for name, cost in small.items()}
