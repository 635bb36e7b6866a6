"""Strong and causal buckets while nodes are killed and stopped and links are cut: for as long as you like. No test of the normal run.

    CREMA_BINARY=build/release/crema python3 -B tests/cluster/soak_faults.py --minutes 10 [--seed N] [--kills-only]

Five nodes, each in a network namespace of its own, and clients that append to lists and read them. Whatever one was told must fit what
others were told before it asked. Others write posts into a causal bucket, and read them through changing nodes. At each fault counters in
many partitions are counted at once, through a node that is well: how long that takes is how long clients wait for the next primaries.
Needs root, `ip` and `nft`; exit code 1 if anything was wrong.
"""
from __future__ import annotations

import argparse
import contextlib
import random
import statistics
import sys
import time

from harness import Cluster, Node, wait_until
from network import Network
from soak_topology import Hosts
from test_causal import Author, Reader
from test_strong import BUCKETS, Clients

COUNTERS = 60
FEED = 3
ALONE_SECONDS = 20.0  # Others take over long before.
FAULTS_TOGETHER = 12  # Then the clients begin anew.
FAULTS = ["kill", "kill", "stop", "pause", "cut off", "cut pair", "cut pair", "mute", "deafen"]


class Soak:
    def __init__(self, options: argparse.Namespace, network: Network) -> None:
        self.random = random.Random(options.seed)
        self.kills_only = options.kills_only
        self.network = network
        self.cluster = Cluster(5, buckets=[*BUCKETS, {"name": "feed", "db": FEED, "mode": "causal"}], network=network)
        self.nodes = list(self.cluster)
        self.counted = self.writes = self.reads = self.visits = self.posts = self.waited = self.late = 0
        self.waits: dict[str, list[float]] = {}
        self.wrong: list[str] = []

    def count(self, node: Node, left: set[int], seconds: float) -> None:
        """Until each of these counters has been counted once more, or that time has passed."""
        ends = time.monotonic() + seconds
        with node.client(30, db=1) as client:
            while left and time.monotonic() < ends:
                asked = sorted(left)
                for number, reply in zip(asked, client.pipeline([("INCR", f"counter{number}") for number in asked])):
                    if isinstance(reply, int):
                        left.discard(number)
                        if reply < self.counted:
                            self.wrong.append(f"counter{number} is {reply} after {self.counted} times")

    def strike(self, fault: str, index: int, other: int) -> None:
        node = self.nodes[index]
        if fault == "kill":
            node.kill()
        elif fault == "stop":
            node.terminate(20)
        elif fault == "pause":
            node.pause()
        elif fault == "cut off":
            self.network.cut(index)
        elif fault == "cut pair":
            self.network.drop(index, [other])
        elif fault == "mute":
            self.network.mute(index)
        else:
            self.network.deafen(index)

    def mend(self, fault: str, node: Node) -> None:
        if fault in ("kill", "stop"):
            node.start().wait_ready()
        elif fault == "pause":
            node.resume()
        else:
            self.network.heal()

    def in_sync(self) -> bool:
        for node in self.nodes:
            node.check_runs()
        with contextlib.suppress(Exception):
            return all(node.status()["counters"].get("strong_owners_lagging") == 0 for node in self.cluster)
        return False

    def one_fault(self) -> None:
        fault = "kill" if self.kills_only else self.random.choice(FAULTS)
        order = self.random.sample(range(5), 5)
        if self.kills_only:  # A node that has just come back is no primary yet: nobody would wait for another one.
            time.sleep(2)  # It also casts no fencing vote until the leases of its former process have ended.
            order.sort(key=lambda index: -self.nodes[index].status()["counters"]["strong_primaries"])
        index, other, well = order[:3]
        begun = time.monotonic()
        self.strike(fault, index, other)
        left = set(range(COUNTERS))
        self.counted += 1
        self.count(self.nodes[well], left, ALONE_SECONDS)
        was_alone = bool(left)  # Only the node that was struck is in sync with them.
        if was_alone:
            self.mend(fault, self.nodes[index])
            self.count(self.nodes[well], left, float("inf"))
        what = f"{fault} of the last in sync" if was_alone else fault
        self.waits.setdefault(what, []).append(time.monotonic() - begun)
        print(f"{what} {self.nodes[index].name}: {self.waits[what][-1]:.2f} s", flush=True)
        if not was_alone:
            if fault not in ("kill", "stop"):
                time.sleep(self.random.uniform(0, 6))
            self.mend(fault, self.nodes[index])
        if self.kills_only or self.random.randrange(3) > 0:  # Else the next fault overlaps with this one.
            wait_until(self.in_sync, 90, "all owners are in sync")

    def run(self, seconds: float) -> None:
        Reader.db = FEED
        authors = [Author(self.nodes, author) for author in range(2)]
        readers = [Reader(self.nodes, 2, seed) for seed in range(2)]
        try:
            self.run_strong(seconds)
        finally:
            for user in [*authors, *readers]:
                user.stop()
        self.posts = sum(author.posts for author in authors)
        self.visits = sum(reader.requests for reader in readers)
        self.waited = sum(reader.waits for reader in readers)
        self.late = sum(reader.late for reader in readers)
        self.wrong += [fault for reader in readers for fault in reader.faults]

    def run_strong(self, seconds: float) -> None:
        ends = time.monotonic() + seconds
        while time.monotonic() < ends and not self.wrong:
            self.nodes[0].ask("FLUSHDB", timeout=60, db=1)  # Lists that grow for hours are slow to read.
            self.counted = 0
            clients = Clients(self.nodes, 1, count=3)
            try:
                for _ in range(FAULTS_TOGETHER):
                    self.one_fault()
            finally:
                clients.stop()
            self.wrong += clients.faults
            self.writes += clients.acknowledged
            self.reads += clients.read

    def show(self) -> None:
        for fault, waits in sorted(self.waits.items()):
            print(f"{fault:<9}{len(waits):>4} times, clients waited {statistics.median(waits):.2f} s (median), {max(waits):.2f} s at most")
        print(f"{self.writes:,} writes, {self.reads:,} reads; causal: {self.posts:,} posts, {self.visits:,} visits and {self.waited:,} "
              f"told to wait, {self.late} saw a write that came late; {len(self.wrong)} wrong")
        for text in self.wrong[:10]:
            print("WRONG:", text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--minutes", type=float, default=10.0)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    parser.add_argument("--kills-only", action="store_true",
                        help="to measure how long clients wait: one kill at a time, of the node with most primaries")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    with Hosts() as hosts:
        soak = Soak(options, Network(hosts, 5))
        try:
            soak.cluster.start()
            for db in (1, 2):
                wait_until(lambda db=db: soak.cluster["n1"].ask("SET", "begun", 1, db=db) == "OK", 20, f"db {db} serves")
            soak.run(60 * options.minutes)
            soak.show()
        finally:
            soak.cluster.stop()
            soak.cluster.remove()
    return 1 if soak.wrong else 0


if __name__ == "__main__":
    sys.exit(main())
