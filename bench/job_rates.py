"""Jobs per second of BullMQ, Sidekiq and Celery, with and without --sharded (`scripts/bench --jobs`).

A redis-server without persistence shows the rate at which the workers themselves become the limit. No job is delayed or fails.
"""
from __future__ import annotations

import argparse
import contextlib
import os
import shutil
import signal
import time
import types

import harness  # type: ignore[import]
import resp  # type: ignore[import]
import test_job_queues as queues  # type: ignore[import]

QUEUES = ("first", "second", "third")
# The number of worker processes, the connections of each that wait for jobs, and their further options.
WORKERS: dict[str, tuple[int, int, list[str]]] = {
    "bullmq": (1, 1, []),
    "sidekiq": (4, 10, ["--concurrency", "10", *(f"--queue={name}" for name in QUEUES)]),
    "celery": (6, 1, ["--pool=solo", "--prefetch-multiplier=0", "--without-mingle", "--without-gossip", "--queues=" + ",".join(QUEUES)]),
}


def wait_for_blocked(port: int, count: int) -> None:
    with resp.Client(port) as client:
        harness.wait_until(lambda: b"blocked_clients:%d\r" % count in client.call("INFO", "clients"), 120, f"{count} workers wait")


def jobs_per_second(case: queues.JobQueues, port: int, name: str, count: int) -> float:
    """BullMQ's producer runs beside its worker. The others' producers would be the limit, so they fill the queues first."""
    producer_command, worker_command, variables = queues.programs_of(case, name)
    processes, connections, worker_options = WORKERS[name]
    log = case.directory() / "jobs.log"
    log.touch()
    environment = queues.environment_for(types.SimpleNamespace(port=port), log, {**variables, "JOB_QUEUES": " ".join(QUEUES)})

    def wait_for_jobs(jobs: int) -> None:
        harness.wait_until(lambda: log.read_text().count("\n") >= jobs, 600, f"{name} has run {jobs} jobs", every=0.02)

    with contextlib.ExitStack() as stack:
        workers = [stack.enter_context(case.running([*worker_command, *worker_options], environment)) for _ in range(processes)]
        producer = stack.enter_context(case.running(producer_command, environment))
        producer.stdin.write(b"1\n")
        wait_for_jobs(1)
        wait_for_blocked(port, processes * connections)
        paused = [] if name == "bullmq" else workers
        for worker in paused:
            os.killpg(worker.pid, signal.SIGSTOP)
        producer.stdin.write(b"".join(b"%d\n" % (1 + job % len(QUEUES)) for job in range(count)))
        producer.stdin.close()
        if paused:
            case.assertEqual(producer.wait(600), 0)
        begun = time.monotonic()
        for worker in paused:
            os.killpg(worker.pid, signal.SIGCONT)
        wait_for_jobs(count + 1)
        seconds = time.monotonic() - begun
    return count / seconds


def measure(options: argparse.Namespace, redis_port: int) -> dict[str, dict[str, float]]:
    rates = {}
    for server in "redis-server", "crema serve", "crema serve --sharded":
        case = queues.JobQueues()
        case.clusters, case.directories = [], []
        try:
            port = redis_port if server == "redis-server" else queues.served_cluster(case, *server.split()[2:]).running()[0].port
            rates[server] = {name: jobs_per_second(case, port, name, max(options.requests // 20, 1)) for name in WORKERS}
        finally:
            for cluster in case.clusters:
                cluster.stop()
            for directory in case.directories:
                shutil.rmtree(directory)
        print(server.ljust(24) + ", ".join(f"{name} {rate:,.0f} jobs/s" for name, rate in rates[server].items()), flush=True)
    return rates
