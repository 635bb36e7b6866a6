"""One command over and over, through clients that are spread over several servers (steady_load.cpp)."""
from __future__ import annotations

import argparse
import json
import os
import pathlib
import subprocess
from typing import Iterable

import harness  # type: ignore[import]
from measure import entrances, redis_benchmark
from turns import Row, measured

LOAD = os.environ.get("STEADY_LOAD", pathlib.Path(__file__).resolve().parent.parent / "build/release/bench/steady_load")


def load(servers: Iterable[object], *options: object, tolerated: Iterable[str] = ()) -> Row:
    """What steady_load measures, and how often each tolerated error came. RuntimeError after another error, or without an answer."""
    done = subprocess.run([LOAD, *map(str, [*servers, *options])], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          text=True, preexec_fn=harness.child_setup())
    row = json.loads(done.stdout) if done.returncode == 0 else {}
    errors = row.pop("errors", {})
    counted = {code: errors.pop(code, 0) for code in tolerated}
    if not row or errors:
        raise RuntimeError(f"steady_load {' '.join(map(str, options))}: {done.stderr or errors}")
    return {**row, **counted}


def load_and_cpu(pids: list[int], servers: Iterable[object], requests: int, *options: object) -> Row:
    """The same, and the CPU time per request of these processes."""
    return measured(pids, requests, lambda: load(servers, "--requests", requests, *options))


def turn(cluster: harness.Cluster, options: argparse.Namespace, db: int, words: list[str]) -> Row:
    """A command in the words of redis-benchmark, and its CPU time. With --light steady_load sends the same bytes."""
    servers = entrances(cluster, options)
    if options.light:
        return load_and_cpu(pids(cluster), servers, options.requests, "--db", db, "--keys", options.keys, "--connections", options.clients,
                            "--pipeline", options.pipeline, "--words", *words)
    return measured(pids(cluster), options.requests, lambda: dict(redis_benchmark(
        servers, words[0], options.requests, options, options.clients, options.pipeline, words=["--dbnum", str(db), *words])))


def ports(cluster: harness.Cluster) -> list[int]:
    return [node.port for node in cluster]


def pids(cluster: harness.Cluster) -> list[int]:
    return [node.process.pid for node in cluster]
