"""A slow node (`scripts/bench --slow-node`): quorum reads through n1 in two clusters, in turns. In one of them n3 answers 20 ms late."""
from __future__ import annotations

import argparse
import sys
import unittest

import harness  # type: ignore[import]
import steady
import tables
from measure import median_row, wait_until_idle
from network import Network  # type: ignore[import]
from soak_topology import Hosts  # type: ignore[import]
from turns import Row, ratio_in_turns, shuffled

LATE_SECONDS = 0.02


class Site:
    """A filled cluster in network namespaces of its own, until `hosts` ends."""

    def __init__(self, hosts: Hosts, options: argparse.Namespace, slow: bool) -> None:
        self.options = options
        self.network = Network(hosts, 3)
        self.cluster = harness.Cluster(3, buckets=[tables.BUCKET], partitions=256, network=self.network)
        hosts.callback(self.cluster.remove)
        hosts.callback(self.cluster.stop)
        if slow:
            self.network.make_late(2, self.cluster["n3"].entry["peer_port"], LATE_SECONDS)
        self.cluster.start()
        self.load("--in-order", "--requests", options.keys, "--pipeline", 16)

    def load(self, *words: object) -> Row:
        self.network.switch.enter()
        node = self.cluster["n1"]
        row = steady.load([node.port], "--host", node.host, "--keys", self.options.keys, "--value-bytes", self.options.value_bytes, *words)
        wait_until_idle(steady.pids(self.cluster))
        return row


def compare(healthy: Site, slow: Site, clients: int, options: argparse.Namespace) -> Row:
    runs: dict[Site, list[Row]] = {healthy: [], slow: []}
    requests = max(1, options.requests // (10 if clients < 10 else 1))
    for _ in range(options.rounds):
        for site in shuffled(runs):
            runs[site].append(site.load("--command", "GET", "--connections", clients, "--requests", requests))
    ratios = {name: ratio_in_turns(runs[slow], runs[healthy], name) for name in ("throughput", "p99_ms")}
    print(f"{clients:>4} at a time: p99 {median_row(runs[slow])['p99_ms']:.2f} ms, healthy {median_row(runs[healthy])['p99_ms']:.2f} ms; "
          f"in turns {ratios['throughput']:.2f} times the throughput and {ratios['p99_ms']:.2f} times the p99", flush=True)
    return ratios


def measure(options: argparse.Namespace) -> dict[int, Row]:
    """By the number of clients: the slow cluster beside the healthy one."""
    with Hosts() as hosts:
        try:
            healthy, slow = Site(hosts, options, slow=False), Site(hosts, options, slow=True)
        except unittest.SkipTest as why:
            sys.exit(f"scripts/bench: {why}; --slow-node needs root")
        return {clients: compare(healthy, slow, clients, options) for clients in sorted({1, options.clients})}
