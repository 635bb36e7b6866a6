"""What all benches share: CPU of processes, redis-benchmark."""

import concurrent.futures
import csv
import io
import os
import pathlib
import statistics
import subprocess
import time

import harness


def median_row(rows: list[dict[str, float]]) -> dict[str, float]:
    return {name: statistics.median(row[name] for row in rows) for name in rows[0]}


def cpu_seconds(pid):
    """Of all threads. /proc counts in steps of 0.01 s, which are some per cent of a short turn."""
    return time.clock_gettime(~pid << 3 | 2)  # What clock_getcpuclockid(3) returns.


def wait_until_idle(pids, window=0.1):
    """For `window` seconds they take hardly more than when idle. After the last answer there are copies to make, and files to sort."""
    def used():
        return sum(cpu_seconds(pid) for pid in pids)

    def idle():
        before = used()
        time.sleep(window)
        return used() - before < max(0.06 * window * len(pids), 0.015)
    harness.wait_until(idle, 600, "all is done that the load has left")


def entrances(cluster, options):
    """The ports that clients use: of all nodes with --spread, else of the first."""
    ports = [node.port for node in cluster]
    return ports if options.spread else ports[:1]


def stolen_seconds():
    """CPU time that the hypervisor gave to others, of all cores since boot: what is measured meanwhile says little."""
    return int(pathlib.Path("/proc/stat").read_text().split()[8]) / os.sysconf("SC_CLK_TCK")


def redis_benchmark(port, command, requests, options, clients, pipeline=1, keys=None, prefix=None, words=None):
    """One run. -> its row of numbers; RuntimeError with what it printed if it failed. With a `prefix` the command is SET, and its keys
    begin with that instead of "key:". Or `words` are the end of the command line. Clients are spread over several ports if they are
    given as a list."""
    if isinstance(port, list):
        each = (command, requests // len(port), options, max(1, clients // len(port)), pipeline, keys, prefix, words)
        with concurrent.futures.ThreadPoolExecutor(len(port)) as pool:
            rows = list(pool.map(lambda one: redis_benchmark(one, *each), port))
        return {name: (sum if name == "throughput" else statistics.mean)(row[name] for row in rows) for name in rows[0]}
    what = ["-t", command.lower()] if prefix is None else ["SET", prefix + "__rand_int__", "x" * options.value_bytes]
    what = words or what
    done = subprocess.run(["redis-benchmark", "-h", "127.0.0.1", "-p", str(port), "-n", str(requests), "-r", str(keys or options.keys),
                           "-d", str(options.value_bytes), "-c", str(clients), "-P", str(pipeline), "--csv", *what],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    name = command if prefix is None else " ".join(what)
    table = done.stdout.replace("WARNING: Could not fetch server CONFIG\n", "")  # Kvrocks lacks those settings.
    rows = [row for row in csv.DictReader(io.StringIO(table)) if row.get("test") == name or (words and "rps" in row)]
    if done.returncode != 0 or len(rows) != 1:
        raise RuntimeError(done.stdout)
    row = rows[0]
    return {"throughput": float(row["rps"]), "p50_ms": float(row["p50_latency_ms"]), "p99_ms": float(row["p99_latency_ms"])}
