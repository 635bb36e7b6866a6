"""What the change feed costs writers, consumers and backups, at two sizes (`scripts/bench --changes`).

Three nodes hold two equal buckets, of which one keeps its changes. The consumer is `crema dump --follow`. The CPU of a tool includes that
of the nodes.
"""
from __future__ import annotations

import argparse
import json
import os
import random
import resource
import statistics
import subprocess
import time
from typing import Any

import harness  # type: ignore[import]
import resp  # type: ignore[import]
import steady
from measure import wait_until_idle
from turns import Row, cpu_of, ratio_in_turns, shuffled

BUCKETS: dict[str, dict[str, object]] = {
    "one partition": {"mode": "strong", "transactions": "bucket"}, "sharded": {"mode": "strong"}, "eventual": {"r": 2, "w": 2}}
WITHOUT_FEED, WITH_FEED = 0, 1
CHANGES_OF_POINT, DELAY_SAMPLES, TIMEOUT = 1000, 100, 1800
FOLLOW = ("dump", "--follow", "--until-caught-up", "--cursor-file", "place", "--format", "resp")


class Run:
    """The measurements in one cluster."""

    def __init__(self, cluster: harness.Cluster, keys: int, options: argparse.Namespace) -> None:
        self.cluster, self.keys, self.options = cluster, keys, options
        self.pids = steady.pids(cluster)

    def write(self, db: int, requests: int, *options: object) -> Row:
        return steady.load_and_cpu(self.pids, steady.ports(self.cluster), requests, "--db", db, "--keys", self.keys,
                                   "--value-bytes", self.options.value_bytes, *options)

    def cpu_seconds(self) -> float:
        tools = resource.getrusage(resource.RUSAGE_CHILDREN)
        return cpu_of(self.pids) + tools.ru_utime + tools.ru_stime

    def tool(self, *words: str, output: int = subprocess.DEVNULL) -> tuple[Row, bytes]:
        """Its time and CPU, and its output."""
        wait_until_idle(self.pids, 0.5)
        began, cpu = time.monotonic(), self.cpu_seconds()
        done = subprocess.run([harness.BINARY, *words, "--bucket", "fed", "--address", f"127.0.0.1:{self.cluster['n1'].port}"],
                              cwd=self.cluster.directory, stdout=output, stderr=subprocess.PIPE, timeout=TIMEOUT, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"crema {' '.join(words)}: {done.stderr!r}")
        return {"seconds": time.monotonic() - began, "cpu": self.cpu_seconds() - cpu}, done.stdout

    def backup(self, name: str) -> Row:
        cost, report = self.tool("backup", "saved", "--json", output=subprocess.PIPE)
        return {f"{name}: CPU ms": 1000 * cost["cpu"], f"{name}: KB": json.loads(report)["bytes"] / 1000}

    def writers(self) -> Row:
        rows: dict[int, list[Row]] = {WITHOUT_FEED: [], WITH_FEED: []}
        for _ in range(self.options.rounds):
            for db in shuffled(rows):
                rows[db].append(self.write(db, self.options.requests))
        return {"SET: CPU relative to no feed": ratio_in_turns(rows[WITH_FEED], rows[WITHOUT_FEED], "cpu_us")}

    def consumer(self) -> Row:
        """It reads what pipelined writers have just written. Each key changes once, so no change hides another."""
        self.tool(*FOLLOW)
        changes = min(self.keys, 100_000)
        written = self.write(WITH_FEED, changes, "--pipeline", 32, "--distribution", "shuffled")
        cost, _ = self.tool(*FOLLOW)
        return {"writers: thousand per second": written["throughput"] / 1000,
                "consumer: thousand per second": changes / cost["seconds"] / 1000, "consumer: CPU us": 1e6 * cost["cpu"] / changes}

    def delay(self) -> Row:
        """From the acknowledgement of a write at one node to its item at another, where the consumer is blocked."""
        delays = []
        with self.cluster["n1"].client(db=WITH_FEED) as writer, self.cluster["n2"].client(db=WITH_FEED) as reader:
            cursor = checked(reader.call("KV.CHANGES", "$"))[0]
            for number in range(DELAY_SAMPLES):
                key = b"probe:%d" % number
                reader.socket.sendall(resp.encode(("KV.CHANGES", cursor, "MATCH", key, "BLOCK", 0)))
                time.sleep(random.uniform(0, 0.08))
                checked(writer.call("SET", key, 1))
                acknowledged = time.monotonic()
                cursor = checked(reader.read_reply())[0]
                delays.append(time.monotonic() - acknowledged)
        return {"delay: median ms": 1000 * statistics.median(delays)}

    def backups(self) -> Row:
        first = self.backup("first backup")
        self.write(WITH_FEED, CHANGES_OF_POINT)
        return {**first, **self.backup(f"after {CHANGES_OF_POINT:,} SETs")}

    def large_hash(self) -> Row:
        with self.cluster["n1"].client(db=WITH_FEED, timeout=TIMEOUT) as client:
            for _ in range(self.keys // 1000):
                checked(client.call("HSET", "large", *(os.urandom(8).hex() for _ in range(2000))))
            self.backup("with the hash")
            checked(client.call("HSET", "large", "field", 1))
        return self.backup("after an HSET in a hash of that size")


def checked(reply: Any) -> Any:
    if isinstance(reply, resp.Error):
        raise RuntimeError(reply)
    return reply


def column(kind: str, keys: int, options: argparse.Namespace) -> Row:
    settings = {"n": 3, "durability": "interval", **BUCKETS[kind]}
    cluster = harness.Cluster(3, partitions=32, buckets=[{"name": "default", "db": WITHOUT_FEED, **settings},
                                                         {"name": "fed", "db": WITH_FEED, "keep_changes_s": 3600, **settings}])
    try:
        node = cluster.start()["n1"]
        harness.wait_until(lambda: all(node.ask("DBSIZE", db=db) == 0 for db in (WITHOUT_FEED, WITH_FEED)), 30, "the buckets serve")
        run = Run(cluster, keys, options)
        for db in WITHOUT_FEED, WITH_FEED:
            run.write(db, keys, "--in-order", "--pipeline", 100)
        return {**run.writers(), **run.consumer(), **run.delay(), **run.backups(), **({} if kind == "eventual" else run.large_hash())}
    finally:
        cluster.stop()
        cluster.remove()


def measure(options: argparse.Namespace) -> dict[str, list[Row]]:
    results = {}
    for kind in BUCKETS:
        small, large = results[kind] = [column(kind, keys, options) for keys in (options.keys, 10 * options.keys)]
        print(f"\n{kind + ', by the number of keys':<48}{options.keys:>12,}{10 * options.keys:>12,}")
        for name in small:
            print(f"{name:<48}{small[name]:>12,.2f}{large[name]:>12,.2f}", flush=True)
    return results
