"""Too much at once (`scripts/bench --overload`): clients that never wait for an answer offer three times what the nodes can do."""
from __future__ import annotations

import argparse
import concurrent.futures
import statistics
import time

import steady
import tables
from measure import median_row, wait_until_idle
from turns import Row, cpu_of

TIMES = 3
CALM_AFTER_SECONDS = 2
WORST = ("max_ms", "TIMEOUT", "unsent")


def times(row: Row) -> str:
    return f"p50 {row['p50_ms']:.1f} ms, p99 {row['p99_ms']:.1f} ms, {row['max_ms']:.0f} ms at most"


def of_all(turns: list[Row]) -> Row:
    """Medians, but the worst turn for what must not happen in any."""
    return {**median_row(turns), **{field: max(row[field] for row in turns) for field in WORST}}


def show(rows: dict[str, Row]) -> None:
    much = rows["too much"]
    for name, row in rows.items():
        print(f"{name:<26}{row['throughput']:>9,.0f} /s   {times(row)}   {row['BUSY']:,.0f} BUSY, {row['TIMEOUT']:,.0f} TIMEOUT")
    print(f"{much['share']:.2f} of the throughput with pipelines")
    print(f"{much['share_per_cpu']:.2f} of it for each CPU-second of the nodes, which share the cores with the load")
    print(f"the connection that was served least got {much['least_share']:.2f} of an equal share")
    print(f"refused after {much['refused_p50_ms']:.0f} ms (p50); {much['unsent']:,.0f} could not be sent; "
          f"a node had {much['MB']:.0f} MB at most")


def measure(options: argparse.Namespace) -> dict[str, Row]:
    with tables.started() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        pids = steady.pids(cluster)

        def load(*words: object) -> Row:
            before = cpu_of(pids)
            row = steady.load(steady.ports(cluster), "--keys", options.keys, *words, tolerated=("BUSY", "TIMEOUT"))
            return {**row, "per_cpu_second": (row["requests"] - row["BUSY"] - row["TIMEOUT"]) / (cpu_of(pids) - before)}

        def with_pipelines() -> Row:
            """Files are sorted now and then. So it lasts as long as the overload, and neither leaves that work to the other."""
            wait_until_idle(pids, 1)
            row = load("--pipeline", 128, "--requests", round(best["throughput"] * options.overload_seconds))
            wait_until_idle(pids, 1)
            return row
        best = tables.filled(cluster, options.keys)
        calm = ("--rate", 2000, "--seconds", 3)
        seconds = ("--seconds", options.overload_seconds)
        turns = {"before": [load(*calm)]}
        best = with_pipelines()
        for _ in range(options.rounds):
            other = pool.submit(load, "--command", "GET", "--connections", 3, "--rate", 30, *seconds)
            much = load("--rate", round(TIMES * best["throughput"]), *seconds)
            turn = {"too much": much, "another client meanwhile": other.result()}
            time.sleep(CALM_AFTER_SECONDS)
            turn[f"{CALM_AFTER_SECONDS} s later"] = load(*calm)
            before, best = best, with_pipelines()  # The machine's speed drifts.
            much["share"], much["share_per_cpu"] = (much[x] / statistics.mean([before[x], best[x]])
                                                    for x in ("throughput", "per_cpu_second"))
            print(f"a turn: {much['share']:.2f}, and {much['share_per_cpu']:.2f} for each CPU-second", flush=True)
            for name, row in turn.items():
                turns.setdefault(name, []).append(row)
        rows = {name: of_all(each) for name, each in turns.items()}
        rows["too much"]["MB"] = max(node.peak_mb() for node in cluster)
    show(rows)
    return rows
