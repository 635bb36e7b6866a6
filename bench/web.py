"""The load of a web application (`scripts/bench --web`, web_load.js) on one partition, on a sharded db, and on three Valkey servers.

All systems sync each write and keep three copies. A request to Valkey ends with a `WAIT 2 0` that it shares with other requests, and
to which the replicas may answer before they have synced. The clients of the sharded db use all nodes, and the others the primary.
"""
from __future__ import annotations

import argparse
import contextlib
import json
import pathlib
import subprocess
import sys
import tempfile

import durable
import harness  # type: ignore[import]
import replicated
import steady
from turns import Row, measured, medians, ratio_in_turns, shuffled

LOAD = pathlib.Path(__file__).resolve().parent / "web_load.js"
VALKEY = "Valkey"


def start_sharded(stack: contextlib.ExitStack) -> tuple[list[int], list[int]]:
    """Returns the pids and ports of three nodes whose db 0 an operator has sharded."""
    cluster = replicated.serving_cluster(stack, "fsync")
    done = cluster["n1"].ctl("bucket", "shard", 0, "--yes", "--wait", timeout=120)
    if done.returncode != 0:
        raise SystemExit(f"scripts/bench: db 0 is not sharded: {done.stderr}")
    return steady.pids(cluster), steady.ports(cluster)


def measure(options: argparse.Namespace) -> dict[str, Row]:
    def turn(name: str) -> Row:
        pids, ports = systems[name]
        settings = {"ports": ports, "requests": options.requests, "in_flight": options.clients, "keys": options.keys,
                    "value_bytes": options.value_bytes, "replicas": 2 if name == VALKEY else 0}
        print(".", end="", file=sys.stderr, flush=True)
        return measured(pids, options.requests, lambda: dict(json.loads(subprocess.check_output(
            ["node", LOAD, json.dumps(settings)], env=environment, preexec_fn=harness.child_setup()))))

    print(f"{options.requests:,} requests a turn, {options.clients} at a time on three connections; {options.keys:,} pages of "
          f"{options.value_bytes} bytes")
    runs: dict[tuple[str, str], list[Row]] = {}
    with contextlib.ExitStack() as stack:
        valkey, single = durable.start_valkey(stack), replicated.start_crema(stack, "fsync")
        systems = {"one partition": (single.pids, [single.port]), "sharded": start_sharded(stack), VALKEY: (valkey.pids, [valkey.port])}
        environment = durable.install_bullmq(stack.enter_context(tempfile.TemporaryDirectory(prefix="crema-bench-")))  # With ioredis.
        for name in systems:  # This turn fills the cache.
            turn(name)
        for _ in range(options.rounds):
            for name in shuffled(systems):
                runs.setdefault(("web", name), []).append(turn(name))
    results = medians(runs)
    print("\n| system | requests per second | relative to Valkey | CPU us | median ms | 99.9th percentile ms | cache hits % |")
    print("|" + "---|" * 7)
    for name in systems:
        row, ratio = results["web", name], ratio_in_turns(runs["web", name], runs["web", VALKEY], "throughput")
        print(f"| {name} | {row['throughput']:,.0f} | {ratio:.2f} | {row['cpu_us']:,.0f} | {row['p50_ms']:.1f} | {row['p999_ms']:.1f} | "
              f"{row['hit_percent']:.0f} |")
    return {name: row for (_, name), row in results.items()}
