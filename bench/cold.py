"""Data ten times the cache (`scripts/bench --cold`): a strong bucket, an eventual one and Kvrocks, on one node each, one after the other.

Values are incompressible, and steady_load checks every reply. CPU time and written bytes are read when the server has come to rest,
so they include compactions. The data is in $TMPDIR, which has to be on a disk.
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
import threading
import time
from typing import Callable, Iterator, NamedTuple

import harness  # type: ignore[import]
import ports  # type: ignore[import]
import replicated
import resp  # type: ignore[import]
import steady
from measure import wait_until_idle
from turns import Row, measured

BUCKETS = {"strong": replicated.BUCKET, "eventual": {"name": "default", "db": 0, "mode": "eventual", "r": 1, "w": 1}}
SYSTEMS = [*BUCKETS, "kvrocks"]
KVROCKS = replicated.PEERS["Kvrocks"][0]
FIRST_KEY = "key:000000000000"  # All keys of steady_load have this length.
CACHE_MB_MIN = 64  # Each of crema's two caches takes at least 32 MB.
EVICTION_SECONDS = 0.05


class Phase(NamedTuple):
    reads_percent: int
    distribution: str = "uniform"
    from_disk: bool = False


WRITES = {"fill": Phase(0, "shuffled"), "overwrite": Phase(0)}  # Each has as many requests as there are keys.
MIXES = {"YCSB A": Phase(50, "zipfian"), "YCSB B": Phase(95, "zipfian"), "YCSB C": Phase(100, "zipfian")}
# The phases from disk come last, because they leave the page cache empty.
REQUESTS = {"GET from the page cache": Phase(100), **MIXES,
            "GET from disk": Phase(100, from_disk=True), "SET from disk": Phase(0, from_disk=True)}
TABLES = [("CPU us per request", "cpu_us", 1, [*WRITES, *REQUESTS]), ("requests per second", "throughput", 0, [*MIXES]),
          ("p99 ms", "p99_ms", 2, [*MIXES]), ("write amplification", "write_amplification", 2, [*WRITES]),
          ("KiB read from disk per request", "read_kib", 1, [*REQUESTS]), ("MB on disk after", "disk_mb", 0, ["overwrite"]),
          ("peak resident MB", "resident_mb", 0, ["whole run"]), ("seconds to serve again after", "seconds", 2, ["kill -9"])]


class Server(NamedTuple):
    start: Callable[[], subprocess.Popen[bytes]]
    port: int
    directory: pathlib.Path


def selection(names: str) -> list[str]:
    """Parses --only."""
    if not set(names.split(",")) <= set(SYSTEMS):
        raise argparse.ArgumentTypeError(f"choose from {','.join(SYSTEMS)}")
    return [name for name in SYSTEMS if name in names.split(",")]


def crema(stack: contextlib.ExitStack, name: str, cache_mb: int) -> Server:
    cluster = harness.Cluster(1, buckets=[dict(BUCKETS[name], n=1, durability="interval")], partitions=256, storage={"memory_mb": cache_mb})
    stack.callback(cluster.remove)
    node = cluster["n1"]

    def start() -> subprocess.Popen[bytes]:
        node.process = None  # The caller has killed the previous one.
        process: subprocess.Popen[bytes] = node.start().process
        return process
    return Server(start, node.port, pathlib.Path(node.entry["data_dir"]))


def kvrocks(stack: contextlib.ExitStack, cache_mb: int) -> Server:
    directory, port = stack.enter_context(tempfile.TemporaryDirectory(prefix="crema-bench-")), ports.free_ports(1)[0]
    command = [KVROCKS, "--bind", "127.0.0.1", "--port", str(port), "--dir", directory, "--log-dir", "stdout",
               "--rocksdb.block_cache_size", str(cache_mb)]
    return Server(lambda: subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, preexec_fn=harness.child_setup()),
                  port, pathlib.Path(directory))


@contextlib.contextmanager
def serving(server: Server) -> Iterator[int]:
    """Yields the pid when the server answers reads and writes. Ends with kill -9."""
    def serves() -> bool:
        if process.poll() is not None:
            raise SystemExit(f"scripts/bench: {process.args!r} has exited with {process.returncode}")
        with resp.Client(server.port) as client:
            return not any(isinstance(reply, resp.Error) for reply in client.pipeline([("GET", FIRST_KEY), ("SET", "begun", 1)]))
    with server.start() as process:
        try:
            harness.wait_until(serves, 600, "the server serves", every=0.01)
            yield process.pid
        finally:
            process.kill()


def proc_number(pid: int, file: str, field: str) -> int:
    return int(pathlib.Path(f"/proc/{pid}/{file}").read_text().split(f"\n{field}:")[1].split()[0])


def data_files(server: Server) -> Iterator[pathlib.Path]:
    """Leaves out crema's ballast, and the logs that Kvrocks archives for replicas."""
    for folder, _, names in os.walk(server.directory):
        if os.path.basename(folder) != "archive":
            yield from (pathlib.Path(folder, name) for name in names if name != "BALLAST")


def disk_mb(server: Server) -> float:
    blocks = 0
    for path in data_files(server):
        with contextlib.suppress(FileNotFoundError):
            blocks += path.stat().st_blocks
    return blocks * 512 / 2**20


def evict(server: Server) -> None:
    """Spares the write-ahead logs: no request reads them, and the advice would start their writeback."""
    for path in data_files(server):
        if path.suffix != ".log":
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def evicting(server: Server) -> Iterator[None]:
    def repeat() -> None:
        while not over.wait(EVICTION_SECONDS):
            evict(server)
    over, thread = threading.Event(), threading.Thread(target=repeat)
    evict(server)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


def load(server: Server, phase: Phase, requests: int, options: argparse.Namespace) -> Row:
    row: Row = steady.load([server.port], "--requests", requests, "--keys", options.keys, "--value-bytes", options.value_bytes,
                           "--connections", options.clients, "--mix", phase.reads_percent, "--distribution", phase.distribution)
    return row


def run_phase(server: Server, pid: int, phase: Phase, requests: int, options: argparse.Namespace) -> Row:
    def run() -> Row:
        row = load(server, phase, requests, options)
        wait_until_idle([pid], 1)  # In a shorter window, a compaction that waits for the disk looks like rest.
        return row
    before = {field: proc_number(pid, "io", field) for field in ("read_bytes", "write_bytes")}
    with evicting(server) if phase.from_disk else contextlib.nullcontext():
        row = measured([pid], requests, run)
    read, written = ((proc_number(pid, "io", field) - count) / requests for field, count in before.items())
    print(".", end="", file=sys.stderr, flush=True)
    return {**row, "read_kib": read / 1024, "write_amplification": written / (len(FIRST_KEY) + options.value_bytes),
            "disk_mb": disk_mb(server)}


def run_system(server: Server, options: argparse.Namespace) -> dict[str, Row]:
    with serving(server) as pid:
        rows = {name: run_phase(server, pid, phase, options.keys if name in WRITES else options.requests, options)
                for name, phase in {**WRITES, **REQUESTS}.items()}
        rows["whole run"] = {"resident_mb": proc_number(pid, "status", "VmHWM") / 1024}
    killed = time.monotonic()
    with serving(server):
        rows["kill -9"] = {"seconds": time.monotonic() - killed}
        load(server, Phase(100), 1000, options)  # Checks that the data is still there.
    return rows


def show(results: dict[str, dict[str, Row]]) -> None:
    compared = [name for name in results if name in BUCKETS and "kvrocks" in results]
    columns = [*results, *(f"{name} / kvrocks" for name in compared)]
    for title, field, digits, phases in TABLES:
        print(f"\n| {title} | {' | '.join(columns)} |\n|" + "---|" * (len(columns) + 1))
        for phase in phases:
            row = {name: rows[phase][field] for name, rows in results.items()}
            ratios = [f"{row[name] / row['kvrocks']:.2f}" if round(row["kvrocks"], digits) else "" for name in compared]
            print(f"| {phase} | {' | '.join([*(f'{number:,.{digits}f}' for number in row.values()), *ratios])} |")


def measure(options: argparse.Namespace) -> dict[str, dict[str, Row]]:
    data_mb = options.keys * (len(FIRST_KEY) + options.value_bytes) >> 20
    cache_mb = max(CACHE_MB_MIN, data_mb // 10)
    print(f"{options.keys:,} keys, {options.value_bytes}-byte values, {options.clients} connections, {options.requests:,} requests a "
          f"phase; one node, {data_mb:,} MB of data, {cache_mb:,} MB of cache")
    results = {}
    for name in options.only:
        if name == "kvrocks" and not shutil.which(KVROCKS):
            print(f"Kvrocks is left out: there is no program {KVROCKS}")
            continue
        with contextlib.ExitStack() as stack:
            results[name] = run_system(crema(stack, name, cache_mb) if name in BUCKETS else kvrocks(stack, cache_mb), options)
    print(file=sys.stderr)
    if results:
        show(results)
    return results
