"""Celery (python3-celery) keeps the states and results of its jobs in Redis, for test_applications.py: `PORT COUNT`.

Its broker needs lists, so that is another one.
"""

import sys

import celery
from celery.contrib.testing.worker import start_worker


def main():
    port, count = map(int, sys.argv[1:])
    app = celery.Celery("jobs", broker="memory://", backend=f"redis://127.0.0.1:{port}/0")
    app.conf.update(broker_transport_options={"polling_interval": 0.01}, task_track_started=True, worker_redirect_stdouts=False)

    @app.task
    def add(x, y):
        return x + y

    with start_worker(app, perform_ping_check=False):
        for number in range(1, count + 1):
            job = add.delay(number, 1)
            assert job.get(timeout=60) == number + 1
            assert app.AsyncResult(job.id).state == "SUCCESS"
            job.forget()
            if number == count // 4:
                print("begun", flush=True)
    print("done")


if __name__ == "__main__":
    main()
