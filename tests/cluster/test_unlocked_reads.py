"""Reads across the partitions of a sharded strong bucket answer as Redis does, and take no locks."""

import resp
from harness import SLOWNESS, ClusterCase, wait_until
from imports import checked, strong
from test_tracking import PATIENT

KEYS = [*"abcdefgh", "list", "absent"]
WRITES = [*(("SET", key, key * 10) for key in "abcdefg"), ("SET", "h", 1, "EX", 1000), ("RPUSH", "list", *range(2000))]
SINGLE = [("GET", "a"), ("GET", "list"), ("LRANGE", "list", 1000, 1002), ("STRLEN", "b"), ("HGETALL", "absent")]
READS = [[("MGET", *KEYS, "a")], [("EXISTS", *KEYS, "a")], SINGLE, [("MULTI",), *SINGLE, ("MGET", *KEYS), ("EXEC",)]]


class UnlockedReads(ClusterCase):
    def test_reads_take_no_locks_while_other_keys_change(self):
        bucket = {**strong(0, 3, "slot"), "ordered_pipelines": True}
        cluster = self.cluster(4, buckets=[bucket], partitions=8, peers=PATIENT, storage={"shards": 2})
        redis = self.enterContext(resp.Client(self.redis_server()[1]))
        writer, reader = (self.enterContext(cluster[name].client(40 * SLOWNESS)) for name in ("n1", "n2"))
        for client in (redis, writer):
            checked(client, WRITES)

        def reads_without_locks():
            before = cluster["n2"].status()["counters"]
            for key in KEYS:
                self.assertEqual(checked(writer, [("SET", f"{{{key}}}other", 1), ("DEL", f"{{{key}}}other")]), ["OK", 1])
                for commands in READS:
                    self.assertEqual(reader.pipeline(commands), redis.pipeline(commands))
            after = cluster["n2"].status()["counters"]
            return after["strong_unlocked_reads"] - before["strong_unlocked_reads"] >= len(KEYS) * len(READS)

        wait_until(reads_without_locks, 40 * SLOWNESS, "no read takes locks")
        for value in (1, 2, "x" * 1_000_000):
            for client in (redis, writer):
                checked(client, [("MSET", *(x for key in "abcd" for x in (key, value))), ("DEL", "e")])
            self.assertEqual(reader.call("MGET", *KEYS), redis.call("MGET", *KEYS))
