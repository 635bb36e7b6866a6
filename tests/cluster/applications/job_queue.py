"""A job queue of strings and scripts, with redis-py, for test_applications.py: `PORT COUNT`. Each job is done exactly once."""

import concurrent.futures
import sys

import redis

WORKERS = 4
PUT = "redis.call('SET', 'job:' .. redis.call('INCR', 'last'), ARGV[1])"
TAKE = """
local job = redis.call('GETDEL', 'job:' .. (redis.call('GET', 'taken') or 0) + 1)
if job then redis.call('INCR', 'taken') end
return job
"""


def main():
    port, count = map(int, sys.argv[1:])
    store = redis.Redis(port=port)
    put, take = store.register_script(PUT), store.register_script(TAKE)

    def work():
        jobs = []
        while int(store.get("done") or 0) < count:
            if (job := take()) is not None:
                jobs.append(int(job))
                store.incr("done")
        return jobs
    with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        workers = [pool.submit(work) for _ in range(WORKERS)]
        for job in range(count):
            put(args=[job])
            if job == count // 4:
                print("begun", flush=True)
        done = [worker.result() for worker in workers]
    assert all(jobs == sorted(jobs) for jobs in done) and sorted(sum(done, [])) == list(range(count)), done
    print("done")


if __name__ == "__main__":
    main()
