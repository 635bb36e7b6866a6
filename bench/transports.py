"""The CPU cost of the transport "caf" relative to "direct" (`scripts/bench --transports`), with one lane and with four."""
from __future__ import annotations

import argparse

import steady
import tables
from measure import median_row
from turns import Row, ratio_in_turns

LANES = [1, 4]


def measure(options: argparse.Namespace) -> dict[str, Row]:
    results = {}
    for lanes in LANES:
        storage = {"shards": lanes}
        with tables.started(storage=storage) as caf, tables.started(storage=storage, peers={"transport": "direct"}) as direct:
            for cluster in (caf, direct):
                tables.filled(cluster, options.keys)
            for clients, requests in ((3 * tables.CLIENTS_PER_NODE, options.requests), (1, max(1, options.requests // 10))):
                for command in ("GET", "SET"):
                    words = ("--command", command, "--keys", options.keys, "--connections", clients)
                    rows = [steady.load_and_cpu(steady.pids(x), steady.ports(x), requests, *words) for x in (caf, direct) * options.rounds]
                    name = f"lanes {lanes}, clients {clients}, {command}"
                    results[name] = row = {**median_row(rows[::2]), "direct": ratio_in_turns(rows[1::2], rows[::2], "cpu_us")}
                    print(f"{name:<28} caf {row['throughput']:>9,.0f} /s {row['cpu_us']:>5.0f} us of CPU, "
                          f"direct {row['direct']:.2f} of that CPU", flush=True)
    return results
