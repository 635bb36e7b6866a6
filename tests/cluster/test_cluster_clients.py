"""What clients in the mode for Redis Cluster are told. One of them is in test_applications.py."""

import resp
from harness import SLOWNESS, ClusterCase, wait_until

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
