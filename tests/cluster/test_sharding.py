"""`crema ctl bucket shard` as clients see it: nothing is lost, and nothing fails. The simulator checks the serial order."""

import collections
import json
import random
import time

import resp
import test_job_queues as queues
from harness import wait_until
from imports import checked, content, every_type
from serve import SECRET, Served
from shard_case import SLOW_COPIES, SOON, ShardingCase, bucket_of, topology
from test_tracking import PATIENT, Cache

ACCOUNTS = [f"account:{i}" for i in range(40)]
TRANSFER = "redis.call('DECRBY', KEYS[1], ARGV[1]) redis.call('INCRBY', KEYS[2], ARGV[1]) return redis.call('RPUSH', KEYS[3], ARGV[2])"


class Teller:
    """Moves money, and records each transfer in its ledger in the same transaction. It moves on to another node if its own dies."""

    def __init__(self, case, nodes, by_script):
        self.nodes, self.by_script, self.ledger = nodes, by_script, f"ledger:{by_script}"
        self.random, self.client = random.Random(case.random.random()), nodes["host1"].client(SOON)
        self.sent, self.acknowledged, self.errors = [], set(), []
        case.addCleanup(lambda: self.client.close())

    def __call__(self):
        (source, target), amount = self.random.sample(ACCOUNTS, 2), self.random.randint(1, 9)
        entry = f"{len(self.sent)} {source} {target} {amount}"
        self.sent.append(entry)
        commands = [("EVAL", TRANSFER, 3, source, target, self.ledger, amount, entry)] if self.by_script else [
            ("MULTI",), ("DECRBY", source, amount), ("INCRBY", target, amount), ("RPUSH", self.ledger, entry), ("EXEC",)]
        try:
            reply = self.client.pipeline(commands)[-1]
        except ConnectionError:
            self.client = self.nodes.survivor.client(SOON)
            return
        if isinstance(reply, resp.Error):
            self.errors.append(reply)
        else:
            self.acknowledged.add(entry)
        time.sleep(0.002)


class Growing(ShardingCase):
    running = queues.JobQueues.running

    def check_books(self, node, tellers):
        balances = collections.Counter({account: 1000 for account in ACCOUNTS})
        for teller in tellers:
            entries = [entry.decode() for entry in node.ask("LRANGE", teller.ledger, 0, -1)]
            recorded = set(entries)
            self.assertEqual(entries, [entry for entry in teller.sent if entry in recorded], "once each, and in order")
            self.assertEqual((teller.acknowledged - recorded, teller.errors), (set(), []))
            for _, source, target, amount in map(str.split, entries):
                balances.update({source: -int(amount), target: int(amount)})
        self.assertEqual(list(map(int, node.ask("MGET", *ACCOUNTS))), [balances[account] for account in ACCOUNTS])

    def test_one_node_grows_to_five_and_shards_under_transfers_and_jobs(self):
        producer_command, worker_command, variables = queues.programs_of(self, "bullmq")
        settings, log = self.directory() / "settings.json", self.directory() / "jobs.log"
        settings.write_text(json.dumps({"sync": SLOW_COPIES, "peers": {"failover_ms": 1700}}))
        log.touch()
        nodes, options = Served(self), ("--secret", SECRET, "--config", settings)
        first = nodes.add(*options).start().wait_ready()
        self.assertEqual(first.ask("MSET", *(x for account in ACCOUNTS for x in (account, 1000))), "OK")
        tellers, jobs = [Teller(self, nodes, by_script) for by_script in (False, True)], []

        def add_job():
            jobs.append(len(jobs) + 1)
            producer.stdin.write(b"%d\n" % jobs[-1])
            time.sleep(0.1)

        def logged(event):
            return sorted(int(line.split()[1]) for line in log.read_text().split("\n")[:-1] if line.startswith(event))

        def audit():
            self.assertEqual(sum(map(int, nodes.survivor.ask("MGET", *ACCOUNTS, timeout=SOON))), 1000 * len(ACCOUNTS))
            time.sleep(0.1)

        with self.repeating(*tellers):
            for _ in range(4):
                nodes.add(*options, "--join", first.address).start()
            nodes.wait_safe()
            self.add_ballast(first, 3)
            nodes.survivor = next(node for node in reversed(list(nodes)) if node is not queues.primary_of(nodes))
            environment = queues.environment_for(nodes.survivor, log, variables)
            self.enterContext(self.running(worker_command, environment))
            producer = self.enterContext(self.running(producer_command, environment))
            with self.repeating(add_job, audit):
                wait_until(lambda: logged("finished"), SOON, "the worker runs")
                primary = queues.primary_of(nodes)
                victim = primary if primary is not nodes.survivor else first
                waiter = self.begin(victim, "bucket", "shard", 0, "--yes", "--wait")
                wait_until(lambda: (topology(victim)["sharding"] or {}).get("bytes_copied"), SOON, "the copy has begun")
                self.assertTrue(any("is being sharded" in line for line in iter(waiter.stdout.readline, "")))
                victim.kill()
                self.check_ends(waiter, 0, "bucket default is sharded: 32 partitions")
                victim.start().wait_ready()
        producer.stdin.close()
        wait_until(lambda: len(logged("finished")) >= len(jobs), SOON, "all jobs have finished")
        self.assertEqual((logged("finished"), logged("failed")), (jobs, jobs[9::10]))
        wait_until(lambda: bucket_of(victim)["transactions"] == "slot", SOON, "the killed node knows the switch")
        self.check_books(victim, tellers)
        self.assertGreater(len(bucket_of(victim)["primaries"]), 1)


class Switch(ShardingCase):
    def test_clients_get_no_error(self):
        cluster = self.unsharded(peers=PATIENT, sync=SLOW_COPIES)
        self.add_ballast(cluster["n1"], 1)
        nodes = list(cluster) * 4
        writer, reader, queued, watcher, popper, consumer, scanner, cached, idle, other = (
            self.enterContext(node.client(SOON)) for node in nodes[:10])
        counters, rounds = [f"counter:{i}" for i in range(8)], []

        def write():
            rounds.append(len(rounds) + 1)
            self.assertEqual(writer.pipeline([*(("INCR", key) for key in counters), ("WAIT", 2, 0)]), [rounds[-1]] * 8 + [2])

        def read():
            values = [int(value or 0) for value in reader.call("MGET", *counters)]
            self.assertEqual(values, sorted(values, reverse=True), "a pipeline keeps its order")

        checked(other, [("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM"), ("MSET", "cached", 1, "watched", 1)])
        checked(queued, [("MULTI",), ("SET", "a", 1), ("SET", "b", 2)])
        checked(watcher, [("WATCH", "watched")])
        popper.socket.sendall(resp.encode(("BLPOP", "list", "other list", 0)))
        consumer.socket.sendall(resp.encode(("XREADGROUP", "GROUP", "group", "ann", "BLOCK", 0, "STREAMS", "stream", ">")))
        cache = Cache(cached)
        self.assertEqual(cache.get(b"cached"), b"1")
        cursor, seen = scanner.call("SCAN", 0, "COUNT", 50)
        with self.repeating(write, read):
            self.shard(cluster["n2"])

        self.assertEqual(queued.pipeline([("GET", "a"), ("EXEC",)]), ["QUEUED", ["OK", "OK", b"1"]])
        transaction = [("MULTI",), ("INCR", "watched"), ("EXEC",)]
        self.assertEqual(watcher.pipeline(transaction)[-1], None)
        self.assertEqual(watcher.pipeline([("WATCH", "watched"), *transaction])[-1], [2])
        checked(idle, [("RPUSH", "other list", "job"), ("XADD", "stream", "1-1", "job", 1), ("SET", "cached", 2)])
        self.assertEqual(popper.read_reply(), [b"other list", b"job"])
        self.assertEqual(consumer.read_reply(), [[b"stream", [[b"1-1", [b"job", b"1"]]]]])
        wait_until(lambda: cache.has_dropped(b"cached"), SOON, "the cached key is invalidated")
        self.assertEqual(cache.get(b"cached"), b"2")
        checked(other, [("SET", "cached", 3)])
        wait_until(lambda: cache.has_dropped(b"cached"), SOON, "tracking goes on")
        while cursor != b"0":
            cursor, keys = checked(scanner, [("SCAN", cursor, "COUNT", 50)])[0]
            seen += keys
        self.assertEqual({b"ballast:%d" % i for i in range(100)} - set(seen), set())

    def test_all_types_deadlines_and_rights_stay(self):
        cluster = self.unsharded()
        node = cluster["n1"]
        with node.client(SOON) as client:
            checked(client, [*every_type("", 3000), ("SET", "long text", self.random.randbytes(2 << 20)), ("APPEND", "long text", "end"),
                             *(("XADD", "long stream", f"{i + 1}-0", "text", "x" * 200) for i in range(2000)),
                             ("HEXPIRE", "small hash", 100_000, "FIELDS", 1, "f1"), ("HEXPIRE", "large hash", 100_000, "FIELDS", 1, "f9"),
                             ("ACL", "SETUSER", "ann", "on", ">secret", "~small*", "+@read")])
        self.assertEqual(node.ask("SET", "text", "db 1", db=1), "OK")

        def state(node):
            return content(node, (0, 1)), [node.ask("HPEXPIRETIME", key, "FIELDS", 2, "f1", "f9") for key in ("small hash", "large hash")]

        wanted = state(node)
        with node.client() as client, node.client() as ann:
            checked(ann, [("AUTH", "ann", "secret")])
            checked(client, [("SET", "brief", 1, "PX", 3000), ("HSET", "brief hash", "f", 1),
                             ("HPEXPIRE", "brief hash", 3000, "FIELDS", 1, "f")])
            self.shard(node)
            self.assertEqual(ann.call("SCARD", "small set"), 5)
            for command in ("GET", "text"), ("DEL", "small set"), ("KV.TOPOLOGY", "PLAN", '[{"shard-bucket": 1}]'):
                self.assert_error(ann.call(*command), "NOPERM")
        wait_until(lambda: node.ask("DBSIZE") == len(wanted[0]) - 1, SOON, "the brief keys have expired")
        self.assertTrue(state(cluster["n2"]) == wanted)
        cluster.stop()
        cluster.start()
        wait_until(lambda: node.ask("DBSIZE") == len(wanted[0]) - 1, SOON, "db 0 serves again")
        self.assertTrue(state(cluster["n3"]) == wanted)
