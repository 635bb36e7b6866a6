"""A cart, a login limiter and a leaderboard in crdt buckets, through a partition, a restart and a rolling upgrade.

The older release is played by `peers.message_version`, unless CREMA_RELEASE_BINARY names a real one.
"""

import collections
import json
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import resp
from harness import BINARY, SLOWNESS, wait_until
from imports import PATIENCE, checked
from network import Network
from test_convergent import ConvergentCase, crdt, uses_periods, wait_for_periods

PLAYERS, HOUR_MS = 3000, 3_600_000
BOARD = ("ZADD", "board", *(word for n in range(PLAYERS) for word in (n, f"p{n}")))
DBS = (0, 1)


def in_ms(ms):
    return int(time.time() * 1000 + ms)


def atomic(*commands):
    return [("MULTI",), *commands, ("EXEC",)]


def put_in_cart(item, until):
    return atomic(("HINCRBY", "cart", item, 1), ("PEXPIREAT", "cart", until))


def log_in(user, until):
    return atomic(("INCR", user), ("PEXPIREAT", user, until, "NX"))


class Uses(ConvergentCase):
    def write(self, node, *commands):
        for db in DBS:
            with node.client(db=db) as client:
                checked(client, commands)

    def expect(self, nodes, wanted, dbs=DBS):
        for command, reply in wanted.items():
            wait_until(lambda: all(x.ask(*command.split(), db=db) == reply for x in nodes for db in dbs), PATIENCE,
                       f"{command} is {reply}", every=0.1)

    def assert_replicas_agree(self, node):
        self.assertEqual(node.ctl("sync-point").returncode, 0)
        code, states = self.repair(node)
        self.assertEqual((code, self.total(states, "differences")), (0, 0))

    def test_a_partition_and_a_restart_lose_no_renewal_expiry_or_score(self):
        network = Network(self, 3)
        cluster = self.cluster(network=network, partitions=8, buckets=[crdt(0, 3), crdt(1, 3, mode="causal")])
        n1, n2, n3 = wait_for_periods(cluster)
        self.write(n1, BOARD)
        self.expect(cluster, {"ZCARD board": PLAYERS})
        self.write(n1, ("PFADD", "visitors", *"abc"))
        soon, late = in_ms(5000 * SLOWNESS), in_ms(HOUR_MS)
        self.write(n1, *put_in_cart("milk", soon), *log_in("ann", late), *log_in("bob", soon))
        self.expect(cluster, {"HLEN cart": 1, "MGET ann bob": [b"1", b"1"]})
        network.cut(2)
        self.write(n1, *put_in_cart("tea", late), ("DEL", "ann"), ("ZINCRBY", "board", 2000, "p1"), ("ZREM", "board", "p2999"))
        self.write(n1, ("SET", "copied", n1.ask("GET", "visitors")), ("RESTORE", "restored", 0, n1.ask("DUMP", "visitors")))
        self.expect([n2], {"HLEN cart": 2})
        self.expect([n3], {"EXISTS cart bob": 0})  # It has missed the renewal.
        self.write(n3, *put_in_cart("jam", late + 1), ("INCR", "ann"), *log_in("bob", late), ("ZINCRBY", "board", 2000, "p1"))
        self.write(n3, ("PFADD", "copied", "d"), ("PFADD", "restored", "d"))
        n2.kill()
        n3.terminate()
        self.write(n1, ("ZADD", "board", 3500, "new"))
        network.heal()
        for node in (n2, n3):
            node.start()
        cluster.wait_ready()
        self.expect(cluster, {"HMGET cart milk tea jam": [b"1"] * 3, "PEXPIRETIME cart": late + 1, "MGET ann bob": [b"1", b"1"],
                              "PEXPIRETIME ann": late, "PEXPIRETIME bob": late, "ZCARD board": PLAYERS,
                              "ZREVRANGE board 0 2 WITHSCORES": b"p1 4001 new 3500 p2998 2998".split()})
        self.expect(cluster, {"PFCOUNT copied": 4, "PFCOUNT restored": 4})
        self.assert_replicas_agree(n1)

    def test_a_rolling_upgrade_under_writes_loses_nothing(self):
        cluster = self.cluster(start=False, partitions=8, buckets=[crdt(0, 3, r=2, w=2), crdt(1, 3, mode="causal")])
        older = cluster.directory / "older.json"
        older.write_text(json.dumps({**cluster.config, "peers": {"message_version": 30}}))
        for node in cluster:
            node.binary = os.environ.get("CREMA_RELEASE_BINARY", BINARY)
            node.start(older)
        n1, late = cluster.wait_ready()["n1"], in_ms(HOUR_MS)
        self.write(n1, BOARD, ("SADD", "untouched", *range(PLAYERS)), ("PEXPIREAT", "untouched", late))
        writes = {"GET visits": [("INCR", "visits")], "HGET cart milk": put_in_cart("milk", late), "GET ann": log_in("ann", late),
                  "ZSCORE board p0": [("ZINCRBY", "board", 1, "p0")]}
        sent, acknowledged, done = collections.Counter(), collections.Counter(), threading.Event()

        def keep_writing():
            while not done.wait(0.01):
                node, db = self.random.choice(list(cluster)), self.random.choice(DBS)
                try:
                    with node.client(db=db) as client:
                        for read, commands in writes.items():
                            sent[db, read] += 1
                            acknowledged[db, read] += not isinstance(client.pipeline(commands)[-1], resp.Error)
                        client.pipeline(log_in("brief", in_ms(50)))
                except (OSError, ValueError):  # The node restarts.
                    continue

        def wait_for_writes():
            wanted = sum(acknowledged.copy().values()) + 80
            wait_until(lambda: writer.done() or sum(acknowledged.copy().values()) >= wanted, PATIENCE, "writes succeed")

        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(keep_writing)
            try:
                for node in cluster:
                    wait_for_writes()
                    self.assertFalse(uses_periods(n1))
                    node.terminate()
                    node.binary = BINARY
                    node.start()
                    cluster.wait_ready()
                wait_for_periods(cluster)
                wait_for_writes()
            finally:
                done.set()
            writer.result()
        self.assert_replicas_agree(n1)
        for (db, read), most in sent.items():
            total = n1.ask(*read.split(), db=db)
            self.assertIn(int(total), range(acknowledged[db, read], most + 1), (db, read))
            self.expect(cluster, {read: total}, [db])
        self.expect(cluster, {"ZCARD board": PLAYERS, "SCARD untouched": PLAYERS, "EXISTS brief": 0,
                              **{f"PEXPIRETIME {key}": late for key in ("cart", "ann", "untouched")}})
        self.write(n1, ("HSET", "cart", "beyond the old limit", "x" * 2**20))
