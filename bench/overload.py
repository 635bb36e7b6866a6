"""Too much at once (`scripts/bench --overload`): clients that never wait for an answer offer three times what the nodes can do."""
from __future__ import annotations

import argparse
import concurrent.futures
import statistics
import time

import steady
import tables
from measure import verdict
from strong import Row, cpu_of

TIMES = 3
THROUGHPUT_MIN = 0.9  # Of the best.
CALM_AFTER_SECONDS = 2


def times(row: Row) -> str:
    return f"p50 {row['p50_ms']:.1f} ms, p99 {row['p99_ms']:.1f} ms, {row['max_ms']:.0f} ms at most"


def measure(options: argparse.Namespace) -> dict[str, Row]:
    with tables.started() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        pids = steady.pids(cluster)

        def load(*words: object) -> Row:
            before = cpu_of(pids)
            row = steady.load(steady.ports(cluster), "--keys", options.keys, *words, tolerated=("BUSY", "TIMEOUT"))
            return {**row, "per_cpu_second": (row["requests"] - row["BUSY"] - row["TIMEOUT"]) / (cpu_of(pids) - before)}

        def with_pipelines() -> Row:
            """For half as long as the overload: files are sorted now and then, and a short run may miss that."""
            return load("--pipeline", 128, "--requests", round(loaded["throughput"] * options.overload_seconds / 2))
        loaded = tables.filled(cluster, options.keys)
        calm = ("--rate", 2000, "--seconds", 3)
        rows = {"before": load(*calm)}
        best = with_pipelines()
        seconds = ("--seconds", options.overload_seconds)
        other = pool.submit(load, "--command", "GET", "--connections", 3, "--rate", 30, *seconds)
        rows["too much"] = much = load("--rate", round(TIMES * best["throughput"]), *seconds)
        rows["another client meanwhile"] = other.result()
        much["MB"] = max(node.peak_mb() for node in cluster)
        time.sleep(CALM_AFTER_SECONDS)
        rows[f"{CALM_AFTER_SECONDS} s later"] = load(*calm)
        again = with_pipelines()  # The machine's speed drifts.
        much["share"], much["share_per_cpu"] = (much[x] / statistics.mean([best[x], again[x]]) for x in ("throughput", "per_cpu_second"))
    for name, row in rows.items():
        print(f"{name:<26}{row['throughput']:>9,.0f} /s   {times(row)}   {row['BUSY']:,.0f} BUSY, {row['TIMEOUT']:,.0f} TIMEOUT")
    print(f"{much['share']:.2f} of the throughput with pipelines   target at least {THROUGHPUT_MIN}: "
          f"{verdict(much['share'] >= THROUGHPUT_MIN)}")
    print(f"{much['share_per_cpu']:.2f} of it for each CPU-second of the nodes, which share the cores with the load")
    print(f"refused after {much['refused_p50_ms']:.0f} ms (p50); {much['unsent']:,.0f} could not be sent; "
          f"a node had {much['MB']:.0f} MB at most")
    return rows
