"""Measurements that take turns in one run: the CPU of one turn, and medians and ratios over all."""
from __future__ import annotations

import random
import statistics
from typing import Any, Callable, Iterable

from measure import cpu_seconds, median_row, wait_until_idle

Row = dict[str, float]


def shuffled(all_of_them: Iterable[Any]) -> list[Any]:
    """In turns of equal length the disk would sort files always while the same one is measured."""
    them = list(all_of_them)
    return random.sample(them, len(them))


def medians(runs: dict[tuple[str, str], list[Row]]) -> dict[tuple[str, str], Row]:
    return {at: median_row(rows) for at, rows in runs.items()}


def ratio_in_turns(rows: list[Row], to: list[Row], name: str) -> float:
    """The median of each turn's ratio: the machine's speed drifts from turn to turn."""
    return statistics.median(a[name] / b[name] for a, b in zip(rows, to))


def cpu_of(pids: list[int]) -> float:
    return sum(float(cpu_seconds(pid)) for pid in pids)


def measured(pids: list[int], requests: int, run: Callable[[], Row]) -> Row:
    before = cpu_of(pids)
    row = run()
    wait_until_idle(pids)
    return {**row, "cpu_us": 1e6 * (cpu_of(pids) - before) / requests}
