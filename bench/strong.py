"""What strong buckets cost (`scripts/bench --strong`): CPU per operation over all nodes, beside an eventual bucket of the same nodes.

The buckets take turns in one run. Where etcd and h2load are installed (Debian: etcd-server, nghttp2-client), three nodes of etcd write and
read in the same run: linearizable requests as well, each write on the disks of a majority.
"""
from __future__ import annotations

import argparse
import pathlib
import re
import shutil
import struct
import subprocess
import sys
import tempfile
from functools import partial
from typing import Callable, Iterator

import harness  # type: ignore[import]
import ports  # type: ignore[import]
import resp  # type: ignore[import]
import steady
from measure import redis_benchmark
from turns import Row, measured, medians, ratio_in_turns, shuffled

# Always equal here, so each one writes.
COMPARE_AND_SET = "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('set', KEYS[1], ARGV[1]) return 1 end return 0"
COMMANDS: dict[str, list[str]] = {
    "SET": [],
    "GET": ["GET", "key:__rand_int__"],
    "INCR": ["INCR", "counter:__rand_int__"],
    "EVAL": ["EVAL", COMPARE_AND_SET, "1", "key:__rand_int__"],  # And the value.
}
BUCKETS = ["eventual", "interval", "fsync", "all interval", "all fsync"]  # The last two: eventual ones that wait for all owners, too.
STRONG_DBS = [1, 2]


def buckets() -> list[dict[str, object]]:
    strong = {"mode": "strong", "n": 3}
    return [{"name": "eventual", "db": 0, "n": 3, "r": 2, "w": 2, "conflict": "lww", "durability": "interval"},
            {"name": "interval", "db": 1, "durability": "interval", **strong}, {"name": "fsync", "db": 2, "durability": "fsync", **strong},
            *({"name": f"all-{how}", "db": db, "n": 3, "w": 3, "durability": how} for db, how in ((3, "interval"), (4, "fsync")))]


def grpc_message(fields: list[bytes]) -> bytes:
    """Fields 1, 2, ... of bytes, as gRPC frames a message."""
    body = b"".join(bytes([number << 3 | 2, len(field)]) + field for number, field in enumerate(fields, 1) if field)
    return b"\0" + struct.pack(">I", len(body)) + body


class Etcd:
    """Three nodes on the loopback."""

    def __init__(self, directory: str, value_bytes: int) -> None:
        self.clients, peers = ports.free_ports(3), ports.free_ports(3)
        everybody = ",".join(f"n{i}=http://127.0.0.1:{peer}" for i, peer in enumerate(peers))
        self.processes = [subprocess.Popen(
            ["etcd", "--name", f"n{i}", "--data-dir", f"{directory}/n{i}", "--listen-peer-urls", f"http://127.0.0.1:{peer}",
             "--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}", "--listen-client-urls", f"http://127.0.0.1:{client}",
             "--advertise-client-urls", f"http://127.0.0.1:{client}", "--initial-cluster", everybody, "--log-level", "error"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, preexec_fn=harness.child_setup())
            for i, (client, peer) in enumerate(zip(self.clients, peers))]
        key, value = b"key:000000000001", b"x" * value_bytes
        self.requests = {"SET": ("Put", grpc_message([key, value])), "GET": ("Range", grpc_message([key]))}
        for name, (_, message) in self.requests.items():
            pathlib.Path(directory, name).write_bytes(message)
        self.directory = directory
        harness.wait_until(lambda: self.load("SET", 1, 1)["throughput"] > 0, 30, "etcd writes")

    @property
    def pids(self) -> list[int]:
        return [process.pid for process in self.processes]

    def load(self, command: str, requests: int, clients: int) -> Row:
        done = subprocess.run(
            ["h2load", "-n", str(requests), "-c", str(clients), "-m", "1", "-d", f"{self.directory}/{command}",
             "-H", "content-type: application/grpc", "-H", "te: trailers",
             f"http://127.0.0.1:{self.clients[0]}/etcdserverpb.KV/{self.requests[command][0]}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        succeeded = re.search(r"(\d+) succeeded", done.stdout)
        speed = re.search(r"([\d.]+) req/s", done.stdout)
        good = succeeded is not None and int(succeeded[1]) == requests and speed is not None
        return {"throughput": float(speed[1]) if good and speed is not None else 0.0}

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()


def all_turns(cluster: harness.Cluster, etcd: Etcd | None, options: argparse.Namespace) -> Iterator[tuple[str, str, Row]]:
    for _ in range(options.rounds):
        for command, words in COMMANDS.items():
            for db, bucket in shuffled(enumerate(BUCKETS)):
                if db not in STRONG_DBS and command != "SET" and (command, bucket) != ("GET", "eventual"):
                    continue
                value = "x" * options.value_bytes
                what = [*words, value] if command == "EVAL" else words or ["SET", "key:__rand_int__", value]
                yield command, bucket, steady.turn(cluster, options, db, what)
            if etcd is not None and command in etcd.requests:
                yield command, "etcd", measured(etcd.pids, options.requests, partial(etcd.load, command, options.requests, options.clients))
            print(".", end="", file=sys.stderr, flush=True)


def gather_primaries(cluster: harness.Cluster, options: argparse.Namespace) -> None:
    """They follow the clients, which all talk to the first node. That takes some ten seconds of load, and is not measured."""
    here, *others = cluster

    def followed() -> bool:
        for db in STRONG_DBS:
            redis_benchmark(here.port, "SET", options.requests, options, options.clients,
                            words=["--dbnum", str(db), "SET", "key:__rand_int__", "x" * options.value_bytes])
        return all(node.status()["counters"]["strong_primaries"] == 0 for node in others)
    harness.wait_until(followed, 120, "primaries where the clients are")


def warm_up(cluster: harness.Cluster, options: argparse.Namespace) -> None:
    """A primary caches a key when it first reads it. An eventual bucket has all of them in memory by now."""
    for db in STRONG_DBS:
        for_all_keys(cluster, options, db, lambda key: ("GET", b"key:%012d" % key))
        for_all_keys(cluster, options, db, lambda key: ("INCR", b"counter:%012d" % key))


def measure(cluster: harness.Cluster, options: argparse.Namespace) -> dict[str, Row]:
    runs: dict[tuple[str, str], list[Row]] = {}
    etcd = None
    with tempfile.TemporaryDirectory(prefix="crema-bench-") as directory:
        try:
            if shutil.which("etcd") and shutil.which("h2load") and options.pipeline == 1:
                etcd = Etcd(directory, options.value_bytes)
            if not options.spread:
                gather_primaries(cluster, options)
            warm_up(cluster, options)
            for command, bucket, row in all_turns(cluster, etcd, options):
                runs.setdefault((command, bucket), []).append(row)
        finally:
            if etcd is not None:
                etcd.stop()
    print(file=sys.stderr)
    show(runs)
    return {f"{command} {bucket}": row for (command, bucket), row in medians(runs).items()}


def show(runs: dict[tuple[str, str], list[Row]]) -> None:
    for (command, bucket), row in medians(runs).items():
        times = partial(ratio_in_turns, runs[command, bucket], name="cpu_us")
        ratio = times(runs["GET" if command == "GET" else "SET", "eventual"])
        line = f"{command:<5}{bucket:<13}{row['throughput']:>10,.0f} /s   CPU {row['cpu_us']:>7.1f} us   {ratio:>5.2f} times eventual"
        if command != "GET" and (waiting := runs.get(("SET", f"all {bucket}"))):
            line += f"   {times(waiting):.2f} times that with W = 3"
        if bucket == "etcd":
            factor = times(runs[command, "fsync"])
            line += f"   {factor:.1f} times fsync"
        print(line)


def for_all_keys(cluster: harness.Cluster, options: argparse.Namespace, db: int, command: Callable[[int], tuple[object, ...]]) -> None:
    with resp.Client(next(iter(cluster)).port, timeout=60) as client:
        client.call("SELECT", db)
        for start in range(0, options.keys, 1000):
            client.pipeline([command(key) for key in range(start, min(start + 1000, options.keys))])


def fill(cluster: harness.Cluster, options: argparse.Namespace, buckets: int = len(BUCKETS)) -> None:
    for db in range(buckets):
        for_all_keys(cluster, options, db, lambda key: ("SET", b"key:%012d" % key, b"x" * options.value_bytes))
