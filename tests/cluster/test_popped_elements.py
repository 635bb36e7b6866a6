"""An element leaves a collection only for a client that is then sent it, whatever ends the connection or delays the pop."""

import collections
import contextlib
import pathlib
import socket
import threading
import time
import unittest

import resp
from harness import SANITIZED, SLOWNESS, ClusterCase, long, preloaded, wait_until
from test_blocking import blocked
from test_collections import wait_in_sync
from test_strong_recovery import RECOVERS

BUCKETS = [{"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}]
TAKE_TWO = "return {redis.call('l' .. 'pop', KEYS[1]), redis.call('ZPOP' .. 'MAX', KEYS[2])}"
TAKE_FOR_GOOD = "local job = redis.call('LINDEX', 'list', 0); redis.call('LTRIM', 'list', 1, -1); return job"
LONGER_THAN_A_DEADLINE = 6.5


def counter(node, name):
    return node.status()["counters"][name]


def reply_or_none(client):
    try:
        return client.read_reply()
    except ConnectionError:
        return None


def jobs_in(reply):
    if isinstance(reply, list):
        return [job for item in reply for job in jobs_in(item)]
    return [reply] if isinstance(reply, bytes) and reply.startswith(b"job-") else []


@unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
class PopCase(ClusterCase):
    TIMEOUT = 240

    def start(self, size=3):
        cluster = self.cluster(size, buckets=[{**BUCKETS[0], "n": min(size, 3)}], start=False, peers={"failover_ms": 2500})
        library = preloaded(cluster.directory, "hold_sync")
        self.hold, self.slow = cluster.directory / "hold", cluster.directory / "slow"
        for node in cluster:
            node.environment = {"LD_PRELOAD": library, "HOLD_FILE": str(self.hold), "SLOW_FILE": str(self.slow)}
        cluster.start()
        wait_until(lambda: cluster["n1"].ask("SADD", "first", "x") in (0, 1), RECOVERS, "the bucket takes collections")
        return cluster

    def send(self, node, *commands):
        """-> a client whose commands are in flight at the node."""
        client = self.enterContext(node.client(RECOVERS + 30))
        client.id = client.call("CLIENT", "ID")
        before = counter(node, "strong_writes")
        client.socket.sendall(b"".join(map(resp.encode, commands)))
        wait_until(lambda: counter(node, "strong_writes") > before, RECOVERS, f"{commands} is in flight")
        return client

    def fill(self, node):
        """-> all jobs, which are in a list, a set and a sorted set."""
        jobs = [b"job-%d" % i for i in range(30)]
        self.assertEqual([node.ask("RPUSH", "list", *jobs[:10]), node.ask("SADD", "set", *jobs[10:20]),
                          node.ask("ZADD", "sorted", *[word for job in jobs[20:] for word in (1, job)])], [10] * 3)
        return jobs

    def pop_in_every_way(self, node):
        """-> the clients, and how many replies each is owed."""
        pipelines = [[("LPOP", "list")], [("BRPOP", "list", 0)], [("SPOP", "set", 2)], [("BZPOPMIN", "sorted", 0)],
                     [("ZMPOP", 1, "sorted", "MAX", "COUNT", 2)], [("RPOP", "list", 2), ("PING",), ("ZPOPMIN", "sorted")],
                     [("MULTI",), ("LPOP", "list"), ("INCR", "taken"), ("SPOP", "set"), ("EXEC",)],
                     [("EVAL", TAKE_TWO, 2, "list", "sorted")], [("MULTI",), ("EVAL", TAKE_TWO, 2, "list", "sorted"), ("EXEC",)]]
        return [(self.send(node, *commands), len(commands)) for commands in pipelines]

    def received_by(self, clients):
        replies = [reply_or_none(client) for client, count in clients for _ in range(count)]
        self.assertEqual([x for x in replies if "outcome unknown" in str(x)], [])
        return jobs_in(replies)

    def assert_accounted_for(self, node, jobs, received):
        def found():
            with node.client(RECOVERS) as client:
                self.stored = jobs_in(client.pipeline([("MULTI",), ("LRANGE", "list", 0, -1), ("SMEMBERS", "set"),
                                                       ("ZRANGE", "sorted", 0, -1), ("EXEC",)]))
            return sorted(self.stored + received) == sorted(jobs)
        try:
            wait_until(found, RECOVERS, "every job was received or is stored")
        finally:
            self.assertEqual(sorted(self.stored + received), sorted(jobs))

    def stop_all(self, cluster):
        for node in cluster:
            node.process.terminate()
        for node in cluster:
            self.assertEqual(node.process.wait(RECOVERS), 0)
            node.process = None

    def wait_for_push_backs(self, node):
        wait_until(lambda: counter(node, "in_flight") == 0, RECOVERS, "no request is in flight")


class PoppedElements(PopCase):
    def end_node_amid_pops(self, end, stall=LONGER_THAN_A_DEADLINE):
        cluster = self.start()
        primary, node, _ = wait_in_sync(cluster)
        jobs = self.fill(primary)
        self.hold.touch()
        clients = self.pop_in_every_way(node)
        end(node)
        time.sleep(stall)
        self.hold.unlink()
        received = self.received_by(clients)
        self.assertEqual(node.process.wait(RECOVERS), 0)
        node.process = None
        self.assert_accounted_for(primary, jobs, received)

    def test_sigterm_waits_for_pops_in_flight(self):
        self.end_node_amid_pops(lambda node: node.process.terminate())

    @long(covered_by="test_sigterm_waits_for_pops_in_flight")
    def test_a_stop_outlasts_a_stall_of_more_than_a_minute(self):
        self.end_node_amid_pops(lambda node: node.process.terminate(), stall=70)

    def test_shutdown_waits_for_pops_in_flight(self):
        def shut_down(node):
            self.enterContext(node.client()).socket.sendall(resp.encode(("SHUTDOWN",)))
        self.end_node_amid_pops(shut_down)

    def test_workers_that_are_woken_during_a_stop_lose_nothing(self):
        cluster = self.start()
        primary, node, _ = wait_in_sync(cluster)
        workers = [(self.send(node, ("BLPOP", "list", 0)), 1) for _ in range(10)]
        wait_until(lambda: blocked(node) == 10, RECOVERS, "the workers wait")
        jobs = [b"job-%d" % i for i in range(10)]
        self.slow.touch()
        node.process.terminate()
        time.sleep(0.7)  # The node closes its connections a second after the signal.
        self.assertEqual(primary.ask("RPUSH", "list", *jobs), 10)
        received = self.received_by(workers)
        self.assertEqual(node.process.wait(RECOVERS), 0)
        self.assert_accounted_for(primary, jobs, received)

    def test_a_stop_of_all_nodes_at_once_loses_nothing(self):
        cluster = self.start()
        primary, node, _ = wait_in_sync(cluster)
        jobs = self.fill(primary)
        self.hold.touch()
        clients = self.pop_in_every_way(node)
        threading.Timer(1.5, self.hold.unlink).start()
        self.stop_all(cluster)
        received = self.received_by(clients)
        cluster.start()
        self.assert_accounted_for(primary, jobs, received)

    def test_a_stop_of_all_nodes_does_not_wait_for_pops_that_were_never_sent(self):
        cluster = self.start()
        wait_in_sync(cluster)
        for node in cluster:
            for _ in range(4):
                self.enterContext(node.client()).socket.sendall(b"BRPOP none 0.01\r\n" * 500)
            self.enterContext(node.client()).socket.sendall(b"BRPOP none 0\r\n")
            wait_until(lambda: blocked(node) > 1, RECOVERS, "the workers wait")
        self.stop_all(cluster)
        for node in cluster:
            self.assertNotIn("the stop waits for pops", node.log_text())

    def test_killed_and_departed_clients_take_nothing(self):
        node = self.start(1)["n1"]
        jobs = self.fill(node)
        for end in (lambda client: self.assertEqual(node.ask("CLIENT", "KILL", "ID", client.id), 1), resp.Client.close):
            self.hold.touch()
            for client, _ in self.pop_in_every_way(node):
                end(client)
            self.hold.unlink()
            self.wait_for_push_backs(node)
            self.assert_accounted_for(node, jobs, [])

    def test_a_pipeline_is_pushed_back_in_its_order(self):
        node = self.start(1)["n1"]
        jobs = self.fill(node)
        self.hold.touch()
        self.send(node, ("LPOP", "list"), ("LPOP", "list", 3), ("RPOP", "list", 2), ("RPOP", "list")).close()
        self.hold.unlink()
        self.wait_for_push_backs(node)
        wait_until(lambda: node.ask("LRANGE", "list", 0, -1) == jobs[:10], RECOVERS, "the list is as before")

    def test_a_script_that_stores_or_discards_its_job_is_not_undone(self):
        node = self.start(1)["n1"]
        jobs = self.fill(node)
        self.hold.touch()
        scripts = ["local job = redis.call('LPOP', KEYS[1]); redis.call('SADD', KEYS[2], job); return job", "redis.call('LPOP', KEYS[1])",
                   "return cjson.encode{redis.call('LPOP', KEYS[1]), redis.call('LPOP', KEYS[1], 2)}"]
        self.send(node, *[("EVAL", script, 2, "list", "active") for script in scripts]).close()
        self.hold.unlink()
        self.wait_for_push_backs(node)
        wait_until(lambda: node.ask("LRANGE", "list", 0, -1) == jobs[2:10], RECOVERS, "only the last script is undone")
        self.assertEqual(node.ask("SMEMBERS", "active"), jobs[:1])

    def test_any_script_that_writes_is_answered_after_a_stall_and_a_stop(self):
        node = self.start(1)["n1"]
        jobs = self.fill(node)
        self.hold.touch()
        fails = "redis.call('INCR', 'k'); return redis.error_reply('MINE no')"
        clients = [self.send(node, ("EVAL", script, 0)) for script in (TAKE_FOR_GOOD, fails)]
        node.process.terminate()
        time.sleep(LONGER_THAN_A_DEADLINE)
        self.hold.unlink()
        self.assertEqual([client.read_reply() for client in clients], [jobs[0], "MINE no"])
        self.assertEqual(node.process.wait(RECOVERS), 0)

    def test_a_stop_waits_for_slow_readers_of_scripts(self):
        node = self.start(1)["n1"]
        jobs = [bytes(12 << 20), bytes(1 << 20)]  # Only the second fits into the node's socket.
        self.assertEqual(node.ask("RPUSH", "list", *jobs), 2)
        clients = []
        for _ in jobs:
            clients.append(self.send(node, ("EVAL", TAKE_FOR_GOOD, 0)))
            self.assertEqual(clients[-1].socket.recv(1, socket.MSG_PEEK), b"$")
        node.process.terminate()
        time.sleep(LONGER_THAN_A_DEADLINE)
        self.assertTrue([client.read_reply() for client in clients] == jobs)
        self.assertEqual(node.process.wait(RECOVERS), 0)

    def test_a_client_that_only_stops_sending_keeps_what_it_pops(self):
        node = self.start(1)["n1"]
        jobs = self.fill(node)
        self.hold.touch()
        client = self.send(node, ("LPOP", "list"))
        client.socket.shutdown(socket.SHUT_WR)
        self.hold.unlink()
        self.assertEqual([client.read_reply(), reply_or_none(client)], [jobs[0], None])
        self.wait_for_push_backs(node)
        self.assertEqual(node.ask("LRANGE", "list", 0, -1), jobs[1:10])

    def test_a_reply_that_was_never_written_is_pushed_back(self):
        node = self.start(1)["n1"]
        job = b"job-" + bytes(15 << 20)
        self.assertEqual(node.ask("RPUSH", "list", job), 1)
        client = self.send(node, ("LPOP", "list"))
        wait_until(lambda: node.ask("LLEN", "list") == 0, RECOVERS, "the job is popped")
        self.assertEqual(node.ask("CLIENT", "KILL", "ID", client.id), 1)
        wait_until(lambda: node.ask("LINDEX", "list", 0) == job, RECOVERS, "the job is back")

    def test_a_push_back_in_several_parts_keeps_order_and_scores(self):
        node = self.start(1)["n1"]
        jobs = [b"job-%0999d" % i for i in range(1200)]
        scored = [word for i, job in enumerate(jobs) for word in (job, b"%d" % i)]
        self.assertEqual([node.ask("RPUSH", "list", *jobs), node.ask("ZADD", "sorted", *reversed(scored))], [1200] * 2)
        for pop in (("LPOP", "list", 1100), ("BLMPOP", 0, 1, "list", "RIGHT", "COUNT", 1100), ("ZPOPMIN", "sorted", 1100)):
            self.hold.touch()
            self.assertEqual(node.ask("CLIENT", "KILL", "ID", self.send(node, pop).id), 1)
            self.hold.unlink()
            self.wait_for_push_backs(node)
            wait_until(lambda: [node.ask("LRANGE", "list", 0, -1), node.ask("ZRANGE", "sorted", 0, -1, "WITHSCORES")] == [jobs, scored],
                       RECOVERS, f"{pop} is undone")

    def test_neither_a_stop_nor_the_cpu_limit_ends_a_long_push_back(self):
        node = self.start(1)["n1"]
        count = 200_000
        self.assertEqual(node.ask("SADD", "set", *[b"job-%060d" % i for i in range(count)], timeout=RECOVERS + 30), count)
        client = self.send(node, ("SPOP", "set", count))
        self.assertEqual(client.socket.recv(1), b"*")
        self.assertEqual(node.ask("CONFIG", "SET", "script-cpu-limit", 1), "OK")
        self.stop_all(node.cluster)
        node.cluster.start()
        wait_until(lambda: node.ask("SCARD", "set") == count, RECOVERS, "the jobs are back")

    def test_a_worker_that_sends_a_pop_for_each_reply_loses_none_when_the_node_closes(self):
        node = self.start(1)["n1"]
        jobs, received = [b"job-%d-" % i + bytes(50_000) for i in range(150)], []
        self.assertEqual(node.ask("RPUSH", "list", *jobs), len(jobs))
        worker = self.send(node, *[("LPOP", "list")] * 100)
        with contextlib.suppress(ConnectionError):
            while True:
                received.append(worker.read_reply())
                if len(received) == 10:
                    self.assertEqual(node.ask("CLIENT", "KILL", "ID", worker.id), 1)
                time.sleep(0.01)
                worker.socket.sendall(resp.encode(("LPOP", "list")))
        self.assert_accounted_for(node, jobs, received)

    def test_peers_that_stop_too_stay_for_the_push_back_of_an_unread_reply(self):
        cluster = self.start()
        primary, node, _ = wait_in_sync(cluster)
        job = b"job-" + bytes(15 << 20)
        self.assertEqual(primary.ask("RPUSH", "list", job), 1)
        self.send(node, ("LPOP", "list"))
        wait_until(lambda: primary.ask("LLEN", "list") == 0, RECOVERS, "the job is popped")
        self.stop_all(cluster)
        cluster.start()
        wait_until(lambda: primary.ask("LINDEX", "list", 0) == job, RECOVERS, "the job is back")

    def test_a_slow_disk_of_a_single_node_delays_pops_and_unblock_takes_nothing_away(self):
        node = self.start(1)["n1"]
        jobs = self.fill(node)
        self.hold.touch()
        clients = self.pop_in_every_way(node)
        for client, _ in clients:
            node.ask("CLIENT", "UNBLOCK", client.id)
        time.sleep(LONGER_THAN_A_DEADLINE)
        self.hold.unlink()
        received = self.received_by(clients)
        self.assertEqual(len(received), 16)
        self.assert_accounted_for(node, jobs, received)

    def test_an_outage_of_the_other_nodes_swallows_no_job(self):
        cluster = self.start()
        primary, *others = wait_in_sync(cluster)
        jobs = self.fill(primary)
        for node in others:
            node.pause()
        worker = self.enterContext(primary.client(RECOVERS + 30))
        worker.socket.sendall(resp.encode(("BRPOP", "list", 0)))
        time.sleep(LONGER_THAN_A_DEADLINE)
        for node in others:
            node.resume()
        self.assert_accounted_for(primary, jobs, self.received_by([(worker, 1)]))


class Refusals(PopCase):
    def test_a_write_without_enough_owners_has_done_nothing(self):
        cluster = self.cluster(3, buckets=[{**BUCKETS[0], "min_in_sync": 3}])
        wait_until(lambda: cluster["n1"].ask("SET", "k", "old") == "OK", RECOVERS, "the bucket serves")
        primary, backup, _ = wait_in_sync(cluster)
        backup.kill()
        wait_until(lambda: primary.status()["strong"][0]["read_only"], RECOVERS, "the backup is dropped")
        wait_until(lambda: primary.ask("GET", "k") == b"old", RECOVERS, "the primary serves")
        self.assert_error(primary.ask("SET", "k", "new"), "NOQUORUM", "too few owners are in sync", "nothing was done")

    def test_slow_scripts_on_a_single_node_are_not_blamed_on_other_owners(self):
        node = self.start(1)["n1"]
        self.assertEqual(node.ask("CONFIG", "SET", "script-cpu-limit", 2000), "OK")
        clients = [self.send(node, ("EVAL", "while true do end", 0)) for _ in range(4)]
        errors = [client.read_reply() for client in clients]
        self.assertEqual([x for x in errors if "script" not in x or "owner" in x], [])


class SlowStop(PopCase):
    def test_the_wait_for_clients_leaves_a_slow_disk_its_own_time(self):
        node = self.start(1)["n1"]
        self.hold.touch()
        client = self.send(node, ("SET", "k", "v"))
        node.process.terminate()
        while reply_or_none(client) is not None:
            pass
        time.sleep(2)  # The length of the disk's delay after the clients have gone.
        self.hold.unlink()
        self.assertEqual(node.process.wait(RECOVERS), 0, node.log_tail())


class Traffic:
    """Producers and workers that connect to any node, and note what they were told."""

    def __init__(self, nodes, choose):
        self.nodes, self.choose, self.ends = nodes, choose, threading.Event()
        self.acknowledged, self.received, self.errors = [], [], []
        self.threads = [threading.Thread(target=self.run, args=(self.produce, i)) for i in range(3)]
        pops = [("BLPOP", "list", 1), ("BLMPOP", 1, 1, "list", "RIGHT", "COUNT", 2), ("LPOP", "list")]
        self.threads += [threading.Thread(target=self.run, args=(self.work, pops[i % 3])) for i in range(15)]
        for thread in self.threads:
            thread.start()

    def run(self, step, argument):
        while not self.ends.is_set():
            try:
                with self.choose(self.nodes).client(120) as client:
                    while not self.ends.is_set() and step(client, argument):
                        pass
            except ConnectionError:
                pass
            time.sleep(0.05)

    def produce(self, client, producer):
        jobs = [b"job-%d-%d-%d" % (producer, time.monotonic_ns(), i) for i in range(4)]
        is_acknowledged = isinstance(client.call("RPUSH", "list", *jobs), int)
        self.acknowledged += jobs if is_acknowledged else []
        time.sleep(0.02)
        return is_acknowledged

    def work(self, client, pop):
        reply = client.call(*pop)
        self.received += jobs_in(reply)
        self.errors += [reply] if "outcome unknown" in str(reply) else []
        time.sleep(0.05 if reply is None else 0)
        return not isinstance(reply, resp.Error)

    def wait_for_jobs(self):
        before = len(self.received)
        wait_until(lambda: len(self.received) > before + 20, RECOVERS, "jobs pass through the queue")

    def end(self):
        self.ends.set()
        for thread in self.threads:
            thread.join()


class JobsUnderMaintenance(PopCase):
    def run_traffic(self, cluster, maintain):
        self.slow.touch()
        traffic = Traffic(list(cluster), self.random.choice)
        try:
            maintain(traffic)
            traffic.wait_for_jobs()
        finally:
            traffic.end()
        self.slow.unlink()

        def lost():
            places = collections.Counter(traffic.received + cluster["n1"].ask("LRANGE", "list", 0, -1))
            return [job for job, count in places.items() if count > 1], set(traffic.acknowledged) - set(places)
        try:
            wait_until(lambda: lost() == ([], set()), RECOVERS, "every job has one place")
        finally:
            self.assertEqual((lost(), traffic.errors), (([], set()), []))
        self.say(f"{len(traffic.acknowledged)} jobs")

    def test_all_nodes_are_restarted_in_turn(self):
        cluster = self.start()

        def restart_all(traffic):
            for node in cluster:
                traffic.wait_for_jobs()
                self.assertEqual(node.terminate(RECOVERS)[0], 0)
                node.start()
                cluster.wait_ready(60 * SLOWNESS)
                wait_in_sync(cluster)
        self.run_traffic(cluster, restart_all)

    def test_all_nodes_are_stopped_one_after_the_other(self):
        cluster = self.start()

        def stop_and_start(traffic):
            traffic.wait_for_jobs()
            self.assertEqual([node.terminate(RECOVERS)[0] for node in cluster], [0] * 3)
            cluster.start()
        self.run_traffic(cluster, stop_and_start)

    def test_a_node_is_drained_and_another_one_leaves(self):
        cluster = self.start(4)

        def drain_and_leave(traffic):
            for command in ("drain", "undrain"):
                traffic.wait_for_jobs()
                self.assertEqual(cluster["n1"].ctl(command, "n2").returncode, 0)
            wait_until(lambda: all(cluster["n1"].ctl(*words).returncode == 0 for words in (("plan", "leave", "n4"), ("commit",))),
                       RECOVERS, "the plan is committed", every=0.5)
            self.assertEqual(cluster["n4"].process.wait(120), 0)
            cluster["n4"].process = None
        self.run_traffic(cluster, drain_and_leave)


class AbsentOwner(PopCase):
    def test_jobs_that_have_passed_through_a_queue_are_not_sent_to_a_returning_node(self):
        cluster = self.start()
        primary, _, absent = wait_in_sync(cluster)
        absent.terminate()
        job = self.random.randbytes(1 << 20)
        with primary.client(RECOVERS) as client:
            for _ in range(40):
                self.assertEqual(client.pipeline([("LPUSH", "list", job), ("RPOP", "list")]), [1, job])
        absent.start()
        cluster.wait_ready()
        wait_in_sync(cluster)
        stored = sum(file.stat().st_size for file in pathlib.Path(absent.entry["data_dir"], "db").iterdir())
        self.assertLess(stored, 10 << 20)
