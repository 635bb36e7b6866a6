"""How this build compares with another binary (`scripts/bench --against BINARY`): CPU per operation over all nodes, and latency.

Two clusters of three nodes take turns, case by case, in one run. Clients are spread over all nodes, as real ones are, or they
are all on one node.
"""
from __future__ import annotations

import argparse
import sys
from typing import NamedTuple

import harness  # type: ignore[import]
from measure import median_row, redis_benchmark
from turns import Row, measured, ratio_in_turns, shuffled

COLUMNS = (("cpu_us", "CPU us", 1), ("throughput", "per s", 0), ("p50_ms", "p50 ms", 2), ("p99_ms", "p99 ms", 2))


class Case(NamedTuple):
    command: str
    clients: int
    spread: bool = False
    pipeline: int = 1

    def __str__(self) -> str:
        where = "spread over the nodes" if self.spread else "on one node"
        return f"{self.command} {self.clients:>3} {where:<22} pipeline {self.pipeline:<3}"


CASES = [Case(command, *load) for load in ((33, True, 1), (1, False, 1), (32, False, 1), (32, False, 16)) for command in ("SET", "GET")]


def run(cluster: harness.Cluster, case: Case, options: argparse.Namespace) -> Row:
    nodes = list(cluster)
    ports = [node.port for node in nodes][:None if case.spread else 1]
    requests = options.requests * (4 if case.pipeline > 1 else 1) // (5 if case.clients == 1 else 1)
    what = [case.command, "key:__rand_int__", *(["x" * options.value_bytes] if case.command == "SET" else [])]

    def load() -> Row:
        row: Row = redis_benchmark(ports, case.command, requests, options, case.clients, case.pipeline, words=what)
        return row
    return measured([node.process.pid for node in nodes], requests, load)


def measure(clusters: dict[str, harness.Cluster], options: argparse.Namespace) -> dict[str, dict[str, Row]]:
    """In turns. -> case -> name of the cluster -> medians."""
    runs: dict[Case, dict[str, list[Row]]] = {case: {name: [] for name in clusters} for case in CASES}
    for _ in range(options.rounds):
        for case, rows in runs.items():
            for name, cluster in shuffled(clusters.items()):
                rows[name].append(run(cluster, case, options))
                print(".", end="", file=sys.stderr, flush=True)
    print(file=sys.stderr)
    result = {}
    for case, rows in runs.items():
        result[str(case)] = {name: median_row(all_rows) for name, all_rows in rows.items()}
        show(case, result[str(case)], rows)
    return result


def show(case: Case, medians: dict[str, Row], turns: dict[str, list[Row]]) -> None:
    others, these = turns.values()
    other, this = medians.values()
    cells = (f"{title} {other[name]:>8,.{digits}f} -> {this[name]:>8,.{digits}f} ({ratio_in_turns(these, others, name):.2f})"
             for name, title, digits in COLUMNS)
    print(f"{case} {'   '.join(cells)}")
