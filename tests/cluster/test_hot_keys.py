"""Requests across partitions that meet on one key. They share attempts, and answer as Redis does."""

import concurrent.futures

import resp
from imports import strong
from test_dump import DumpCase

CLIENTS, ROUNDS = 12, 15
COUNT = "redis.call('set', KEYS[1], 1) return redis.call('incr', KEYS[2])"
UNDECLARED = "redis.call('set', KEYS[1], 1) return redis.call('incr', 'undeclared')"
STEPS = {
    "transaction": lambda client, own: client.pipeline([("MULTI",), ("SET", own, 1), ("INCR", "transaction"), ("EXEC",)])[-1][1],
    "pipeline": lambda client, own: client.pipeline([("SET", own, 1), ("SET", own + "x", 1), ("INCR", "pipeline")])[2],
    "script": lambda client, own: client.call("EVAL", COUNT, 2, own, "script"),
    "undeclared": lambda client, own: client.call("EVAL", UNDECLARED, 1, own),
    "worker": lambda client, own: int(client.call("BRPOP", own, "jobs", 0)[1]),
}


class HotKeys(DumpCase):
    def check_numbers(self, clients, name):
        def work(i):
            return [STEPS[name](clients[i], f"{name}:{i}:{n}") for n in range(ROUNDS)]

        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            numbers = list(pool.map(work, range(CLIENTS)))
        self.assertEqual(numbers, [sorted(own) for own in numbers], name)
        self.assertEqual(sorted(x for own in numbers for x in own), list(range(1, CLIENTS * ROUNDS + 1)), name)

    def test_requests_share_attempts_and_each_gets_its_own_number(self):
        nodes = list(self.cluster(3, buckets=[{**strong(0, 3, "slot"), "ordered_pipelines": True}], partitions=8))
        port = self.redis_server()[1]
        ours = [self.enterContext(nodes[i % 3].client()) for i in range(CLIENTS)]
        theirs = [self.enterContext(resp.Client(port)) for _ in range(CLIENTS)]
        for client in (ours[0], theirs[0]):
            self.assertEqual(client.call("MSET", "a", 1, "b", 1), "OK")
            client.call("LPUSH", "jobs", *range(1, CLIENTS * ROUNDS + 1))

        def grouped():
            return sum(node.status()["counters"]["strong_grouped_requests"] for node in nodes)

        for name in STEPS:
            before = grouped()
            self.check_numbers(theirs, name)
            self.check_numbers(ours, name)
            self.assertGreater(grouped(), before, name)
