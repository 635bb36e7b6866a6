"""RQ (python3-rq). test_job_queues.py describes the jobs."""

import datetime
import os
import sys

import redis
import rq


def log(line):
    with open(os.environ["JOB_LOG"], "a") as file:
        file.write(line + "\n")


def job(number):
    if number % 10 == 0 and rq.get_current_job().retries_left == 3:
        log(f"failed {number}")
        raise RuntimeError("the first attempt fails")
    log(f"finished {number}")


if __name__ == "__main__":
    queue = rq.Queue(connection=redis.Redis.from_url(os.environ["REDIS_URL"]))
    for number in map(int, sys.stdin):
        if number % 7 == 0:
            queue.enqueue_in(datetime.timedelta(seconds=1), "rq_jobs.job", number, retry=rq.Retry(max=3, interval=1))
        else:
            queue.enqueue("rq_jobs.job", number, retry=rq.Retry(max=3, interval=1))
