"""Celery (python3-celery) with crema as its broker and result backend. test_job_queues.py describes the jobs."""

import os
import sys

import celery

app = celery.Celery("celery_jobs", broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
app.conf.update(task_acks_late=True)


def log(line):
    with open(os.environ["JOB_LOG"], "a") as file:
        file.write(line + "\n")


@app.task(bind=True, name="job")
def job(self, number):
    if number % 10 == 0 and self.request.retries == 0:
        log(f"failed {number}")
        raise self.retry(countdown=0.2)
    log(f"finished {number}")
    return number


if __name__ == "__main__":
    queues = os.environ.get("JOB_QUEUES", "celery").split()
    for number in map(int, sys.stdin):
        job.apply_async([number], countdown=0.5 if number % 7 == 0 else None, queue=queues[number % len(queues)])
