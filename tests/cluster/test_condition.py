"""A node's condition (docs/internals/clients.md): what clients and operators see when a disk or a lane fails."""

import ctypes
import pathlib
import shutil
import time
import unittest

import resp
from harness import SANITIZED, SLOWNESS, ClusterCase, preloaded, wait_until
from test_crashes import PTRACE_DETACH, PTRACE_INTERRUPT, PTRACE_SEIZE
from test_gray_failures import lagging, primary_of
from test_http import ask
from test_sentinel import address_of, agreed_master, without
from test_sloppy import fields
from test_tracking import Cache

SOON = 40 * SLOWNESS
APP = {"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}
PATIENT = {"suspect_after_ms": 20_000}  # A node that seems down on a loaded machine would change the master and empty the caches.
HANGS = "the disk does not complete a sync"


def probes(node, *paths):
    return [ask(node, "GET", path).status for path in paths]


def counter(node, name):
    lines = ask(node, "GET", "/metrics").body.decode().splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith(f"crema_node_{name} "))


def write(node, *command):
    wait_until(lambda: not isinstance(node.ask(*command), resp.Error), SOON, f"{command} succeeds at {node.name}")


@unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
class HungDisk(ClusterCase):
    TIMEOUT = 180

    def start(self, size=3, buckets=None, peers=PATIENT, **environment):
        cluster = self.cluster(size, start=False, buckets=buckets or [{**APP, "n": size}], peers=peers)
        library = preloaded(cluster.directory, "hold_sync")
        for node in cluster:
            node.hold = cluster.directory / f"hold-{node.name}"
            node.environment = {"LD_PRELOAD": library, "HOLD_FILE": str(node.hold), **environment}
        write(cluster.start()["n1"], "SET", "k", "old")
        return cluster

    def blocked_worker(self, node):
        worker = self.enterContext(node.client(SOON))
        worker.socket.sendall(resp.encode(("BRPOP", "jobs", 0)))
        wait_until(lambda: b"blocked_clients:1" in node.ask("INFO", "clients"), SOON, "the worker is blocked")
        return worker

    def test_the_master_sends_its_clients_away_and_returns_as_a_replica(self):
        cluster = self.start()
        sick = agreed_master(cluster)
        others = without(cluster, sick)
        subscriber, idle = (self.enterContext(sick.client(SOON)) for _ in range(2))
        subscriber.call("SUBSCRIBE", "news")
        self.assertEqual(idle.call("GET", "k"), b"old")
        clients = [subscriber, idle, self.blocked_worker(sick)]
        cache = Cache(self.enterContext(sick.client(SOON)))
        sick.hold.touch()
        wait_until(lambda: all(client.at_end() for client in clients), SOON, "the connections are closed")
        self.assertRaises(ConnectionError, cache.news)
        master = agreed_master(others)
        write(master, "SET", "k", "new")
        self.assertEqual(sick.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"), address_of(master))
        self.assertEqual(sick.ask("ROLE")[0], b"slave")
        self.assert_error(sick.ask("KV.READY"), "DRAINED", HANGS, master.name)
        self.assertEqual(probes(sick, "/ready", "/health", "/ready?bucket=app"), [503] * 3)
        self.assertEqual(probes(master, "/ready", "/health", "/ready?bucket=app"), [200] * 3)
        self.assertEqual([counter(node, "unfit") for node in (sick, master)], [1, 0])
        for node in (sick, master):
            self.assertIn(HANGS, node.ctl("status").stdout)
        sick.hold.unlink()
        self.assertIs(agreed_master(cluster), master)
        wait_until(lambda: sick.ask("GET", "k") == b"new" and not lagging(master), SOON, "the node serves again")
        self.assertNotIn(HANGS, master.ctl("status").stdout)

    def test_a_node_that_cannot_store_the_ring_lists_no_part_of_a_rename(self):
        n1, _, sick = self.start(buckets=[{**APP, "transactions": "slot", "n": 1}])
        key_at = {fields(n1.ask("KV.EXPLAIN", "DEL", key)[1])["primary"]: key for key in "abcdefghijklmnop"}
        a, b = key_at[b"n1"], key_at[b"n2"]
        write(n1, "SET", a, 1)
        with n1.client(SOON) as mover, sick.client(SOON) as reader:
            sick.hold.touch()
            write(n1, "RENAME", a, b)
            mover.socket.sendall((resp.encode(("RENAME", b, a)) + resp.encode(("RENAME", a, b))) * 50)
            reader.socket.sendall(resp.encode(("KEYS", "*")) * 50)
            time.sleep(0.5)  # The length of the fault. Listings that take locks wait for its end.
            sick.hold.unlink()
            self.assertEqual({len(reader.read_reply()) for _ in range(50)}, {1})
            self.assertEqual({mover.read_reply() for _ in range(100)}, {"OK"})

    def test_pops_in_flight_are_answered_while_the_disk_of_their_node_still_hangs(self):
        cluster = self.start()
        write(cluster["n1"], "RPUSH", "jobs", "a", "b", "c")
        sick = primary_of(cluster, cluster["n1"])
        workers = [self.enterContext(sick.client(SOON)) for _ in range(3)]
        sick.hold.touch()
        script = "redis.call('INCR', 'taken'); return redis.call('LPOP', 'jobs')"
        for worker, pop in zip(workers, [("EVAL", script, 0), ("LPOP", "jobs"), ("BLMOVE", "jobs", "active", "LEFT", "LEFT", 0)]):
            worker.socket.sendall(resp.encode(pop))
        received = [reply for worker in workers if "nothing was done" not in str(reply := worker.read_reply())]
        self.assertEqual(sorted(received + without(cluster, sick)[0].ask("LRANGE", "jobs", 0, -1)), [b"a", b"b", b"c"])
        wait_until(lambda: all(worker.at_end() for worker in workers), SOON, "the connections are closed")

    def test_clients_are_sent_away_although_writes_block_the_lanes(self):
        cluster = self.start(peers={}, HOLD_WRITES="1")
        sick = agreed_master(cluster)
        clients = [self.blocked_worker(sick), *(self.enterContext(sick.client(SOON)) for _ in range(4))]
        sick.hold.touch()
        for number, client in enumerate(clients[1:]):
            client.socket.sendall(resp.encode(("SET", number, 1)))
        for client in clients:
            with self.assertRaises(ConnectionError):
                while True:
                    self.assertIsInstance(client.read_reply(), resp.Error)
        master = agreed_master(without(cluster, sick))
        write(master, "LPUSH", "jobs", "job")
        sick.hold.unlink()
        wait_until(lambda: probes(sick, "/ready") == [200], SOON, "the node serves again")
        self.assertEqual(master.ask("LRANGE", "jobs", 0, -1), [b"job"])

    def test_clients_of_healthy_nodes_miss_nothing_when_the_primary_hangs(self):
        cluster = self.start()
        primary = primary_of(cluster, cluster["n1"])
        home, other = without(cluster, primary)
        worker, cache = self.blocked_worker(home), Cache(self.enterContext(home.client(SOON)))
        self.assertEqual(cache.get(b"k"), b"old")
        primary.hold.touch()
        other.ask("SET", "k", "new")
        wait_until(lambda: home.ask("GET", "k") == b"new", SOON, "the next primary completes the write")
        wait_until(lambda: cache.has_dropped(b"k"), SOON, "the cache is invalidated")
        write(other, "LPUSH", "jobs", "job")
        self.assertEqual(worker.read_reply(), [b"jobs", b"job"])

    def test_a_successor_invalidates_caches_although_the_old_primary_is_not_unfit(self):
        cluster = self.start()
        primary = primary_of(cluster, cluster["n1"])
        home, other = without(cluster, primary)
        cache = Cache(self.enterContext(home.client(SOON)))
        self.assertEqual(cache.get(b"k"), b"old")
        cache.news()
        primary.hold.touch()
        other.ask("SET", "other", 1)
        wait_until(lambda: home.ask("GET", "other") == b"1", SOON, "the next primary completes the write")
        primary.hold.unlink()
        wait_until(lambda: None in cache.news(), SOON, "everything is invalidated")

    def test_an_idle_node_with_only_eventual_buckets_notices_and_is_restarted_in_the_end(self):
        node = self.start(buckets=[{"name": "plain", "durability": "interval"}])["n2"]
        node.hold.touch()
        wait_until(lambda: str(node.ask("PING")).startswith("DRAINED"), SOON, "clients are sent away")
        self.assertEqual(probes(node, "/ready", "/live"), [503, 200])
        wait_until(lambda: probes(node, "/live") == [503], 2 * SOON, "/live fails", every=0.5)
        other = node.cluster["n1"]
        self.assertIn("age_ms", next(x for x in other.status()["verdict"]["findings"] if "n2 is unfit" in x["text"]))
        node.hold.unlink()
        wait_until(lambda: probes(node, "/ready", "/live") == [200, 200], SOON, "the node is fit again")
        wait_until(lambda: "n2 is unfit" in other.ctl("events").stdout, SOON, "the events tell of it afterwards")

    def check_that_a_worker_stays(self, size):
        cluster = self.start(size)
        node = agreed_master(cluster)
        worker = self.blocked_worker(node)
        for each in cluster:
            each.hold.touch()
        wait_until(lambda: all(HANGS in each.ask("KV.READY") for each in cluster), SOON, "all nodes are unfit")
        self.assertEqual(counter(node, "strong_partitions_without_quorum"), 1)
        self.assertIn(HANGS, node.status()["strong"][0]["waits_for"])
        wait_until(lambda: probes(node, "/live") == [503], 2 * SOON, "the disks have hung for long", every=0.5)
        self.assertIs(agreed_master(cluster), node)
        for each in cluster:
            each.hold.unlink()
        cluster.wait_ready()
        write(node, "LPUSH", "jobs", "job")
        self.assertEqual(worker.read_reply(), [b"jobs", b"job"])

    def test_a_single_node_keeps_its_worker(self):
        self.check_that_a_worker_stays(1)

    def test_nodes_whose_disks_all_hang_keep_their_workers(self):
        self.check_that_a_worker_stays(3)


@unittest.skipIf(SANITIZED, "the leak checker needs ptrace itself")
class StuckLane(ClusterCase):
    def test_others_take_over_from_a_node_that_sends_heartbeats_while_one_lane_stands_still(self):
        cluster = self.cluster(buckets=[{"name": "shop", "mode": "strong"}], partitions=8, storage={"shards": 2}, peers=PATIENT)
        sick = agreed_master(cluster)
        write(sick, "SET", "k0", 0)
        tasks = pathlib.Path(f"/proc/{sick.process.pid}/task").iterdir()
        lane = next(int(task.name) for task in tasks if (task / "comm").read_text().strip() == "crema-lane")
        ptrace = ctypes.CDLL(None).ptrace
        if ptrace(PTRACE_SEIZE, lane, None, None) != 0:
            self.skipTest("a thread cannot be stopped here")
        try:
            self.assertEqual(ptrace(PTRACE_INTERRUPT, lane, None, None), 0)
            master = agreed_master(without(cluster, sick))
            self.assertIn("has not answered", master.ctl("status").stdout)
            for i in range(40):
                write(master, "SET", f"k{i}", i)
        finally:
            ptrace(PTRACE_DETACH, lane, None, None)
        wait_until(lambda: sick.ask("GET", "k0") == b"0", SOON, "the node serves again")


class LostDisks(ClusterCase):
    def test_two_empty_disks_of_three_show_in_the_health_with_a_cure_that_works(self):
        cluster = self.cluster(buckets=[APP, {"name": "plain", "db": 1}])
        write(cluster["n1"], "SET", "k", "v")
        primary = primary_of(cluster, cluster["n1"])
        other, left = without(cluster, primary)
        for node in (primary, other):
            node.kill()
            shutil.rmtree(node.entry["data_dir"])
        for node in (primary, other):
            node.start()
        for node in cluster:
            wait_until(lambda: b"force-epoch new-disks" in ask(node, "GET", "/health").body, SOON, f"{node.name} names the cure")
        self.assertEqual(probes(left, "/health", "/ready?bucket=app", "/ready?bucket=plain", "/ready", "/live"), [503, 503, 200, 200, 200])
        self.assert_error(left.ask("KV.READY", "app"), "NOQUORUM", "force-epoch new-disks")
        self.assertEqual(counter(left, "strong_partitions_without_quorum"), 1)
        command = left.status()["strong"][0]["waits_for"].split("`")[1].split()
        wait_until(lambda: left.ctl(*command[2:], "--yes").returncode == 0, SOON, "the epoch is forced")
        wait_until(lambda: left.ask("GET", "k") == b"v" and probes(left, "/health") == [200], SOON, "the bucket is served again")
