"""One host answers late: requests through the others do without it."""

import math
import threading
import unittest

from harness import SLOWNESS, ClusterCase, wait_until
from network import Network
from test_http import ask
from test_sloppy import explained


class SlowNode(ClusterCase):
    SERIAL = True

    def test_reads_ask_a_slow_node_last(self):
        network = Network(self, 3)
        cluster = self.cluster(3, start=False, network=network)
        network.make_late(2, cluster["n3"].entry["peer_port"], 0.02)
        cluster.start()
        with cluster["n1"].client() as client:
            def asked(key):
                return {row["node"] for row in explained(client.call("KV.EXPLAIN", "GET", key)[1])[2]}

            # Every 16th read asks all.
            wait_until(lambda: [asked(key) for key in range(32)].count({b"n1", b"n2"}) >= 30, 30 * SLOWNESS, "reads leave n3 alone",
                       every=0.02)


class SlowLinks(ClusterCase):
    def start(self):
        """Three nodes. self.late maps the index of a node to the round trip of its links."""
        network, self.late = Network(self, 3), {}
        buckets = [{"name": "app", "db": 0, "mode": "strong"}, {"name": "plain", "db": 1}, {"name": "talk", "db": 2, "mode": "causal"}]
        cluster = self.cluster(3, start=False, network=network, buckets=buckets, partitions=8, peers={"failover_ms": 1200},
                               each=[{"http_host": network.address(index)} for index in range(3)])
        port = cluster["n3"].entry["peer_port"]
        for here in range(3):
            for there in network.others(here):
                def delay(_random, ends=(here, there)):
                    return max(self.late.get(x, 0) for x in ends) / 2
                network.relay(here, [there], port, delay, math.inf)
        cluster.start()
        self.wait(lambda: self.serves(cluster["n1"]) and not self.lagging(cluster["n1"]), "the cluster is whole")
        return cluster

    @staticmethod
    def wait(holds, what):
        wait_until(holds, 60 * SLOWNESS, what)

    @staticmethod
    def lagging(node):
        return node.status()["strong"][0]["not_in_sync"]

    @staticmethod
    def serves(node):
        commands = [x for db in range(3) for x in [("SELECT", db), *(("SET", key, "v") for key in range(24))]]
        with node.client() as client:
            return all(reply == "OK" for reply in client.pipeline(commands))

    def test_a_slow_node_is_named_and_left_out_until_it_is_well(self):
        slow, sound, _ = self.start()
        self.late[0] = 0.66
        self.wait(lambda: self.lagging(sound) == "n1: 8" and self.serves(sound), "the others go on")
        self.wait(lambda: "! n1 is slow: a round trip takes" in sound.ctl("status").stdout, "the status names the cause")
        self.wait(lambda: "left out by n2, n3" in slow.status().get("slow", ""), "the node knows that it is the slow one")
        self.late[0] = 1.3
        self.wait(lambda: sound.sees("n1", "down") and self.serves(sound), "the node counts as down")
        self.wait(lambda: "to be quick again" in str(slow.ask("KV.READY", "app")), "the node is not ready for the strong bucket")
        self.wait(lambda: ask(slow, "GET", "/ready").status == 503, "a load balancer sends it no clients")
        self.wait(lambda: "n2 finds this node too slow, n3 finds" in str(slow.ask("SET", "k", "v", db=1)), "the error names the cause")
        with slow.client() as client:  # The test would time out if each request waited for its deadline.
            self.wait(lambda: all("too slow; nothing was done" in str(client.call("SET", key, "v")) for key in range(200)),
                      "the node refuses its clients")
        self.late.clear()
        self.wait(lambda: not self.lagging(sound) and "slow" not in sound.status() and self.serves(slow), "the node is back")

    def keep_pausing(self, node):
        ended = threading.Event()

        def run():
            while not ended.wait(0.1):
                node.pause()
                ended.wait(0.8)
                node.resume()
        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(ended.set)

    def test_a_pausing_node_is_still_named_when_the_cluster_needs_it(self):
        sound, dying, pausing = self.start()
        self.keep_pausing(pausing)
        self.wait(lambda: "left out by n1, n2" in pausing.status().get("slow", ""), "the others go on without it")
        dying.kill()

        def names_the_pauses():
            status = sound.status()
            return self.serves(sound) and "n3 is slow: its process stalls" in status.get("slow", "") and "slow_links" not in status
        self.wait(names_the_pauses, "the status names the cause")
        self.assertNotIn("disk of n3", sound.ctl("status").stdout)

    def test_the_status_names_the_failover_time_for_links_that_are_all_slow(self):
        node = self.start()["n1"]
        self.late.update({0: 0.66, 1: 0.66})
        self.wait(lambda: "set peers.failover_ms to 4000" in node.status().get("slow", ""), "the status names the value")
        self.assertEqual(node.status()["counters"]["links_too_slow"], 1)
        self.late.clear()
        self.wait(lambda: "slow" not in node.status() and self.serves(node), "the cluster serves again")


if __name__ == "__main__":
    unittest.main()
