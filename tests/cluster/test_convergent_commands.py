"""One client of a crdt bucket gets the replies of Redis through every node. What cannot converge is refused."""

import random

import resp
from test_backup_collections import CollectionCase
from test_convergent import wait_for_periods

BUCKETS = [{"name": mode, "db": db, "mode": mode, "conflict": "crdt", "n": 3, **quorums}
           for db, (mode, quorums) in enumerate([("eventual", {"r": 2, "w": 2}), ("causal", {})])]
# A capital letter is a key of the usual type (C, H, S, Z, G, P), any key (K), a member (M), an integer (I) or a float (F).
FORMS = """incr C; decrby C I; incrbyfloat C F; set C I; set C F keepttl; set C M exat 4000000000; get K; strlen K; getrange C 0 1;
    getex C persist; mget C K K; mset C I C I; del K K; exists K K; type K; expireat K 4000000001 nx; expire K -1; persist K; expiretime K;
    hset H M I M I M M M I M I; hdel H M M; hincrby H M I; hincrbyfloat H M F; hget H M; hmget H M M; hlen H; hgetall H; hstrlen H M;
    sadd S M M M M M M; srem S M M; scard S; smembers S; smismember S M M; sinter S S; sunion S S; sdiff S S; sintercard I S S;
    zadd Z F M F M F M F M; zadd Z ch incr F M; zincrby Z F M; zrem Z M; zcard Z; zscore Z M; zrank Z M; zrange Z 0 -1 withscores;
    zremrangebyscore Z F F; zremrangebyrank Z 0 0; zunion 2 Z S withscores; zcount Z F F; geoadd G I I M; geopos G M M;
    zadd Z gt F M F M F M; zadd Z lt ch F M F M; zadd Z gt lt F M; pfmerge P P P; pfmerge P; pfmerge P S;
    georadius G 0 0 300 km count 99; pfadd P M M; pfcount P P; sort S alpha; getset C I; set C I get; getdel K; ping""".split(";")
UNORDERED = {"smembers", "sinter", "sunion", "sdiff", "georadius"}


def random_command(rng, key=None):
    """With `key`, the command names no other key."""
    def fill(word):
        if word in "CHSZGPK":
            is_any = word == "K" or (word in "CHSZ" and rng.random() < .05)
            return key or (rng.choice("CHSZ") if is_any else word) + rng.choice("12")
        values = {"M": f"member {rng.randrange(30):030}", "I": rng.randint(-1, 3), "F": rng.choice(["0.1", "-2.5", "7", "1e20"])}
        return values.get(word, word)
    forms = [x for x in FORMS if key is None or {key[0], "K", "ping"} & set(x.split())]
    return [fill(word) for word in rng.choice(forms).split()]


def comparable(command, reply):
    if isinstance(reply, resp.Error):
        return str(reply)
    return sorted(reply) if command[0] in UNORDERED else reply


def replies_of(client, commands, atomic):
    replies = client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1] if atomic else client.pipeline(commands)
    return [comparable(*x) for x in zip(commands, replies, strict=True)]


class ConvergentCommands(CollectionCase):
    def test_random_commands_answer_as_redis_does(self):
        cluster, (_, port), rng = self.cluster(buckets=BUCKETS, partitions=8), self.redis_server(), random.Random(1)
        wait_for_periods(cluster)
        for db, node in [(0, "n1"), (0, "n2"), (0, "n3"), (1, "n1")]:
            with resp.Client(port) as redis, cluster[node].client() as crema:
                self.assertEqual([x.call("SELECT", db) for x in (redis, crema)], ["OK", "OK"])
                for _ in range(100):
                    key = rng.choice("CHSZ") + "1" if rng.random() < .2 else None
                    commands = [random_command(rng, key) for _ in range(5)]
                    self.assertEqual(replies_of(crema, commands, key), replies_of(redis, commands, key), (db, key, commands))

    def test_pipelines_on_a_large_leaderboard(self):
        cluster = self.cluster(buckets=BUCKETS, partitions=8, timeouts={"read_ms": 10_000, "write_ms": 10_000})
        commands = [("ZADD", "z", *range(8000)), *[("ZSCORE", "z", 7), ("ZRANGE", "z", 0, 0)] * 20, ("ZREMRANGEBYRANK", "z", 1, -1)]
        for db in (0, 1):
            with cluster["n1"].client(timeout=60, db=db) as client:
                self.assertEqual(client.pipeline(commands), [4000, *[b"6", [b"1"]] * 20, 3999])

    def test_commands_for_several_keys_read_one_large_key(self):
        cluster, (_, port) = wait_for_periods(self.cluster(buckets=BUCKETS, partitions=8)), self.redis_server()
        commands = [("geoadd", "g", *(x for n in range(500) for x in (n / 10, 1, n))), ("sadd", "s", *range(500)), *map(str.split, (
            "georadius g 5 1 50 km", "georadiusbymember g 0 50 km asc", "sort s desc limit 0 3", "sintercard 1 s limit 7", "sunion s",
            "zunion 1 g", "pfcount s", "mget s", "exists s", "touch s", "sinter g"))]
        for db in (0, 1):
            with resp.Client(port, db=db) as redis, cluster["n1"].client(db=db) as crema:
                self.assertEqual(replies_of(crema, commands, False), replies_of(redis, commands, False))

    def test_intersections_and_differences_of_small_and_large_keys(self):
        patience = {"timeouts": {"read_ms": 30_000}}  # On shared cores, the pipeline computes for longer than the default allows.
        cluster, (_, port) = wait_for_periods(self.cluster(buckets=BUCKETS, partitions=8, **patience)), self.redis_server()
        commands, rng = [("set", "text", 1), ("sadd", "odd", "", "?", 0, 1)], random.Random(1)
        for size, step in ((5, 30), (300, 5), (1500, 3), (2000, 2)):
            members = range(0, size * step, step)
            commands += [("sadd", f"s{size}", *members), ("zadd", f"z{size}", *(x for n in members for x in (rng.random(), n)))]
        names = ["none", *(x[1] for x in commands)]
        for count in (2, 3) * 15:
            keys, sets = rng.sample(names, count), rng.sample([x for x in names if x[0] != "z"], count)
            commands += [("sinter", *sets), ("sdiff", *sets), *((name, count, *keys) for name in ("sintercard", "zdiff", "zinter"))]
        for db in (0, 1):
            with resp.Client(port, db=db) as redis, cluster["n1"].client(db=db, timeout=60) as crema:
                for command, *replies in zip(commands, *(replies_of(x, commands, False) for x in (crema, redis)), strict=True):
                    self.assertTrue(replies[0] == replies[1], (db, command, [repr(x)[:200] for x in replies]))

    def test_cursors_payloads_and_refusals(self):
        with self.cluster(buckets=BUCKETS, partitions=8)["n1"].client() as client:
            members = {b"m%d" % i for i in range(300)}
            client.call("SADD", "s", *members)
            self.assertGreater(len(set(client.pipeline([("SRANDMEMBER", "s")] * 20))), 5)
            self.assertEqual(client.call("RESTORE", "copy", 0, client.call("DUMP", "s")), "OK")
            cursor, found = 0, set()
            while cursor != b"0":
                cursor, page = client.call("SSCAN", "copy", cursor, "COUNT", 20)
                found.update(page)
                client.pipeline([("SREM", "copy", *page[:10]), ("SADD", "copy", b"new" + cursor)])
            self.assertLessEqual(members, found)
            self.assertGreater(client.call("MEMORY", "USAGE", "s"), 1000)
            self.assert_error(client.call("KV.GET", "s"), "WRONGTYPE")
            self.assertEqual(client.call("KV.EXPLAIN", "INCR", "n")[0], 1)
            for line in ("LPUSH l a", "LRANGE l 0 1", "XADD x * a b", "SPOP s", "ZPOPMIN z", "SET k v NX", "SETNX k v", "HSETNX h a b",
                         "ZADD z XX GT 1 a", "GEOADD z XX 1 1 a", "APPEND k v", "SMOVE s t a", "SUNIONSTORE t s", "SORT s STORE t",
                         "ZADD z GT INCR 1 a", "SORT_RO s BY w*", "HEXPIRE h 1 FIELDS 1 a", "DELEX k IFEQ a", "WATCH k", "EVAL return 0"):
                self.assert_error(client.call(*line.split()), "ERR", "needs a strong bucket")
            for line in ("INCR other", "DEL n other", "DBSIZE", "SET n 1 XX", "MEMORY USAGE n", "LPUSH n a"):
                *_, refused, aborted = client.pipeline([("MULTI",), ("INCR", "n"), line.split(), ("EXEC",)])
                self.assert_error(refused, "ERR", "needs a strong bucket")
                self.assert_error(aborted, "EXECABORT")
            self.assertEqual(client.call("GET", "n"), b"1")
