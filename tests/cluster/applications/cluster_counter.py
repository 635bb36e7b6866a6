"""A default RedisCluster of redis-py, for test_cluster_clients.py: `PORT`. Answers each line of input with a round of commands."""

import logging
import sys

import redis.cluster

logging.disable()  # It logs each redirection.
client = redis.cluster.RedisCluster(host="127.0.0.1", port=int(sys.argv[1]))
for _ in sys.stdin:
    try:
        for key in (f"py:{number}" for number in range(12)):
            count = client.incr(key)
            assert client.pipeline().incr(key).get(key).execute() == [count + 1, b"%d" % (count + 1)]
        print("ok", flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        print(repr(error), flush=True)
