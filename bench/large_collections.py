"""The cost of an operation on one element of a large collection, relative to one of ten elements (`scripts/bench --collections`).

It uses one node, so that the cost of replication, which is the same for both sizes, does not hide the difference.
"""
from __future__ import annotations

import argparse
import statistics
import time

import harness  # type: ignore[import]
import measure as shared
import resp  # type: ignore[import]

BUCKET = {"name": "default", "mode": "strong", "n": 1, "transactions": "bucket", "durability": "interval"}
SMALL, BATCH = 10, 10_000
ANY = "__rand_int__"
# Each command leaves the size of its collection as it is. {size} selects the collection.
COMMANDS = [f"ZSCORE zset{{size}} {ANY}", f"ZRANK zset{{size}} {ANY}", f"ZRANGEBYSCORE zset{{size}} {ANY} +inf LIMIT 0 1",
            f"ZADD zset{{size}} {ANY} {ANY}", "ZRANDMEMBER zset{size}", "LINDEX list{size} {middle}", f"LSET list{{size}} {{middle}} {ANY}",
            "RPOPLPUSH list{size} list{size}", "RPOPLPUSH queue{size} queue{size}"]


def call(client: resp.Client, *command: object) -> None:
    if isinstance(reply := client.call(*command), resp.Error):
        raise RuntimeError(f"{command[0]}: {reply}")


def fill(client: resp.Client, size: int) -> None:
    """A sorted set and a list of this size, and a queue of ten elements through which that many have passed."""
    call(client, "RPUSH", f"queue{size}", *range(SMALL))
    for first in range(0, size, BATCH):
        names = [b"%012d" % number for number in range(first, min(size, first + BATCH))]
        call(client, "ZADD", f"zset{size}", *(word for name in names for word in (name, name)))
        call(client, "RPUSH", f"list{size}", *names)
        call(client, "RPUSH", f"queue{size}", *names)
        call(client, "LTRIM", f"queue{size}", -SMALL, -1)


def cpu_us(node: harness.Node, command: str, size: int, options: argparse.Namespace) -> float:
    before = shared.cpu_seconds(node.process.pid)
    words = command.format(size=size, middle=size // 2).split()
    shared.redis_benchmark(node.port, words[0], options.requests, options, options.clients, keys=size, words=words)
    shared.wait_until_idle([node.process.pid])
    return float(shared.cpu_seconds(node.process.pid) - before) / int(options.requests) * 1e6


def measure(options: argparse.Namespace) -> dict[str, float]:
    results = {}
    cluster = harness.Cluster(1, buckets=[BUCKET])
    try:
        node = cluster.start()["n1"]
        harness.wait_until(lambda: node.ask("SET", "ready", 1) == "OK", 30, "the bucket serves")
        with node.client(timeout=60) as client:
            for size in (SMALL, options.keys):
                fill(client, size)
            shared.wait_until_idle([node.process.pid])
            for command in COMMANDS:
                turns = [[cpu_us(node, command, size, options) for size in (SMALL, options.keys)] for _ in range(options.rounds)]
                name = " ".join(command.format(size="", middle="").split()[:2])
                results[name] = statistics.median(large / small for small, large in turns)
                print(f"{name:<22} {statistics.median(small for small, _ in turns):>5.0f} us of CPU with {SMALL} elements, "
                      f"{results[name]:.2f} times that with {options.keys:,}", flush=True)
            for words in (("RENAME", f"zset{options.keys}", "renamed"), ("DEL", "renamed")):
                began = time.monotonic()
                call(client, *words)
                results[f"{words[0]} ms"] = (time.monotonic() - began) * 1000
                print(f"{words[0]:<22} {results[f'{words[0]} ms']:>5.1f} ms", flush=True)
    finally:
        cluster.stop()
        cluster.remove()
    return results
