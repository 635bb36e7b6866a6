"""How far does it go? (`scripts/bench --tables`): one table each for keys, value sizes, connections, nodes and partitions, and what
memory a key, a connection and a partition take. Clients are spread over all nodes; N = 3, R = W = 2.
"""
from __future__ import annotations

import argparse
import contextlib
import pathlib
import socket
import statistics
import subprocess
import sys
from typing import Iterator, NamedTuple

import harness  # type: ignore[import]
import steady
from measure import wait_until_idle
from turns import Row

BUCKET = {"name": "default", "db": 0, "n": 3, "r": 2, "w": 2, "durability": "interval"}
STEPS = {"keys": [10_000, 100_000, 1_000_000, 10_000_000], "value bytes": [16, 100, 1024, 10_240, 102_400, 1_048_576],
         "connections": [1, 3, 10, 30, 100, 300, 1000], "nodes": [3, 5, 7, 9], "partitions": [64, 256, 1024, 4096]}
VALUES_BYTES_MAX = 256 << 20  # Of all keys of one step, and of what is asked for.
IN_FLIGHT_BYTES_MAX = 8 << 20
KEY_BYTES = 160  # On disk, with a value of 100 bytes that does not compress.
CLIENTS_PER_NODE = 16
IDLE_CONNECTIONS = 3000


class Step(NamedTuple):
    of: str
    value: int
    row: Row


@contextlib.contextmanager
def started(nodes: int = 3, partitions: int = 256, **fields: object) -> Iterator[harness.Cluster]:
    cluster = harness.Cluster(nodes, buckets=[BUCKET], partitions=partitions, **fields)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop()
        cluster.remove()


def memory_mb(cluster: harness.Cluster) -> float:
    return statistics.mean(float(node.rss_mb()) for node in cluster)


def restart_with_caches(cluster: harness.Cluster, memory_mb: int) -> None:
    cluster.stop()
    cluster.config["storage"] = {"memory_mb": memory_mb}
    cluster.write_config()
    cluster.start()


def filled(cluster: harness.Cluster, keys: int, value_bytes: int = 100) -> Row:
    connections = max(3, min(48, IN_FLIGHT_BYTES_MAX // value_bytes))
    pipeline = max(1, min(500, IN_FLIGHT_BYTES_MAX // value_bytes // connections))
    row = steady.load(steady.ports(cluster), "--in-order", "--requests", keys, "--keys", keys, "--value-bytes", value_bytes,
                      "--connections", connections, "--pipeline", pipeline)
    wait_until_idle(steady.pids(cluster), 1)
    return row


def measured(cluster: harness.Cluster, options: argparse.Namespace, keys: int, value_bytes: int = 100,
             connections: int = 3 * CLIENTS_PER_NODE, beside: harness.Cluster | None = None) -> Row:
    """CPU over all nodes, throughput and p99 of both commands; and that CPU in turns with a cluster that has the fewest keys."""
    requests = max(200, min(options.requests // (10 if connections < 10 else 1), VALUES_BYTES_MAX // value_bytes))
    result: Row = {}

    def run(on: harness.Cluster, command: str, of_keys: int) -> Row:
        return steady.load_and_cpu(steady.pids(on), steady.ports(on), requests, "--command", command, "--keys", of_keys,
                                   "--value-bytes", value_bytes, "--connections", connections)
    for command in ("GET", "SET"):
        rows = []
        for _ in range(options.rounds):
            rows.append(run(cluster, command, keys))
            if beside is not None:
                rows[-1]["per cent"] = 100 * rows[-1]["cpu_us"] / run(beside, command, STEPS["keys"][0])["cpu_us"]
        for field in ("cpu_us", "throughput", "p99_ms", *(["per cent"] if beside is not None else [])):
            result[f"{command} {field}"] = statistics.median(row[field] for row in rows)
        print(".", end="", file=sys.stderr, flush=True)
    return result


def steps(options: argparse.Namespace) -> Iterator[Step]:
    few = 100_000
    with started() as cluster, started() as small:
        filled(small, STEPS["keys"][0])
        for keys in STEPS["keys"]:
            loaded = filled(cluster, keys)
            row = measured(cluster, options, keys, beside=small)
            yield Step("keys", keys, {**row, "loaded per s": loaded["throughput"], "MB": memory_mb(cluster)})
        restart_with_caches(cluster, keys * KEY_BYTES // 10 >> 20)
        steady.load(steady.ports(cluster), "--command", "GET", "--keys", keys, "--requests", keys // 10, "--pipeline", 32)  # Fills them.
        wait_until_idle(steady.pids(cluster), 1)
        row = measured(cluster, options, keys, beside=small)
        yield Step("keys, with caches for a tenth of them", keys, {**row, "MB": memory_mb(cluster)})
    for value_bytes in STEPS["value bytes"]:
        with started() as cluster:
            keys = min(few, VALUES_BYTES_MAX // value_bytes)
            filled(cluster, keys, value_bytes)
            connections = max(3, min(3 * CLIENTS_PER_NODE, IN_FLIGHT_BYTES_MAX // value_bytes))
            yield Step("value bytes", value_bytes, measured(cluster, options, keys, value_bytes, connections))
    with started() as cluster:
        filled(cluster, few)
        for connections in STEPS["connections"]:
            yield Step("connections", connections, measured(cluster, options, few, connections=connections))
        yield Step("memory of a connection", IDLE_CONNECTIONS, {"MB": idle_connections(cluster)})
    for nodes in STEPS["nodes"]:
        with started(nodes) as cluster:
            filled(cluster, few)
            yield Step("nodes", nodes, measured(cluster, options, few, connections=CLIENTS_PER_NODE * nodes))
    for partitions in STEPS["partitions"]:
        with started(partitions=partitions) as cluster:
            empty = memory_mb(cluster)
            filled(cluster, few)
            yield Step("partitions", partitions, {**measured(cluster, options, few), "MB when empty": empty})


def idle_connections(cluster: harness.Cluster) -> float:
    """What they add to a node."""
    node = next(iter(cluster))
    before = float(node.rss_mb())
    clients = [socket.create_connection(("127.0.0.1", node.port)) for _ in range(IDLE_CONNECTIONS)]
    for client in clients:
        client.sendall(b"PING\r\n")
        client.recv(16)
    after = float(node.rss_mb())
    for client in clients:
        client.close()
    return after - before


def table(name: str, rows: list[Step]) -> str:
    columns = list(rows[0].row)
    lines = [f"| {name} | {' | '.join(column.replace('cpu_us', 'CPU us').replace('_', ' ') for column in columns)} |",
             "|" + "---|" * (len(columns) + 1)]
    for step in rows:
        cells = (f"{step.row[column]:,.{0 if step.row[column] >= 100 else 1}f}" for column in columns)
        lines.append(f"| {step.value:,} | {' | '.join(cells)} |")
    return "\n".join(lines)


def plot(steps_by_name: dict[str, list[Step]], file: pathlib.Path) -> None:
    """CPU per request over each of them, in one picture."""
    data: list[str] = []
    pictures: list[str] = []
    for name, rows in steps_by_name.items():
        block = "\n".join(f"{step.value} {step.row['GET cpu_us']} {step.row['SET cpu_us']}" for step in rows)
        data.append(f"$d{len(data)} << EOD\n{block}\nEOD")
        places = ", ".join(str(step.value) for step in rows)
        pictures.append(f"set title '{name}'\nset xtics ({places})\nplot $d{len(pictures)} using 1:2 with linespoints lw 2 title 'GET', "
                        "'' using 1:3 with linespoints lw 2 title 'SET'")
    script = "\n".join([*data, "set terminal svg size 1100,620 font 'sans,12' background 'white'", f"set output '{file}'",
                        "set logscale xy", "set grid", "set key top left", "set format x '%.0s%c'", "set ylabel 'CPU us'",
                        "set multiplot layout 2,3", *pictures, "unset multiplot"])
    subprocess.run(["gnuplot"], input=script, text=True, check=True)


def measure(options: argparse.Namespace) -> dict[str, list[Step]]:
    found: dict[str, list[Step]] = {}
    for step in steps(options):
        found.setdefault(step.of, []).append(step)
    print(file=sys.stderr)
    for name, rows in found.items():
        print(f"\n{table(name, rows)}")
    if options.plot:
        plot({name: found[name] for name in STEPS}, options.plot)
    return found
