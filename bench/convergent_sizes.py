"""What a command costs on a small and on a large key of a crdt bucket: CPU over all nodes, bytes to disk and bytes between nodes.

The clients are spread over the nodes and work in steps: each sends one command, and then all wait for their replies.
"""
from __future__ import annotations

import argparse
import contextlib
import itertools
import pathlib
import random
import re
import subprocess
from typing import Callable, Sequence

import harness  # type: ignore[import]
import resp  # type: ignore[import]
import steady
from background import level
from imports import checked  # type: ignore[import]
from measure import cpu_seconds, median_row
from turns import Row

SMALL, LARGE, BATCH = 10, 250_000, 10_000
STEPS, CROWD_STEPS = 300, 20
Step = Sequence[Sequence[object]]  # One command for each client.


def peer_bytes(cluster: harness.Cluster) -> int:
    ports = " or ".join(f"{side} = :{node.entry['peer_port']}" for node in cluster for side in ("sport", "dport"))
    listed = subprocess.run(["ss", "-Htin", "state", "established", f"( {ports} )"], check=True, capture_output=True, text=True).stdout
    return sum(map(int, re.findall(r"bytes_sent:(\d+)", listed)))


def usage(cluster: harness.Cluster) -> Row:
    pids = steady.pids(cluster)
    written = sum(int(pathlib.Path(f"/proc/{pid}/io").read_text().split("\nwrite_bytes:")[1].split()[0]) for pid in pids)
    return {"peer_bytes": peer_bytes(cluster), "disk_bytes": written, "cpu_us": 1e6 * sum(map(cpu_seconds, pids))}


def member(number: int) -> str:
    return f"member{number:09}"


class SizeBench:
    def __init__(self, cluster: harness.Cluster, clients: list[resp.Client]) -> None:
        self.cluster, self.clients, self.unused = cluster, clients, itertools.count(LARGE)

    def fill(self, size: int) -> None:
        for first in range(0, size, BATCH):
            names = [member(n) for n in range(first, min(first + BATCH, size))]
            scored = [word for pair in enumerate(names, first) for word in pair]
            for command in (("SADD", f"set{size}", *names), ("PFADD", f"sketch{size}", *names), ("ZADD", f"board{size}", *scored)):
                harness.wait_until(lambda: isinstance(self.clients[0].call(*command), int), 60, f"{command[1]} takes a batch")

    def cost(self, steps: Sequence[Step]) -> Row:
        """Returns the cost per command."""
        before = usage(self.cluster)
        for step in steps:
            for client, command in zip(self.clients, step):
                client.socket.sendall(resp.encode(command))
            for client, command in zip(self.clients, step):
                if isinstance(reply := client.read_reply(), resp.Error):
                    raise RuntimeError(f"{command}: {reply}")
        return {name: (after - before[name]) / sum(map(len, steps)) for name, after in usage(self.cluster).items()}

    def repeat(self, clients: int, command: Callable[[], Sequence[object]]) -> Row:
        return self.cost([[command() for _ in range(clients)] for _ in range(STEPS if clients == 1 else CROWD_STEPS)])

    def add_new(self, size: int) -> Row:
        """A small set would not stay small, so each command gets its own."""
        names = [member(next(self.unused)) for _ in range(STEPS)]
        keys = names if size == SMALL else [f"set{size}"] * STEPS
        checked(self.clients[0], [("SADD", key, *map(member, range(SMALL))) for key in set(keys)])
        row = self.cost([[("SADD", key, name)] for key, name in zip(keys, names)])
        checked(self.clients[0], [("SREM", f"set{size}", *names)])
        return row

    def read_beside_writers(self, size: int, read: Sequence[object]) -> Row:
        """Two other nodes take a write with each read. The cost of such writes alone is subtracted."""
        def writes() -> Step:
            return [("ZINCRBY", f"board{size}", 1000, member(random.randrange(size))) for _ in range(2)]
        alone, both = self.cost([writes() for _ in range(STEPS)]), self.cost([[*writes(), read] for _ in range(STEPS)])
        return {name: max(3 * both[name] - 2 * alone[name], 0) for name in both}

    def turn(self, size: int) -> dict[str, Row]:
        crowd, top_ten = len(self.clients), ("ZREVRANGE", f"board{size}", 0, 9, "WITHSCORES")

        def on_member(*words: object) -> Callable[[], Sequence[object]]:
            return lambda: (*words, member(random.randrange(size)))
        return {"SISMEMBER": self.repeat(1, on_member("SISMEMBER", f"set{size}")),
                "SADD": self.add_new(size),
                "PFADD": self.repeat(1, on_member("PFADD", f"sketch{size}")),
                "top ten": self.repeat(1, lambda: top_ten),
                "top ten while others write": self.read_beside_writers(size, top_ten),
                f"SISMEMBER, {crowd} clients": self.repeat(crowd, on_member("SISMEMBER", f"set{size}")),
                f"SADD, {crowd} clients": self.repeat(crowd, on_member("SADD", f"set{size}")),
                f"PFADD, {crowd} clients": self.repeat(crowd, on_member("PFADD", f"sketch{size}")),
                f"ZINCRBY, {crowd} clients": self.repeat(crowd, on_member("ZINCRBY", f"board{size}", 1000)),
                f"top ten, {crowd} clients": self.repeat(crowd, lambda: top_ten)}


def measure(cluster: harness.Cluster, options: argparse.Namespace, db: int) -> dict[str, Row]:
    with contextlib.ExitStack() as stack:
        nodes = itertools.islice(itertools.cycle(cluster), max(options.clients, 3))
        bench = SizeBench(cluster, [stack.enter_context(node.client(timeout=60, db=db)) for node in nodes])
        for size in (SMALL, LARGE):
            bench.fill(size)
        harness.wait_until(lambda: level(cluster), 120, "all owners have all writes", every=0.1)
        rounds = [{size: bench.turn(size) for size in (SMALL, LARGE)} for _ in range(options.rounds)]
    columns = {"cpu_us": "CPU, us", "disk_bytes": "bytes to disk", "peer_bytes": "bytes between nodes"}
    print(" " * 28 + "".join(f"{title:>20}" for title in columns.values()))
    print(f"{'members':<28}" + f"{SMALL:>11}{LARGE:>9,}" * len(columns))
    results = {}
    for name in rounds[0][SMALL]:
        small, large = (median_row([x[size][name] for x in rounds]) for size in (SMALL, LARGE))
        results.update({f"{name} {SMALL}": small, f"{name} {LARGE}": large})
        print(f"{name:<28}" + "".join(f"{small[x]:>11,.0f}{large[x]:>9,.0f}" for x in columns), flush=True)
    return results
