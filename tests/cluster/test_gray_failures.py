"""Nodes that are up and yet of little use: one broken link, one slow disk."""

import json
import unittest

from harness import SANITIZED, SLOWNESS, ClusterCase, preloaded, wait_until
from network import Network
from test_sloppy import explained

APP = {"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}
SETTLES = 40 * SLOWNESS


def primary_of(cluster, node):
    rows = explained(node.ask("KV.EXPLAIN", "GET", "k")[1])[1]
    return next(cluster[row["node"].decode()] for row in rows if row["role"] == b"primary")


def lagging(node):
    return node.status()["strong"][0]["not_in_sync"]


class BrokenLink(ClusterCase):
    def check_relaying(self, lanes):
        network = Network(self, 3)
        buckets = [APP, {"name": "shop", "db": 1, "mode": "strong"}, {"name": "all", "db": 2, "r": 3, "w": 3, "sloppy": False}]
        cluster = self.cluster(network=network, buckets=buckets, partitions=8, storage={"shards": lanes})
        self.assertEqual(cluster["n1"].ask("SET", "k", 0), "OK")
        nodes = list(cluster)
        far = primary_of(cluster, nodes[0])
        near, third = [node for node in nodes if node is not far]
        network.drop(nodes.index(near), [nodes.index(far)])
        wait_until(lambda: f"requests go through {third.name}" in near.ctl("status").stdout, SETTLES, "there is a route")
        wait_until(lambda: any(x.name in lagging(near) for x in (near, far)), SETTLES, "one end of the link is left out")
        self.assertIn("no direct link", near.ctl("status").stdout)
        self.assertIn(f"the link to {far.name} is broken", near.ctl("events").stdout)
        self.assertIn("to be repaired", near.status()["strong"][0]["waits_for"])
        self.assertEqual([near.ask("INCR", "k") for _ in range(3)], [1, 2, 3])
        keys = {f"k{i}".encode() for i in range(40)}
        for db in (1, 2):
            with near.client(db=db) as client:
                self.assertEqual(client.pipeline([("SET", key, key) for key in keys]), ["OK"] * len(keys))
                self.assertEqual(client.pipeline([("GET", key) for key in keys]), list(keys))
                self.assertEqual(set(client.call("KEYS", "*")), keys)
                wait_until(lambda client=client: client.call("DBSIZE") == len(keys), SETTLES, "all keys are counted")
        with near.client(db=1) as client:
            for first in keys:  # Each primary is the home of some of these transactions.
                self.assertEqual(client.call("EXISTS", first, *keys), 1 + len(keys))
            self.assertEqual(client.call("DEL", *keys), len(keys))
        with far.client() as listener:
            listener.call("SUBSCRIBE", "news")
            wait_until(lambda: near.ask("PUBSUB", "NUMSUB", "news") == [b"news", 1], SETTLES, "the subscriber is counted")
            for text in (b"one", b"two"):
                near.ask("PUBLISH", "news", text)
                self.assertEqual(listener.read_reply(), [b"message", b"news", text])
        network.heal()
        wait_until(lambda: near.sees(far.name, "up") and not lagging(near), SETTLES, "the node is in sync again")
        self.assertNotIn("requests go through", near.ctl("status").stdout)
        self.assertEqual(near.ask("INCR", "k"), 4)

    def test_clients_are_served_through_the_third_node(self):
        self.check_relaying(lanes=1)

    def test_the_same_with_two_lanes(self):
        self.check_relaying(lanes=2)

    def test_a_node_that_starts_behind_a_broken_link_knows_the_release_of_the_far_end(self):
        network = Network(self, 3)
        cluster = self.cluster(network=network, buckets=[{"name": "boards", "db": 0, "conflict": "crdt"}], partitions=8)
        near, _, far = cluster
        self.assertEqual(near.ask("SET", "{s}:1", "one"), "OK")
        near.terminate()
        network.drop(0, [2])
        near.start().wait_ready()
        wait_until(lambda: "requests go through" in near.ctl("status").stdout, SETTLES, "there is a route")
        self.assertEqual(near.ask("KV.RANGE", "{s}:"), [b"0", [b"{s}:1", b"one"]])
        self.assertNotIn("older release", str(near.ask("KV.REPLICAS", "{s}:1")))
        far.terminate()
        far.file = cluster.directory / "older.json"
        far.file.write_text(json.dumps({**cluster.config, "peers": {"message_version": 31}}))
        far.start().wait_ready()
        wait_until(lambda: "n3 runs an older release" in str(near.ask("KV.RANGE", "{s}:")), SETTLES, "the older release is noticed")

    def test_a_plan_knows_that_the_far_end_runs(self):
        network = Network(self, 4)
        near = self.cluster(4, network=network, partitions=8)["n1"]
        network.drop(0, [3])
        wait_until(lambda: "requests go through" in near.ctl("status").stdout, SETTLES, "there is a route")
        self.assertIn("n4 is running, but is given up", near.ctl("plan", "remove", "n4").stdout)
        self.assertIn("the link between n1 and n4 is broken", near.ctl("plan", "leave", "n4").stdout)


@unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
class SlowOwner(ClusterCase):
    def start(self, *more_buckets, **options):
        cluster = self.cluster(start=False, buckets=[APP, *more_buckets], **options)
        library = preloaded(cluster.directory, "hold_sync")
        for node in cluster:
            node.environment = {"LD_PRELOAD": library, "SLOW_FILE": str(cluster.directory / f"slow-{node.name}"),
                                "HOLD_FILE": str(cluster.directory / f"hold-{node.name}")}
        self.assertEqual(cluster.start()["n1"].ask("SET", "k", 0), "OK")
        self.count = 0
        return cluster

    def write_until(self, node, condition, what):
        def written_and_true():
            self.count += 1
            self.assertEqual(node.ask("INCR", "k"), self.count)
            return condition()
        wait_until(written_and_true, SETTLES, what, every=0.02)

    def test_a_slow_primary_is_left_out_until_it_is_needed(self):
        cluster = self.start()
        slow = primary_of(cluster, cluster["n1"])
        node, other = [x for x in cluster if x is not slow]
        (cluster.directory / f"slow-{slow.name}").touch()
        self.write_until(node, lambda: slow.name in lagging(node), "the slow node is left out")
        self.assertIsNot(primary_of(cluster, node), slow)
        self.assertIn(f"the disk of {slow.name}", node.status()["strong"][0]["waits_for"])
        other.kill()
        wait_until(lambda: other.name in lagging(node), SETTLES, "the dead node is left out")
        wait_until(lambda: node.ask("SET", "other", 1) == "OK", SETTLES, "writes go on with the slow node")
        self.assertEqual(int(node.ask("GET", "k")), self.count)

    def test_a_node_whose_disk_hangs_still_hears_of_the_other_disks(self):
        cluster = self.start()
        node = primary_of(cluster, cluster["n1"])
        hanging, slow = [x for x in cluster if x is not node]
        (cluster.directory / f"hold-{hanging.name}").touch()
        self.write_until(node, lambda: hanging.name in lagging(node), "the hanging node is left out")
        (cluster.directory / f"slow-{slow.name}").touch()
        self.write_until(node, lambda: f"the disk of {slow.name} is slow" in hanging.ctl("status").stdout, "it hears of the slow disk")

    def test_a_slow_backup_is_left_out_once_and_returns_when_it_is_quick(self):
        cluster = self.start()
        node = primary_of(cluster, cluster["n1"])
        slow = next(x for x in cluster if x is not node)
        switch = cluster.directory / f"slow-{slow.name}"
        switch.touch()
        self.write_until(node, lambda: slow.name in lagging(node), "the slow node is left out")
        epoch, written = node.status()["epoch"], self.count
        self.write_until(node, lambda: self.count > written + 200, "writes go on")
        self.assertEqual(node.status()["epoch"], epoch, "the roles do not flap")
        switch.unlink()
        self.write_until(node, lambda: f"the disk of {slow.name} was slow" in node.ctl("status").stdout, "the status tells of the recovery")
        self.write_until(node, lambda: not lagging(node), "the node is in sync again")

    def test_slow_disks_that_stay_in_sync_are_named(self):
        cluster = self.start()
        for name in ("n1", "n3"):
            (cluster.directory / f"slow-{name}").touch()

        def named():
            return [x["text"].split(":")[0] for x in cluster["n2"].status()["verdict"]["findings"] if "age_ms" in x]
        self.write_until(cluster["n2"], lambda: {"the disk of n1 is slow", "the disk of n3 is slow"} <= set(named()), "both are named")
        for name in ("n1", "n3"):
            (cluster.directory / f"slow-{name}").unlink()
        self.write_until(cluster["n2"], lambda: not named(), "the findings end")

    def test_a_member_that_shares_no_partition_names_a_slow_disk_until_it_recovers(self):
        cluster = self.start(size=4)
        primary = primary_of(cluster, cluster["n1"])
        owners = {row["node"].decode() for row in explained(primary.ask("KV.EXPLAIN", "GET", "k")[1])[1]}
        owners |= {row["node"].decode() for row in explained(primary.ask("KV.EXPLAIN", "SET", "k", 0)[1])[1]}
        (outsider,) = [x for x in cluster if x.name not in owners]
        slow = next(x for x in cluster if x not in (primary, outsider))

        def is_named():
            return any(f"the disk of {slow.name} is slow" in x["text"] for x in outsider.status()["verdict"]["findings"])
        (cluster.directory / f"slow-{slow.name}").touch()
        self.write_until(primary, is_named, "the slow disk is named")
        (cluster.directory / f"slow-{slow.name}").unlink()
        self.write_until(primary, lambda: not is_named(), "the finding ends")

    def test_a_slow_disk_skips_the_rings_that_are_outdated(self):
        cluster = self.start()
        node = primary_of(cluster, cluster["n1"])
        slow = next(x for x in cluster if x is not node)
        (cluster.directory / f"slow-{slow.name}").touch()
        self.write_until(node, lambda: slow.name in lagging(node), "the slow node is left out")
        first = node.status()["epoch"] + 1
        hold = cluster.directory / f"hold-{slow.name}"
        hold.touch()
        for i in range(10):
            wait_until(lambda i=i: node.ctl("plan", "create-bucket", f"b{i}").returncode == node.ctl("commit").returncode == 0, SETTLES,
                       "a bucket is created")
        hold.unlink()
        last = node.status()["epoch"]
        wait_until(lambda: slow.status()["epoch"] >= last, SETTLES, "the slow node has the last ring")
        stored = [epoch for epoch in range(first, last) if f"{slow.name}: epoch {epoch}:" in slow.log_text()]
        self.assertLess(len(stored), 5, stored)

    def test_a_change_of_members_does_not_take_a_slow_disk_back(self):
        cluster = self.start({"name": "shop", "db": 1, "mode": "strong"})
        node = primary_of(cluster, cluster["n1"])
        slow = next(x for x in cluster if x is not node)
        (cluster.directory / f"slow-{slow.name}").touch()

        def left_out_everywhere():
            return all(f"{slow.name}: " in x["not_in_sync"] for x in node.status()["strong"])
        self.write_until(node, left_out_everywhere, "the slow node is left out")
        cluster.newcomer("n4", node).start()
        self.write_until(node, lambda: node.ctl("plan", "join", "n4").returncode == node.ctl("commit").returncode == 0, "n4 is let in")

        def has_ended():
            status = node.status()
            self.assertIn(f"{slow.name}: ", status["strong"][1]["not_in_sync"])
            return json.loads(node.ask("KV.TOPOLOGY", "SHOW"))["job"] is None
        self.write_until(node, has_ended, "the change ends")
        self.assertEqual(int(cluster["n4"].ask("GET", "k")), self.count)
