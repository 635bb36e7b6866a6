"""Shards db 0 of three `crema serve` nodes under load, and compares the result with `crema serve --sharded` (`scripts/bench --shard`)."""
from __future__ import annotations

import argparse
import concurrent.futures
import random
import shutil
import threading
import time

import harness  # type: ignore[import]
import steady
import turns
from measure import median_row, wait_until_idle
from shard_case import bucket_of  # type: ignore[import]
from test_job_queues import served_cluster  # type: ignore[import]

LATER, FOUNDED = "sharded later", "serve --sharded"
WRITERS = 10


def fill(cluster: harness.Cluster, options: argparse.Namespace) -> None:
    steady.load(steady.ports(cluster)[:1], "--command", "SET", "--in-order", "--requests", options.keys, "--keys", options.keys,
                "--value-bytes", options.value_bytes, "--connections", 4, "--pipeline", 100)
    wait_until_idle(steady.pids(cluster))


def write_until(stop: threading.Event, node: harness.Node, options: argparse.Namespace) -> list[tuple[float, float]]:
    """Overwrites random keys at this writer's share of the rate. -> when each request was answered, and how long it took."""
    waits = []
    with node.client(timeout=60) as client:
        while not stop.is_set():
            sent = time.monotonic()
            reply = client.call("SET", b"key:%012d" % random.randrange(options.keys), random.randbytes(options.value_bytes))
            if reply != "OK":
                raise RuntimeError(f"SET has failed: {reply}")
            answered = time.monotonic()
            waits.append((answered, answered - sent))
            stop.wait(WRITERS / options.shard_rate - (answered - sent))
    return waits


def shard_under_load(cluster: harness.Cluster, options: argparse.Namespace) -> turns.Row:
    """The time before the job shows which waits the machine causes anyway. The time after it includes deleting the old copy."""
    nodes, stop = list(cluster), threading.Event()
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(write_until, stop, nodes[i % len(nodes) if options.spread else 0], options) for i in range(WRITERS)]
        try:
            time.sleep(options.quiet_seconds)
            begun = time.monotonic()
            done = nodes[0].ctl("bucket", "shard", 0, "--yes", "--wait", timeout=24 * 3600)
            ended = time.monotonic()
            if done.returncode != 0:
                raise RuntimeError(done.stderr)
            time.sleep(options.quiet_seconds)
        finally:
            stop.set()
    waits = [wait for writer in writers for wait in writer.result()]
    row = {"seconds": ended - begun, "sets_per_second": sum(begun < at <= ended for at, _ in waits) / (ended - begun),
           "longest_wait_ms": 1000 * max(took for at, took in waits if at > begun),
           "longest_wait_before_ms": 1000 * max(took for at, took in waits if at <= begun)}
    print(f"sharded in {row['seconds']:.1f} s under {row['sets_per_second']:,.0f} SETs/s; the longest wait of a client was "
          f"{row['longest_wait_ms']:.0f} ms, and {row['longest_wait_before_ms']:.0f} ms before the job", flush=True)
    return row


def spread_primaries(cluster: harness.Cluster) -> None:
    """Otherwise primaries gather at the node that has filled the db, where larger batches make a SET much cheaper."""
    node = cluster.running()[0]
    if (reply := node.ask("CONFIG", "SET", "cluster-clients", "owners")) != "OK":
        raise RuntimeError(reply)
    harness.wait_until(lambda: max(bucket_of(node)["primaries"].values()) <= 11, 120, "each node is the primary of a third of db 0")


def request_costs(clusters: dict[str, harness.Cluster], command: str, options: argparse.Namespace) -> turns.Row:
    runs: dict[str, list[turns.Row]] = {name: [] for name in clusters}
    for _ in range(options.rounds):
        for name in turns.shuffled(clusters):
            wait_until_idle(steady.pids(clusters[name]), window=1)  # A compaction must not count for the next run.
            runs[name].append(steady.load_and_cpu(
                steady.pids(clusters[name]), steady.ports(clusters[name]), options.requests, "--command", command, "--keys", options.keys,
                "--value-bytes", options.value_bytes, "--connections", options.clients))
    return {**{name: median_row(rows)["cpu_us"] for name, rows in runs.items()},
            "ratio": turns.ratio_in_turns(runs[LATER], runs[FOUNDED], "cpu_us")}


def idle_costs(clusters: dict[str, harness.Cluster], seconds: int) -> turns.Row:
    """Milliseconds of CPU per second, of both clusters at the same time."""
    before = {name: turns.cpu_of(steady.pids(cluster)) for name, cluster in clusters.items()}
    time.sleep(seconds)
    row = {name: 1000 * (turns.cpu_of(steady.pids(cluster)) - before[name]) / seconds for name, cluster in clusters.items()}
    return {**row, "ratio": row[LATER] / row[FOUNDED]}


def measure(options: argparse.Namespace) -> dict[str, turns.Row]:
    print(f"{options.keys:,} keys, {options.value_bytes}-byte values; three nodes of crema serve")
    case = harness.ClusterCase()
    case.clusters, case.directories = [], []
    try:
        clusters = {LATER: served_cluster(case)}
        fill(clusters[LATER], options)
        job = shard_under_load(clusters[LATER], options)
        clusters[FOUNDED] = served_cluster(case, "--sharded")
        fill(clusters[FOUNDED], options)
        for cluster in clusters.values():
            spread_primaries(cluster)
        costs = {f"CPU µs per {command}": request_costs(clusters, command, options) for command in ("SET", "GET")}
        time.sleep(options.quiet_seconds)
        costs["idle CPU, ms per second"] = idle_costs(clusters, options.idle_seconds)
    finally:
        for cluster in case.clusters:
            cluster.stop()
        for directory in case.directories:
            shutil.rmtree(directory)
    print(f"{'':<26}{LATER:>16}{FOUNDED:>18}{'ratio':>8}")
    for name, row in costs.items():
        print(f"{name:<26}{row[LATER]:>16.1f}{row[FOUNDED]:>18.1f}{row['ratio']:>8.2f}")
    return {"job": job, **costs}
