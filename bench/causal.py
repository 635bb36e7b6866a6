"""What sessions cost (`scripts/bench --causal`): a causal bucket beside an eventual one with R = W = 1, in turns in one run.
A third one with W = 3 shows what it costs to wait for all owners, as a causal write does.

Then one connection reads and writes random keys while others write the same ones through another node, and asks now and then how long
its token is.
"""
from __future__ import annotations

import argparse
import random
import statistics
import subprocess
import sys

import harness  # type: ignore[import]
import resp  # type: ignore[import]
import steady
from turns import Row, medians, ratio_in_turns, shuffled

BUCKETS = ["eventual", "causal", "all"]
COMMANDS: dict[str, list[str]] = {"SET": ["SET", "key:__rand_int__"], "GET": ["GET", "key:__rand_int__"]}
TOKENS = 1000
FEW_KEYS = [1000, 100]  # Then most reads meet a new write.


def three_nodes() -> harness.Cluster:
    return harness.Cluster(3, partitions=256, buckets=[
        {"name": "eventual", "db": 0, "n": 3, "r": 1, "w": 1, "sloppy": False}, {"name": "causal", "db": 1, "n": 3, "mode": "causal"},
        {"name": "all", "db": 2, "n": 3, "r": 1, "w": 3, "sloppy": False}])


def measure(cluster: harness.Cluster, options: argparse.Namespace) -> dict[str, Row]:
    runs: dict[tuple[str, str], list[Row]] = {}
    for _ in range(options.rounds):
        for command, words in COMMANDS.items():
            for db, bucket in shuffled(enumerate(BUCKETS)):
                what = [*words, "x" * options.value_bytes] if command == "SET" else words
                runs.setdefault((command, bucket), []).append(steady.turn(cluster, options, db, what))
            print(".", end="", file=sys.stderr, flush=True)
    print(file=sys.stderr)
    results = {" ".join(at): row for at, row in medians(runs).items()}
    for command in COMMANDS:
        eventual, causal, _ = (results[f"{command} {bucket}"] for bucket in BUCKETS)
        ratio, of_all = (ratio_in_turns(runs[command, "causal"], runs[command, other], "throughput") for other in ("eventual", "all"))
        print(f"{command}  eventual {eventual['throughput']:>9,.0f} /s  CPU {eventual['cpu_us']:.1f} us   "
              f"causal {causal['throughput']:>9,.0f} /s  CPU {causal['cpu_us']:.1f} us   "
              f"{ratio:.2f} times the throughput   "
              f"{of_all:.2f} times that with W = 3")
    results["token"] = token_sizes(cluster, options, options.keys)
    for keys in FEW_KEYS:
        results[f"token, {keys} keys"] = token_sizes(cluster, options, keys)
    return results


def token_sizes(cluster: harness.Cluster, options: argparse.Namespace, keys: int) -> Row:
    here, there, *_ = list(cluster)
    others = subprocess.Popen(["redis-benchmark", "-p", str(there.port), "--dbnum", "1", "-c", str(options.clients), "-n", str(10**9),
                               "-r", str(keys), "-q", "SET", "key:__rand_int__", "x" * options.value_bytes],
                              stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, preexec_fn=harness.child_setup())
    sizes = []
    try:
        with resp.Client(here.port, timeout=60) as client:
            client.call("SELECT", 1)
            for _ in range(TOKENS):
                for _ in range(20):
                    client.call("GET", b"key:%012d" % random.randrange(keys))
                client.call("SET", b"key:%012d" % random.randrange(keys), b"x" * options.value_bytes)
                sizes.append(len(client.call("KV.SESSION", "TOKEN")))
    finally:
        others.kill()
        others.wait()
    mean = statistics.mean(sizes)
    print(f"tokens with {keys:,} keys: {mean:.0f} bytes on average, {max(sizes)} at most")
    return {"mean": mean, "max": max(sizes)}
