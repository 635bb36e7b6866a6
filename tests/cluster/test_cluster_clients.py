"""What clients in the mode for Redis Cluster are told. One of them is in test_applications.py."""

import concurrent.futures
import os
import pathlib
import subprocess
import unittest

import resp
from harness import SANITIZED, SLOWNESS, ClusterCase, child_setup, preloaded, wait_until

SOON = 40 * SLOWNESS
APPLICATIONS = pathlib.Path(__file__).with_name("applications")
STRONG = [{"name": "app", "db": 0, "mode": "strong"}]
LIBRARY = "#!lua name=counter\nredis.register_function('add', function(keys) return redis.call('incr', keys[1]) end)"
BUCKETS = [{"name": "default", "db": 0, "sloppy": False}, {"name": "other", "db": 1, "mode": "strong"}]


class ClusterClients(ClusterCase):
    def slots(self, node):
        """How many each node serves, by its name."""
        served = {other.name: 0 for other in node.cluster}
        names = {other.port: other.name for other in node.cluster}
        for first, last, (_, port, *_), *_ in node.ask("CLUSTER", "SLOTS"):
            served[names[port]] += last - first + 1
        return served

    def test_every_slot_has_an_owner_that_is_up(self):
        cluster = self.cluster(4, buckets=BUCKETS, cluster_clients="owners")
        before = self.slots(cluster["n1"])
        self.assertEqual(sum(before.values()), 16384)
        self.assertTrue(all(before.values()), before)
        self.assertEqual({node.ask("CLUSTER", "MYID") for node in cluster}, self.ids(cluster["n2"]))
        for key in ("a", "b", "{c}d"):
            slot = cluster["n1"].ask("CLUSTER", "KEYSLOT", key)
            place = cluster["n1"].ask("KV.EXPLAIN", key)
            owners = [dict(zip(row[::2], row[1::2])) for row in place[place.index(b"nodes") + 1]]
            port = next(port for first, last, (_, port, *_), *_ in cluster["n1"].ask("CLUSTER", "SLOTS") if first <= slot <= last)
            served_by = next(node.name for node in cluster if node.port == port).encode()
            self.assertIn(served_by, [row[b"node"] for row in owners if row[b"role"] == b"owner"])
        cluster["n4"].kill()
        after = wait_until(lambda: (now := self.slots(cluster["n1"]))["n4"] == 0 and now, 20 * SLOWNESS, "n4 serves nothing")
        self.assertEqual(sum(after.values()), 16384)
        self.assertTrue(self.is_even(cluster), after)

    def is_even(self, cluster):
        """True if the slots of the running nodes differ by at most one partition."""
        nodes = cluster.running()
        served = self.slots(nodes[0])
        shares = [served[node.name] for node in nodes]
        return sum(shares) == 16384 and max(shares) - min(shares) <= 16384 // nodes[0].status()["partitions"]

    def test_a_running_cluster_spreads_its_slots_as_the_status_advises(self):
        cluster = self.cluster(buckets=[{"name": "default", "mode": "strong"}])
        first, second = cluster["n1"], cluster["n2"]

        def advice():
            with first.client() as client:
                for i in range(300):
                    client.call("GET", i)
            return second.status().get("uneven_load")
        self.assertRegex(wait_until(advice, 20 * SLOWNESS, "the status has advice")[0], "n1 takes 100 %.*cluster-clients owners")
        self.assertEqual(first.ask("CONFIG", "GET", "cluster-clients")[1], b"one_master")
        self.assertIn("one_master, owners", first.ask("CONFIG", "SET", "cluster-clients", "all"))
        self.assertEqual(second.ask("CONFIG", "SET", "cluster-clients", "OWNERS"), "OK")
        wait_until(lambda: self.is_even(cluster), 30 * SLOWNESS, "the slots are spread")
        self.assertEqual(second.ask("CONFIG", "SET", "cluster-clients", "one_master"), "OK")
        wait_until(lambda: 16384 in self.slots(first).values(), 20 * SLOWNESS, "one node has all slots")

    def test_by_default_one_node_that_is_up_is_the_master_of_all_slots(self):
        cluster = self.cluster(buckets=BUCKETS)
        served = self.slots(cluster["n1"])
        self.assertEqual(sorted(served.values()), [0, 0, 16384])
        self.assertEqual([self.slots(node) for node in cluster], [served] * 3)
        self.assertEqual(cluster["n1"].ask("CLUSTER", "NODES").count(b"slave"), 2)
        self.assertEqual(len(self.ids(cluster["n1"])), 3)
        master = max(served, key=served.get)
        cluster[master].kill()
        wait_until(lambda: self.slots(cluster.running()[0])[master] == 0, 20 * SLOWNESS, "another node is the master")

    def ids(self, node):
        """Of the nodes of all shards."""
        shards = node.ask("CLUSTER", "SHARDS")  # Names and values alternate.
        return {one[one.index(b"id") + 1] for shard in shards for one in shard[3]}

    def test_keys_are_counted_by_slot(self):
        node = self.cluster(1, buckets=[{"name": "default"}])["n1"]
        for i in range(50):
            node.ask("SET", f"{{tag}}{i}", "x")
            node.ask("SET", f"k{i}", "x")
        slot = node.ask("CLUSTER", "KEYSLOT", "tag")
        self.assertEqual(node.ask("CLUSTER", "COUNTKEYSINSLOT", slot), 50)
        self.assertEqual(len(node.ask("CLUSTER", "GETKEYSINSLOT", slot, 7)), 7)
        self.assertIsInstance(node.ask("CLUSTER", "COUNTKEYSINSLOT", 16384), resp.Error)


def named_ports(node):
    return {port for _, _, *members in node.ask("CLUSTER", "SLOTS") for _, port, *_ in members}


def ask_as(library, node, *commands):
    with node.client() as client:
        client.call("CLIENT", "SETINFO", "LIB-NAME", library)
        return client.pipeline(commands)


class Redirections(ClusterCase):
    TIMEOUT = 180

    def test_a_drained_node_knows_the_cluster_clients_after_a_restart_of_all_nodes(self):
        cluster = self.cluster(buckets=STRONG, cluster_clients="owners")
        first, drained = cluster["n1"], cluster["n3"]
        ask_as("sharded", first, ("CLUSTER", "SLOTS"))
        wait_until(lambda: (cluster.directory / "data/n1/cluster-clients").exists(), SOON, "n1 has saved the client")
        for node in cluster:
            node.terminate()
        for node in cluster:
            node.start()
        cluster.wait_ready()
        self.assertEqual(first.ctl("drain", "n3").returncode, 0)
        wait_until(lambda: ask_as("sharded", drained, ("GET", "k"))[0].code == "MOVED", SOON, "the client is redirected")
        begun, queued, ended = ask_as("sharded", drained, ("MULTI",), ("INCR", "k"), ("EXEC",))
        self.assertEqual(begun, "OK")
        self.assertIn(queued, [f"MOVED 7629 127.0.0.1:{cluster[name].port}" for name in ("n1", "n2")])
        self.assert_error(ended, "EXECABORT")
        self.assert_error(ask_as("plain", drained, ("GET", "k"))[0], "DRAINED")
        self.assert_error(drained.ask("GET", "k"), "DRAINED")
        wait_until(lambda: all(drained.port not in named_ports(node) for node in cluster), SOON, "no node names the drained one")
        self.assertEqual(first.ctl("undrain", "n3").returncode, 0)
        wait_until(lambda: drained.port in named_ports(first), SOON, "it is named again")

    def test_each_master_accepts_a_change_of_functions_once(self):
        cluster = self.cluster(buckets=STRONG, cluster_clients="owners")
        for node in cluster:
            ask_as("sharded", node, ("CLUSTER", "SLOTS"))

        def at_all(*command, library="sharded", workers=1):
            with concurrent.futures.ThreadPoolExecutor(workers) as pool:
                return list(pool.map(lambda node: ask_as(library, node, command)[0], cluster))

        def exists(replies):
            return [isinstance(x, resp.Error) and "already exists" in x for x in replies]
        wait_until(lambda: cluster["n1"].ask("SET", "k", 1) == "OK", SOON, "the bucket serves")
        for workers in (1, 3):
            self.assertEqual(at_all("FUNCTION", "LOAD", LIBRARY, workers=workers), [b"counter"] * 3)
            self.assertEqual(exists(at_all("FUNCTION", "LOAD", LIBRARY)), [True] * 3)
            dump = cluster["n1"].ask("FUNCTION", "DUMP")
            self.assertEqual(at_all("FUNCTION", "DELETE", "counter", workers=workers), ["OK"] * 3)
            self.assertEqual(at_all("FUNCTION", "DELETE", "counter"), ["ERR Library not found"] * 3)
            for command in (("FUNCTION", "RESTORE", dump), ("FUNCTION", "FLUSH"), ("FLUSHALL",), ("SCRIPT", "FLUSH")):
                self.assertEqual(at_all(*command, workers=workers), ["OK"] * 3, command[:2])
            self.assertEqual([len(x) for x in at_all("SCRIPT", "LOAD", "return 1", workers=workers)], [40] * 3)
        self.assertEqual(exists(at_all("FUNCTION", "LOAD", LIBRARY, library="plain")), [False, True, True])
        self.assertEqual(cluster["n1"].ask("FUNCTION", "LOAD", "REPLACE", LIBRARY + " -- newer"), b"counter")
        self.assertEqual(exists(at_all("FUNCTION", "LOAD", LIBRARY)), [True] * 3)


class Libraries(ClusterCase):
    """Debian's redis-py and node-redis, which read the slots again only when they are redirected or a connection fails."""
    TIMEOUT = 240

    def start_applications(self, seed):
        self.applications = []
        environment = {**os.environ, "NODE_PATH": "/usr/share/nodejs"}
        for probe, program in ((("/usr/bin/python3", "-c", "import redis.cluster"), "cluster_counter.py"),
                               (("/usr/bin/node", "-e", "require('redis')"), "cluster_counter.js")):
            if not os.path.exists(probe[0]) or subprocess.run(probe, capture_output=True, env=environment).returncode != 0:
                self.skipTest(f"{program} needs a package that this machine lacks")
            self.applications.append(self.enterContext(subprocess.Popen(
                [probe[0], APPLICATIONS / program, str(seed.port)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                env=environment, preexec_fn=child_setup())))
            self.addCleanup(self.applications[-1].kill)
        self.wait_for_success()

    def succeeds(self):
        for application in self.applications:
            print(file=application.stdin, flush=True)
        outcomes = [application.stdout.readline() for application in self.applications]
        if outcomes != ["ok\n"] * 2:
            self.say(outcomes)
        return outcomes == ["ok\n"] * 2

    def wait_for_success(self):
        """A drained node still answers once on each old connection, so one round proves nothing."""
        wait_until(lambda: all(self.succeeds() for _ in range(3)), SOON, "the applications work")

    def master_and_other(self, cluster):
        wait_until(lambda: cluster["n1"].ask("SET", "k", 1) == "OK", SOON, "the bucket serves")
        port = cluster["n1"].ask("CLUSTER", "SLOTS")[0][2][1]
        return sorted(cluster, key=lambda node: node.port != port)[:2]

    def test_they_leave_a_drained_master(self):
        for masters in ("one_master", "owners"):
            cluster = self.cluster(buckets=STRONG, cluster_clients=masters)
            master, other = self.master_and_other(cluster)
            self.start_applications(other)
            self.assertEqual(other.ctl("drain", master.name).returncode, 0)
            self.wait_for_success()
            cluster.stop()

    @unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
    def test_they_leave_a_master_whose_disk_hangs(self):
        cluster = self.cluster(start=False, buckets=[{**STRONG[0], "transactions": "bucket"}])
        library = preloaded(cluster.directory, "hold_sync")
        for node in cluster:
            node.environment = {"LD_PRELOAD": library, "HOLD_FILE": str(cluster.directory / f"hold-{node.name}")}
        master, other = self.master_and_other(cluster.start())
        self.start_applications(other)
        (cluster.directory / f"hold-{master.name}").touch()
        wait_until(lambda: str(master.ask("PING")).startswith("DRAINED"), SOON, "the master steps aside")
        self.wait_for_success()

    def test_they_leave_a_node_that_leaves(self):
        cluster = self.cluster(4, buckets=STRONG, cluster_clients="owners")
        leaver, other = self.master_and_other(cluster)
        self.start_applications(other)
        wait_until(lambda: all(other.ctl(*words).returncode == 0 for words in (("plan", "leave", leaver.name), ("commit",))), SOON,
                   "the plan is committed", every=0.5)

        def has_left():
            self.succeeds()
            return leaver.process.poll() is not None
        wait_until(has_left, 3 * SOON, "the node has stopped")
        self.assertEqual(leaver.process.returncode, 0)
        leaver.process = None
        self.wait_for_success()
