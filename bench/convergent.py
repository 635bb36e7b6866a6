"""What convergent types cost (`scripts/bench --crdt`), on three nodes with N = 3 and R = W = 2.

1. INCR, SADD and HSET on --keys small keys, in turns with SET in a bucket with siblings.
2. Commands on a small and on a large key (convergent_sizes.py).
3. One counter that all clients increment --churn times at all nodes: its speed over time, and its stored size.
4. The stored size of a set through which --churn members have passed.
"""
from __future__ import annotations

import argparse
import subprocess
import time
from typing import Any

import convergent_sizes
import harness  # type: ignore[import]
import steady
from imports import checked  # type: ignore[import]
from turns import Row, medians, ratio_in_turns, shuffled

SIBLINGS, CRDT = 0, 1
SMALL = 10
COUNTER_SLICES = 5
PASSING_AT_ONCE = 100
CLEANING_SECONDS = 10  # Replicas drop what all of them have after a few sync intervals.


def members(count: int, first: int = 0) -> list[str]:
    return [f"member{n:09}" for n in range(first, first + count)]


def pairs(count: int, first: int = 0) -> list[str]:
    return [word for member in members(count, first) for word in (member, "value")]


def run(cluster: harness.Cluster, options: argparse.Namespace, db: int, words: list[str], requests: int, keys: int, *more: str) -> Row:
    return steady.load_and_cpu(steady.pids(cluster), steady.ports(cluster), requests, "--db", db, "--keys", keys,
                               "--connections", options.clients, "--pipeline", options.pipeline, *more, "--words", *words)


def compare_writes(cluster: harness.Cluster, options: argparse.Namespace) -> dict[str, Row]:
    value = "x" * options.value_bytes
    cases = [(SIBLINGS, ["SET", "key:__rand_int__", value]), (CRDT, ["INCR", "counter:__rand_int__"]),
             (CRDT, ["SADD", "set:__rand_int__", *members(1)]), (CRDT, ["HSET", "hash:__rand_int__", *members(1), value])]
    filling = {"SADD": members(SMALL), "HSET": pairs(SMALL)}
    for db, words in cases:
        run(cluster, options, db, words + filling.get(words[0], []), options.keys, options.keys, "--in-order")
    runs: dict[tuple[str, str], list[Row]] = {(words[0], ""): [] for _, words in cases}
    for _ in range(options.rounds):
        for db, words in shuffled(cases):
            runs[words[0], ""].append(run(cluster, options, db, words, options.requests, options.keys))
    results = {}
    for at, row in medians(runs).items():
        ratio = ratio_in_turns(runs[at], runs["SET", ""], "cpu_us")
        results[at[0]] = {**row, "cpu_ratio": ratio}
        print(f"{at[0]:<5}{row['throughput']:>9,.0f} /s   CPU {row['cpu_us']:>6.1f} us   {ratio:.2f} times that of SET with siblings")
    return results


def age_counter(cluster: harness.Cluster, options: argparse.Namespace) -> list[Row]:
    run(cluster, options, CRDT, ["INCR", "new counter__rand_int__"], 1000, 1)
    requests = max(options.churn // COUNTER_SLICES, options.clients)
    rows = [run(cluster, options, CRDT, ["INCR", "old counter__rand_int__"], requests, 1) for _ in range(COUNTER_SLICES)]
    total = int(cluster["n1"].ask("GET", f"old counter{0:012}", db=CRDT))
    print(f"one counter up to {total:,}: " + ", ".join(f"{row['throughput']:,.0f} /s at {row['cpu_us']:.1f} us" for row in rows))
    return rows


def age_set(cluster: harness.Cluster, options: argparse.Namespace) -> None:
    nodes, old = list(cluster), f"old set{0:012}"
    with nodes[0].client(db=CRDT) as adding, nodes[1].client(db=CRDT) as removing:
        checked(adding, [("SADD", key, *members(SMALL)) for key in (old, f"new set{0:012}")])
        for first in range(SMALL, SMALL + options.churn, PASSING_AT_ONCE):
            checked(adding, [("SADD", old, *members(PASSING_AT_ONCE, first))])
            checked(removing, [("SREM", old, *members(PASSING_AT_ONCE, first))])


def stored_sizes(cluster: harness.Cluster) -> Row:
    """Stops the nodes, and reads the largest copy of each key from their databases."""
    time.sleep(CLEANING_SECONDS)
    cluster.stop()
    sizes: Row = {}
    for name in ("new counter", "old counter", "new set", "old set"):
        sizes[name] = max(int(subprocess.check_output([harness.COUNT_REMAINS, f"{node.entry['data_dir']}/db", f"{name}{0:012}"]))
                          for node in cluster)
    print("stored bytes: " + ", ".join(f"{name} {size}" for name, size in sizes.items()))
    return sizes


def measure(options: argparse.Namespace) -> dict[str, Any]:
    cluster = harness.Cluster(3, partitions=256, buckets=[
        {"name": rule, "db": db, "n": 3, "r": 2, "w": 2, "conflict": rule, "durability": "interval"}
        for db, rule in ((SIBLINGS, "siblings"), (CRDT, "crdt"))])
    try:
        cluster.start()
        results = {"writes": compare_writes(cluster, options), "by_size": convergent_sizes.measure(cluster, options, CRDT),
                   "counter": age_counter(cluster, options)}
        age_set(cluster, options)
        return {**results, "stored_bytes": stored_sizes(cluster)}
    finally:
        cluster.stop()
        cluster.remove()
