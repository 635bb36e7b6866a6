"""A strong bucket beside Kvrocks and Valkey, with three copies each (`scripts/bench --replicated`, and part of `--peers`).

The programs are $KVROCKS and $VALKEY, or `kvrocks` and `valkey-server` on the path; one that is missing is left out. All systems log to
disk in the background, and the clients talk to the primary. Only crema waits for its replicas.
"""
from __future__ import annotations

import argparse
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from typing import Iterator, NamedTuple

import harness  # type: ignore[import]
import ports  # type: ignore[import]
import resp  # type: ignore[import]
import steady
from measure import redis_benchmark
from turns import Row, measured, medians, ratio_in_turns, shuffled

BUCKET = {"name": "default", "db": 0, "mode": "strong", "transactions": "bucket"}
PEERS = {"Kvrocks": (os.environ.get("KVROCKS", "kvrocks"), ["--workers", "2", "--log-dir", "stdout"]),
         "Valkey": (os.environ.get("VALKEY", "valkey-server"), ["--save", "", "--appendonly", "yes"])}
LARGE_KEYS = 2000


class Load(NamedTuple):
    command: str  # A name, or all words as for redis-benchmark.
    share: float  # Of --requests.
    pipeline: int = 1
    large_bytes: int = 0  # 0: --value-bytes.


LOADS = {"SET": Load("SET", 1), "GET": Load("GET", 1), "SET, pipeline 16": Load("SET", 4, 16), "GET, pipeline 16": Load("GET", 8, 16),
         "SET of 10 KiB": Load("SET", 0.3, 1, 10 << 10), "SET of 100 KiB": Load("SET", 0.04, 1, 100 << 10),
         "EVAL": Load("EVAL return(redis.call('incr',KEYS[1])) 1 n__rand_int__", 1),
         "HSET, large hash": Load("HSET h f__rand_int__ __rand_int__", 1),
         "ZADD, large set": Load("ZADD z __rand_int__ m__rand_int__", 1)}


class System(NamedTuple):
    pids: list[int]
    port: int


def start_peer(stack: contextlib.ExitStack, program: str, options: list[str]) -> System:
    def answer(port: int, *command: object) -> object:
        with resp.Client(port) as client:
            return client.call(*command)
    numbers, pids = ports.free_ports(3), []
    for port in numbers:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="crema-bench-"))
        process = subprocess.Popen([program, "--bind", "127.0.0.1", "--port", str(port), "--dir", directory, *options],
                                   stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, preexec_fn=harness.child_setup())
        stack.callback(process.wait)
        stack.callback(process.kill)
        pids.append(process.pid)
        harness.wait_until(lambda: answer(port, "PING") == "PONG", 20, f"{program} answers")
    for port in numbers[1:]:
        answer(port, "SLAVEOF", "127.0.0.1", numbers[0])
    for port in numbers[1:]:
        harness.wait_until(lambda: "master_link_status:up" in str(answer(port, "INFO", "replication")), 30, f"{program} replicates")
    return System(pids, numbers[0])


def serving_cluster(stack: contextlib.ExitStack, durability: str) -> harness.Cluster:
    cluster = harness.Cluster(3, buckets=[dict(BUCKET, durability=durability)], partitions=256)
    stack.callback(cluster.remove)
    stack.callback(cluster.stop)
    cluster.start()
    harness.wait_until(lambda: cluster["n1"].ask("SET", "begun", 1) == "OK", 20, "the bucket serves")
    return cluster


def start_crema(stack: contextlib.ExitStack, durability: str = "interval") -> System:
    cluster = serving_cluster(stack, durability)
    primary = next(node for node in cluster if node.status()["counters"]["strong_primaries"] > 0)
    return System(steady.pids(cluster), primary.port)


def turn(system: System, load: Load, options: argparse.Namespace) -> Row:
    requests = max(1, int(options.requests * load.share))
    if " " in load.command:
        return measured(system.pids, requests, lambda: dict(redis_benchmark(system.port, "", requests, options, options.clients,
                                                                            words=load.command.split())))
    return steady.load_and_cpu(system.pids, [system.port], requests, "--command", load.command, "--connections", options.clients,
                               "--pipeline", load.pipeline, "--value-bytes", load.large_bytes or options.value_bytes,
                               "--keys", LARGE_KEYS if load.large_bytes else options.keys)


def turns(systems: dict[str, System], options: argparse.Namespace) -> Iterator[tuple[str, str, Row]]:
    for system in systems.values():
        for command in ("SET", "GET"):
            steady.load([system.port], "--in-order", "--requests", options.keys, "--keys", options.keys, "--pipeline", 16,
                        "--value-bytes", options.value_bytes, "--command", command)
    for what, load in LOADS.items():
        for system in systems.values() if " " in load.command else []:  # This fills most of a collection.
            redis_benchmark(system.port, "", 2 * options.keys, options, options.clients, 16, words=load.command.split())
        for _ in range(options.rounds):
            for name, system in shuffled(systems.items()):
                yield what, name, turn(system, load, options)
            print(".", end="", file=sys.stderr, flush=True)


def plot(results: dict[tuple[str, str], Row], names: list[str], file: pathlib.Path) -> None:
    lines = ["set terminal svg size 900,720 font 'sans,13' background 'white'", f"set output '{file}'", "set style fill solid",
             "set boxwidth 0.7", "set yrange [0:*]", "set offsets 0.6, 0.6, graph 0.2, 0", "unset key", "unset ytics", "set border 1",
             "set xtics scale 0", "set multiplot layout 3,3 title 'CPU per request in µs, summed over three copies (less is better)'"]
    for number, what in enumerate(LOADS):
        lines += [f"$d{number} << EOD", *(f"{name} {results[what, name]['cpu_us']:.1f}" for name in names), "EOD", f"set title '{what}'",
                  f"plot $d{number} using 0:2:($0 == 0 ? 0x9c5a1e : 0xa0a0a0):xtic(1) with boxes lc rgb variable, "
                  "'' using 0:2:(sprintf($2 < 20 ? '%.1f' : '%.0f', $2)) with labels offset 0,0.7"]
    subprocess.run(["gnuplot"], input="\n".join([*lines, "unset multiplot"]), text=True, check=True)


def measure(options: argparse.Namespace) -> dict[str, Row]:
    runs: dict[tuple[str, str], list[Row]] = {}
    with contextlib.ExitStack() as stack:
        systems = {"crema": start_crema(stack)}
        for name, (program, arguments) in PEERS.items():
            if shutil.which(program):
                systems[name] = start_peer(stack, program, arguments)
            else:
                print(f"{name} is left out: there is no program {program}")
        for what, name, row in turns(systems, options):
            runs.setdefault((what, name), []).append(row)
    print(file=sys.stderr)
    results = medians(runs)
    for what in LOADS:
        for name in systems:
            row, ratio = results[what, name], ratio_in_turns(runs[what, "crema"], runs[what, name], "cpu_us")
            print(f"{what:<18}{name:<9}{row['throughput']:>9,.0f} /s   CPU {row['cpu_us']:>7.1f} us"
                  + (f"   crema takes {ratio:.2f} times that" if name != "crema" else ""))
    if options.plot:
        plot(results, list(systems), options.plot)
    return {f"{what}, three copies, {name}": row for (what, name), row in results.items()}
