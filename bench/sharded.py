"""What crossing partitions costs on three nodes (`scripts/bench --sharded`): requests and ordered pipelines."""
from __future__ import annotations

import argparse
import contextlib

import harness  # type: ignore[import]
import measure as shared

KEY = "key:__rand_int__"
BY_KEY, ORDERED = 0, 1
# Each case has its db, the depth of its pipeline, its command, and the case that it is compared with.
CASES = {
    "MSET, one partition": (BY_KEY, 1, ["MSET", "{a}" + KEY, "x", "{a}" + KEY, "x"], "MSET, one partition"),
    "MSET, two partitions": (BY_KEY, 1, ["MSET", "{a}" + KEY, "x", "{b}" + KEY, "x"], "MSET, one partition"),
    "SET, any key": (BY_KEY, 1, ["SET", KEY, "x"], "SET, any key"),
    "MSET, any two keys": (BY_KEY, 1, ["MSET", KEY, "x", KEY, "x"], "SET, any key"),
    "GET": (BY_KEY, 1, ["GET", KEY], "GET"),
    "MGET, any ten keys": (BY_KEY, 1, ["MGET", *[KEY] * 10], "GET"),
    "16 SETs": (BY_KEY, 16, ["SET", KEY, "x"], "16 SETs"),
    "16 SETs, ordered": (ORDERED, 16, ["SET", KEY, "x"], "16 SETs"),
    "16 GETs": (BY_KEY, 16, ["GET", KEY], "16 GETs"),
    "16 GETs, ordered": (ORDERED, 16, ["GET", KEY], "16 GETs"),
}


def request_costs(options: argparse.Namespace) -> dict[str, dict[str, float]]:
    """CPU is measured under full load, and latency with one client at each node."""
    cluster = harness.Cluster(3, partitions=32, buckets=[{"name": "by-key", "mode": "strong"},
                                                         {"name": "ordered", "mode": "strong", "ordered_pipelines": True}])

    def run(name: str) -> dict[str, float]:
        db, depth, command, _ = CASES[name]
        ports, words = [node.port for node in cluster], ["--dbnum", str(db), *command]
        pids = [node.process.pid for node in cluster]
        before = sum(map(shared.cpu_seconds, pids))
        loaded = shared.redis_benchmark(ports, command[0], options.requests, options, options.clients, depth, words=words)
        cpu = sum(map(shared.cpu_seconds, pids)) - before
        alone = shared.redis_benchmark(ports, command[0], max(options.requests // 50, 3) * depth, options, 1, depth, words=words)
        return {"throughput": loaded["throughput"], "cpu_us": 1e6 * cpu / options.requests, "p50_ms": alone["p50_ms"]}

    with contextlib.ExitStack() as stack:
        stack.callback(cluster.remove)
        stack.callback(cluster.stop)
        cluster.start()
        harness.wait_until(lambda: cluster["n1"].ask("MSET", "a", 1, "b", 2) == "OK", 30, "requests cross partitions")
        rounds = [{name: run(name) for name in CASES} for _ in range(options.rounds)]
    rows = {name: shared.median_row([one[name] for one in rounds]) for name in CASES}
    print(f"{'':<24}{'commands/s':>12}{'CPU µs':>10}{'times':>8}{'p50 ms':>10}{'times':>8}")
    for name, row in rows.items():
        ratios = {field: row[field] / rows[CASES[name][3]][field] for field in row}
        print(f"{name:<24}{row['throughput']:>12,.0f}{row['cpu_us']:>10.1f}{ratios['cpu_us']:>8.2f}"
              f"{row['p50_ms']:>10.2f}{ratios['p50_ms']:>8.2f}")
    return rows
