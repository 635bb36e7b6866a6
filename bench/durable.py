"""Three nodes that sync every write, beside three Valkey servers with `appendfsync always` (`scripts/bench --durable`).

Valkey's SET is followed by `WAIT 2 0`, to which its replicas may answer before they have synced. BullMQ sends no WAIT.
"""
from __future__ import annotations

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

import replicated
import steady
from turns import Row, measured, medians, ratio_in_turns, shuffled

HERE = pathlib.Path(__file__).resolve().parent


def install_bullmq(directory: str) -> dict[str, str]:
    """Returns the environment in which Node.js finds the version that the example locks."""
    for file in (HERE.parent / "examples/bullmq").glob("package*.json"):
        shutil.copy(file, directory)
    subprocess.run(["npm", "ci", "--prefer-offline", "--ignore-scripts", "--omit=optional", "--no-audit", "--silent"],
                   cwd=directory, check=True)
    return {**os.environ, "NODE_PATH": f"{directory}/node_modules"}


def start_valkey(stack: contextlib.ExitStack) -> replicated.System:
    valkey, arguments = replicated.PEERS["Valkey"]
    if not shutil.which(valkey):
        raise SystemExit("scripts/bench: this comparison needs valkey-server, on the path or as $VALKEY")
    return replicated.start_peer(stack, valkey, [*arguments, "--appendfsync", "always"])


def measure(options: argparse.Namespace) -> dict[str, Row]:
    few = max(1, options.requests // 10)

    def writes(name: str, clients: int, requests: int) -> Row:
        return steady.load_and_cpu(systems[name].pids, [systems[name].port], requests, "--command", "SET", "--connections", clients,
                                   "--keys", options.keys, "--value-bytes", options.value_bytes, "--wait", 2 if name == "Valkey" else 0)

    def jobs(name: str, clients: int, count: int) -> Row:
        command = ["node", *map(str, [HERE / "bullmq_load.js", systems[name].port, count, clients])]
        return measured(systems[name].pids, count, lambda: dict(json.loads(subprocess.check_output(command, env=environment))))

    loads = {"BullMQ job": (jobs, options.clients, few), "SET, one client": (writes, 1, few),
             f"SET, {options.clients} clients": (writes, options.clients, options.requests)}
    runs: dict[tuple[str, str], list[Row]] = {}
    with contextlib.ExitStack() as stack:
        environment = install_bullmq(stack.enter_context(tempfile.TemporaryDirectory(prefix="crema-bench-")))
        systems = {"Valkey": start_valkey(stack), "crema": replicated.start_crema(stack, "fsync")}
        for what, (run, clients, count) in loads.items():
            for _ in range(options.rounds):
                for name in shuffled(systems):
                    runs.setdefault((what, name), []).append(run(name, clients, count))
    results = medians(runs)
    for (what, name), row in sorted(results.items()):
        ratio = ratio_in_turns(runs[what, name], runs[what, "Valkey"], "cpu_us")
        print(f"{what:<18}{name:<8}{row['throughput']:>9,.0f} /s   p50 {row['p50_ms']:>6.2f} ms   "
              f"CPU {row['cpu_us']:>7.1f} us ({ratio:.2f})")
    return {f"{what}, {name}": row for (what, name), row in results.items()}
