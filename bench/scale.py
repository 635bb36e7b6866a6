"""The busiest node's CPU per request as the cluster grows (`scripts/bench --scale`).

A few cores cannot show the throughput of twelve machines, but the busiest node's work per request bounds it. Each node has its own
clients, which use the keys that CLUSTER SLOTS gives it. They send in waves, so batches hardly depend on the speed of the machine.
"""
from __future__ import annotations

import argparse
import binascii
import contextlib
import json
import random
import re
import socket
import subprocess
import time
from typing import Callable

import harness  # type: ignore[import]
import measure as shared
import scale_plot

SIZES, MODES, COMMANDS = (3, 6, 12), ("eventual", "causal", "strong"), ("SET", "GET")
CLIENTS_PER_NODE = 32
Row = dict[str, float]
Client = tuple[socket.socket, list[bytes]]


def messages(cluster: harness.Cluster) -> Row:
    """A message is a TCP segment with data between two nodes."""
    ends = " or ".join(f"{end} = :{node.entry['peer_port']}" for node in cluster for end in ("sport", "dport"))
    links = subprocess.check_output(["ss", "--no-header", "--tcp", "--info", "--numeric", ends], text=True)
    return {"messages": sum(int(count) for count in re.findall(r"data_segs_out:(\d+)", links))}


def syncs(cluster: harness.Cluster) -> Row:
    return {"syncs": sum(node.status()["counters"]["fsyncs"] for node in cluster)}


def usage(cluster: harness.Cluster, work: Callable[[], None]) -> Row:
    """The duration of the work, its counts, and the CPU seconds of each node. The order leaves out the cost of the status."""
    def clocks() -> Row:
        return {"seconds": time.monotonic(), **{node.name: shared.cpu_seconds(node.process.pid) for node in cluster}}
    before = {**syncs(cluster), **messages(cluster), **clocks()}
    work()
    after = {**clocks(), **messages(cluster), **syncs(cluster)}
    return {name: after[name] - before[name] for name in before}


def is_settled(cluster: harness.Cluster) -> bool:
    primaries = [member["primaries"] for member in cluster["n1"].status()["members"]]
    ring = json.loads(cluster["n1"].ask("KV.TOPOLOGY", "SHOW"))
    has_regrouped = len(primaries) == SIZES[0] or ring["epoch"] > 2
    return bool(has_regrouped and not ring.get("job") and max(primaries) - min(primaries) <= 2)


def keys_by_port(node: harness.Node, count: int) -> dict[int, list[bytes]]:
    ports = [master[1] for first, last, master, *_ in node.ask("CLUSTER", "SLOTS") for _ in range(first, last + 1)]
    keys: dict[int, list[bytes]] = {}
    for number in range(count):
        key = b"k%d" % number
        keys.setdefault(ports[binascii.crc_hqx(key, 0) % len(ports)], []).append(key)
    return keys


def send_waves(clients: list[Client], command: str, value: bytes, waves: int) -> None:
    argument = b"$%d\r\n%b\r\n" % (len(value), value)
    head, tail, replies = ((b"*3\r\n$3\r\nSET\r\n", argument, [b"+OK\r\n"]) if command == "SET"
                           else (b"*2\r\n$3\r\nGET\r\n", b"", [argument, b"$-1\r\n"]))
    for _ in range(waves):
        for connection, keys in clients:
            key = random.choice(keys)
            connection.sendall(b"%b$%d\r\n%b\r\n%b" % (head, len(key), key, tail))
        for connection, _keys in clients:
            reply = connection.recv(4096)
            while reply not in replies:
                if not argument.startswith(reply) or not (more := connection.recv(65536)):
                    raise SystemExit(f"{command} has failed: {reply[:200]!r}")
                reply += more


def costs(size: int, mode: str, options: argparse.Namespace) -> dict[str, Row]:
    """The costs of each command per request of the whole cluster, less those of an idle cluster."""
    cluster = harness.Cluster(size, partitions=256, buckets=[{"name": "default", "mode": mode}], cluster_clients="owners",
                              peers={"failover_ms": 2500}, storage={"memory_mb": 128})
    waves = max(1, options.requests // CLIENTS_PER_NODE)
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.remove)
        stack.callback(cluster.stop)
        cluster.start()
        time.sleep(4)  # A new cluster first regroups its replicas.
        harness.wait_until(lambda: is_settled(cluster), 120, "the replicas and primaries are in place", every=1)
        time.sleep(3)  # The last rounds of sync would count as idle work.
        clients = [(stack.enter_context(socket.create_connection(("127.0.0.1", port), 20)), keys)
                   for port, keys in keys_by_port(cluster["n1"], options.keys).items() for _ in range(CLIENTS_PER_NODE)]
        idle = usage(cluster, lambda: time.sleep(2))

        def turn(command: str) -> Row:
            busy = usage(cluster, lambda: send_waves(clients, command, b"x" * options.value_bytes, waves))
            each = {name: max(0, busy[name] - idle[name] * busy["seconds"] / idle["seconds"]) / (waves * len(clients)) for name in busy}
            return {"cpu_us": 1e6 * max(each[node.name] for node in cluster), "messages": each["messages"], "syncs": each["syncs"]}
        rows = {command: shared.median_row([turn(command) for _ in range(options.rounds)]) for command in COMMANDS}
    return rows


def measure(options: argparse.Namespace) -> dict[str, dict[str, dict[int, Row]]]:
    results: dict[str, dict[str, dict[int, Row]]] = {command: {mode: {} for mode in MODES} for command in COMMANDS}
    print(f"{'per request':<14}{'nodes':>6}{'busiest CPU µs':>16}{'ratio':>8}{'messages':>10}{'syncs':>8}")
    for mode in MODES:
        by_size = {size: costs(size, mode, options) for size in SIZES}
        for command in COMMANDS:
            least = by_size[SIZES[0]][command]["cpu_us"]
            if least == 0:
                raise SystemExit("the load is too small to measure: raise --requests")
            for size in SIZES:
                row = results[command][mode][size] = {**by_size[size][command], "ratio": by_size[size][command]["cpu_us"] / least}
                print(f"{mode + ' ' + command:<14}{size:>6}{row['cpu_us']:>16.1f}{row['ratio']:>8.2f}{row['messages']:>10.2f}"
                      f"{row['syncs']:>8.2f}", flush=True)
    options.plot.parent.mkdir(parents=True, exist_ok=True)
    options.plot.write_text(scale_plot.draw(results))
    print(f"the plot is in {options.plot}")
    return results
