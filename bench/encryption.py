"""What TLS costs (`scripts/bench --tls`): two clusters in turns, one without, and one with TLS between its nodes. Clients of the second
one speak plainly, and then by TLS as well.
"""
from __future__ import annotations

import argparse
import json
import subprocess
import sys

import harness  # type: ignore[import]
from measure import entrances, redis_benchmark
from turns import Row, measured, medians, ratio_in_turns, shuffled

CASES = ["without TLS", "between nodes", "and for clients"]
COMMANDS = ["SET", "GET"]


def clusters() -> list[harness.Cluster]:
    """One without TLS, and one with it; not started."""
    plain, encrypted = harness.Cluster(3, partitions=256), harness.Cluster(3, partitions=256)
    subprocess.run([harness.BINARY, "tls", "init", "--config", str(encrypted.file)], check=True, stdout=subprocess.DEVNULL)
    encrypted.config["tls"] = {"peers": "require", "clients": "allow"}
    encrypted.file.write_text(json.dumps(encrypted.config))
    return [plain, encrypted]


def measure(both: list[harness.Cluster], options: argparse.Namespace) -> dict[str, Row]:
    plain, encrypted = both
    by_tls = ["--tls", "--cacert", str(encrypted.directory / "tls" / "ca.crt")]
    targets = list(zip(CASES, [plain, encrypted, encrypted], [[], [], by_tls]))
    runs: dict[tuple[str, str], list[Row]] = {}
    for turn in range(options.rounds + 1):  # The first one fills the buckets.
        for command in COMMANDS:
            for case, cluster, how in shuffled(targets):
                port = entrances(cluster, options)
                words = [*how, command, "key:__rand_int__", *(["x" * options.value_bytes] if command == "SET" else [])]

                def ask() -> Row:
                    row: Row = redis_benchmark(port, command, options.requests, options, options.clients, words=words)
                    return row
                row = measured([node.process.pid for node in cluster], options.requests, ask)
                if turn > 0:
                    runs.setdefault((command, case), []).append(row)
        print(".", end="", file=sys.stderr, flush=True)
    print(file=sys.stderr)
    results = {" ".join(at): row for at, row in medians(runs).items()}
    for command in COMMANDS:
        for case in CASES:
            ratio = ratio_in_turns(runs[command, case], runs[command, CASES[0]], "cpu_us")
            row = results[f"{command} {case}"]
            print(f"{command}  {case:<16} {row['throughput']:>9,.0f} /s  CPU {row['cpu_us']:.1f} us, {ratio:.2f} times as much   "
                  f"p99 {row['p99_ms']:.2f} ms")
    return results
