"""The connections that lanes have with the same lanes of other nodes (docs/internals/architecture.md)."""

import itertools
import json
import random
import re
import socket
import struct

import resp
from harness import SLOWNESS, wait_until
from network import Network, require
from test_lanes import start_with
from test_strong import Clients
from test_tls import TlsCase
from workload import Load

BUCKETS = [{"name": "default", "db": 0, "r": 3, "w": 3}, {"name": "locks", "db": 1, "mode": "strong"}]
DIRECT = {"transport": "direct"}
CHANGE = 30 * SLOWNESS


def wait_for_links(cluster, *counts):
    wait_until(lambda: tuple(node.status()["lane_links"] for node in cluster.running()) == counts, CHANGE, f"links of lanes: {counts}")


def port_of_idle_link(host):
    """Of a connection with the second host. Without clients those of lanes carry least."""
    sent = re.findall(r":(\d+) +\S+\s+[^\n]*bytes_sent:(\d+)", host.run("ss", "-Htin", "state", "established", "dst", Network.address(1)))
    return min(sent, key=lambda x: int(x[1]))[0]


class LaneLinks(TlsCase):
    def write_and_read(self, cluster, size=10):
        value = random.Random(self.seed).randbytes(size)
        for db in (0, 1):
            for key in range(8):
                self.assertEqual(cluster["n1"].ask("SET", key, value, db=db), "OK")
                self.assertTrue(cluster["n3"].ask("GET", key, db=db) == value)

    def test_they_are_for_lanes_that_both_nodes_have_and_go_with_the_node(self):
        cluster = self.cluster(peers=DIRECT, buckets=BUCKETS, start=False)
        for node, lanes in zip(cluster, (4, 2, 3)):
            start_with(node, lanes)
        cluster.wait_ready()
        wait_for_links(cluster, 5, 4, 5)
        self.write_and_read(cluster)
        cluster["n2"].kill()
        wait_for_links(cluster, 3, 3)
        old = {**DIRECT, "message_version": 19}
        cluster["n2"].file.write_text(json.dumps({**cluster.config, "storage": {"shards": 2}, "peers": old}))
        cluster["n2"].start()
        self.assertEqual(cluster["n3"].terminate(CHANGE)[0], 0)
        start_with(cluster["n3"], 4)
        cluster.wait_ready()
        wait_for_links(cluster, 4, 0, 4)
        for db, key in itertools.product((0, 1), range(8)):  # Two nodes have restarted, so some partitions may still be failing over.
            wait_until(lambda: cluster["n1"].ask("SET", key, "", db=db) == "OK", CHANGE, f"db {db} takes key {key}")
        self.write_and_read(cluster)

    def test_nodes_with_different_transports_work_together(self):
        cluster = self.cluster(buckets=BUCKETS, storage={"shards": 2}, start=False)
        for node in (cluster["n1"], cluster["n2"]):
            node.file = cluster.directory / f"{node.name}.json"
            node.file.write_text(json.dumps({**cluster.config, "peers": DIRECT}))
        cluster.start()
        self.assertEqual([node.status()["transport"] for node in cluster], ["direct", "direct", "caf"])
        wait_for_links(cluster, 2, 2, 0)
        self.write_and_read(cluster)
        self.assertNotIn("shares the node's link", "".join(node.log_text() for node in cluster))

    def test_they_carry_large_values_by_tls(self):
        cluster = self.prepared(peers=DIRECT, buckets=BUCKETS, storage={"shards": 2}, timeouts={"read_ms": 9000, "write_ms": 9000})
        for node in cluster:
            self.use(cluster, node, peers="require")
        cluster.start()
        wait_for_links(cluster, 4, 4, 4)
        self.write_and_read(cluster, 3_000_000)
        self.assertNotIn("shares the node's link", "".join(node.log_text() for node in cluster))

    def test_a_ticket_that_no_lane_gave_is_refused(self):
        node = self.cluster(1, peers=DIRECT, storage={"shards": 2})["n1"]
        with socket.create_connection((node.host, node.entry["peer_port"]), CHANGE) as stranger:
            stranger.sendall(struct.pack(">c7xQ16x", b"L", 7))
            while stranger.recv(4096):
                pass
        wait_until(lambda: "a ticket that no lane has given" in node.log_text(), CHANGE, "the log tells why")
        self.assertEqual(node.status()["lane_links"], 0)

    def test_a_lane_whose_link_is_cut_shares_that_of_its_node_until_it_gets_another(self):
        require(self, "ss")
        network = Network(self, 3)
        cluster = self.cluster(peers=DIRECT, network=network, buckets=[{"name": "default", "db": 0}, BUCKETS[1]],
                               storage={"shards": 2})
        n1 = cluster["n1"]
        wait_for_links(cluster, 4, 4, 4)
        port = port_of_idle_link(network.namespaces[0])
        load, strong = Load(cluster, 500, self.seed), Clients(list(cluster), 1, count=3)

        def all_owners_answer():
            for key in range(20):
                self.assertNotIsInstance(n1.ask("KV.PUT", f"all-{key}", "x", "W", 3), resp.Error)
            before = strong.progress()
            wait_until(lambda: strong.progress() > before + 30, CHANGE, "strong writes go on")
        load.start()
        try:
            network.drop(0, [1], ("out",), "tcp flags == syn")
            network.drop(0, [1], ("out",), f"tcp sport {port}")
            wait_until(lambda: "shares the node's link to n2" in n1.log_text(), CHANGE, "the log tells of it")
            wait_for_links(cluster, 3, 3, 4)
            all_owners_answer()
            network.heal()
            wait_for_links(cluster, 4, 4, 4)
            all_owners_answer()
        finally:
            strong.stop()
            load.stop()
        self.assertEqual(strong.faults, [])
        for node in cluster:
            self.assertEqual(load.verify(node)[0][:10], [])
