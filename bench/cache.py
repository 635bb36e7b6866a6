"""Hit rates beside a Valkey that holds as many keys, and the CPU of a SET that evicts (`scripts/bench --cache`).

Both servers get the same requests at the same time: GET, and SET after a miss. The first third warms them up. Valkey's maxmemory is
steered so that it holds as many keys as crema. Its LRU clock counts seconds, so all cases take turns, which makes each last longer.
"""
from __future__ import annotations

import argparse
import contextlib
import itertools
import os
import random
import shutil
import statistics
import subprocess
from typing import Iterator

import harness  # type: ignore[import]
import measure as shared
import ports  # type: ignore[import]
import resp  # type: ignore[import]

POLICIES = ["allkeys-lru", "allkeys-lfu"]
BATCH, BATCHES_PER_LOOK = 50, 10


def skewed(capacity: int) -> Iterator[int]:
    """Zipf 0.9 over ten times as many keys as fit. Popularity is unrelated to the order of the keys."""
    chance = random.Random(1)
    keys = chance.sample(range(10 * capacity), 10 * capacity)
    weights = list(itertools.accumulate((rank + 1) ** -0.9 for rank in range(len(keys))))
    while True:
        yield from chance.choices(keys, cum_weights=weights, k=1000)


def shifting(capacity: int) -> Iterator[int]:
    """Other keys become popular after every five requests per key that fits."""
    for number, key in enumerate(skewed(capacity)):
        yield (key + number // (5 * capacity)) % (10 * capacity)


def scanning(capacity: int) -> Iterator[int]:
    """A quarter of the requests are scans as large as the cache, of keys that are never read again."""
    usual, unique = skewed(capacity), itertools.count(10 * capacity)
    while True:
        yield from itertools.islice(usual, 3 * capacity)
        yield from itertools.islice(unique, capacity)


class Cache:
    """One db of either server, with the budget that --keys keys take there."""

    def __init__(self, client: resp.Client, policy: str, options: argparse.Namespace) -> None:
        self.client, self.value = client, "x" * options.value_bytes
        self.hit_rates: list[float] = []
        self.sizes: list[int] = []
        empty = self.info("used_memory")
        for first in range(0, options.keys, BATCH):
            self.store([f"old:{number:012}" for number in range(first, min(first + BATCH, options.keys))])
        self.budget = self.info("used_memory")
        self.key_bytes = (self.budget - empty) // options.keys
        self.expect_ok([("FLUSHDB",)])
        self.expect_ok([("CONFIG", "SET", "maxmemory", self.budget, "maxmemory-policy", policy)])

    def info(self, name: str) -> int:
        return int(self.client.call("INFO").decode().split(f"\n{name}:")[1].split()[0])

    def expect_ok(self, commands: list[tuple[object, ...]]) -> None:
        if errors := set(self.client.pipeline(commands)) - {"OK"}:
            raise RuntimeError(f"{commands[0][0]}: {errors}")

    def store(self, keys: list[str]) -> None:
        self.expect_ok([("SET", key, self.value) for key in keys])

    def request(self, keys: list[str]) -> None:
        values = self.client.pipeline([("GET", key) for key in keys])
        missing = list(dict.fromkeys(key for key, value in zip(keys, values) if value is None))
        self.store(missing)
        self.hit_rates.append(100 - 100 * len(missing) / len(keys))

    def match_size(self, other: Cache) -> None:
        for cache in self, other:
            cache.sizes.append(cache.client.call("DBSIZE"))
        self.budget += (other.sizes[-1] - self.sizes[-1]) * self.key_bytes // 4
        self.expect_ok([("CONFIG", "SET", "maxmemory", self.budget)])

    def row(self) -> dict[str, float]:
        return {"hit_rate": statistics.mean(self.hit_rates[len(self.hit_rates) // 3:]),
                "keys": statistics.mean(self.sizes[len(self.sizes) // 3:])}


def start_crema(stack: contextlib.ExitStack, dbs: int) -> harness.Node:
    bucket = {"mode": "strong", "transactions": "bucket", "durability": "interval"}
    cluster = harness.Cluster(1, buckets=[{"name": f"cache{db}", **bucket} for db in range(dbs)])
    stack.callback(cluster.remove)
    stack.callback(cluster.stop)
    return cluster.start()["n1"]


def start_valkey(stack: contextlib.ExitStack) -> resp.Client:
    program = shutil.which(os.environ.get("VALKEY") or harness.newer_server("valkey") or "valkey-server")
    if program is None:
        raise SystemExit("scripts/bench: --cache needs valkey-server on the path, or in $VALKEY")
    port = ports.free_ports(1)[0]
    command = [program, "--bind", "127.0.0.1", "--port", str(port), "--save", "", "--latency-tracking", "no"]  # Its tables count as data.
    process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL, preexec_fn=harness.child_setup()))
    stack.callback(process.kill)
    return stack.enter_context(harness.wait_until(lambda: resp.Client(port), 30, "Valkey listens"))


def hit_rates(stack: contextlib.ExitStack, options: argparse.Namespace) -> dict[str, object]:
    kinds = list(itertools.product(POLICIES, (skewed, shifting, scanning)))
    node = start_crema(stack, len(kinds))
    cases = {f"{policy}, {load.__name__}": (load(options.keys), Cache(stack.enter_context(node.client(db=db)), policy, options),
                                            Cache(start_valkey(stack), policy, options)) for db, (policy, load) in enumerate(kinds)}
    for batch in range(max(2 * options.requests // BATCH, 1)):
        for numbers, crema, valkey in cases.values():
            keys = [f"key:{number:012}" for number in itertools.islice(numbers, BATCH)]
            crema.request(keys)
            valkey.request(keys)
            if batch % BATCHES_PER_LOOK == 0:
                valkey.match_size(crema)
    print(f"{'hit rate (keys held)':<24}{'crema':>20}{'Valkey':>20}")
    rows: dict[str, object] = {}
    for name, (_, crema, valkey) in cases.items():
        rows[name] = both = {"crema": crema.row(), "valkey": valkey.row()}
        print(f"{name:<24}" + "".join("{hit_rate:.1f} % ({keys:,.0f})".format(**row).rjust(20) for row in both.values()))
    return rows


def set_costs(stack: contextlib.ExitStack, options: argparse.Namespace) -> dict[str, float]:
    """Every SET has a new key. Each case has a node of its own, so that it pays for its own compactions."""
    nodes = {name: start_crema(stack, 1) for name in ("no budget", *POLICIES)}

    def cost(node: harness.Node, requests: int) -> float:
        before = shared.cpu_seconds(node.process.pid)
        shared.redis_benchmark(node.port, "SET", requests, options, options.clients, options.pipeline, keys=2_000_000_000)
        shared.wait_until_idle([node.process.pid])
        return float(shared.cpu_seconds(node.process.pid) - before) * 1e6 / requests

    for name, node in nodes.items():
        if name in POLICIES:
            Cache(stack.enter_context(node.client()), name, options)
        cost(node, 2 * options.keys)
    costs = shared.median_row([{name: cost(node, max(options.requests // 2, 1)) for name, node in nodes.items()}
                               for _ in range(options.rounds)])
    for name, micros in costs.items():
        print(f"SET, {name:<19}{micros:>8.1f} µs of CPU{micros / costs['no budget']:>8.2f} times")
    return dict(costs)


def measure(options: argparse.Namespace) -> dict[str, object]:
    with contextlib.ExitStack() as stack:
        rates = hit_rates(stack, options)
    with contextlib.ExitStack() as stack:
        costs = set_costs(stack, options)
    return {"hit_rates": rates, "set_cpu_us": costs}
