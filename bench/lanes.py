"""What several lanes cost (`scripts/bench --lanes`): with links of their own, and in turns with nodes whose lanes share one."""
from __future__ import annotations

import argparse

import steady
import tables
from measure import median_row
from turns import Row, ratio_in_turns

LANES = [1, 2, 4, 8]
SHARED_LINK = {"message_version": 19}  # The last one without links of lanes.


def measure(options: argparse.Namespace) -> dict[str, Row]:
    results = {}
    for lanes in LANES:
        with tables.started(storage={"shards": lanes}) as own, tables.started(storage={"shards": lanes}, peers=SHARED_LINK) as shared:
            for cluster in (own, shared):
                tables.filled(cluster, options.keys)
            for clients, requests in ((3 * tables.CLIENTS_PER_NODE * lanes, options.requests), (1, max(1, options.requests // 10))):
                for command in ("GET", "SET"):
                    words = ("--command", command, "--keys", options.keys, "--connections", clients)
                    rows = [steady.load_and_cpu(steady.pids(x), steady.ports(x), requests, *words) for x in (own, shared) * options.rounds]
                    name = f"lanes {lanes}, clients {clients}, {command}"
                    results[name] = row = {**median_row(rows[::2]), "beside_shared": ratio_in_turns(rows[::2], rows[1::2], "cpu_us")}
                    print(f"{name:<28}{row['throughput']:>9,.0f} /s {row['cpu_us']:>5.0f} us of CPU, "
                          f"{row['beside_shared']:.2f} of that with a shared link", flush=True)
    return results
