"""Nodes with several lanes, as larger machines have them, and with another number of them on each node."""

import json
import pathlib

from harness import SLOWNESS, ClusterCase, wait_until
from test_causal import Author, Reader
from test_strong import Clients
from workload import Load

BUCKETS = [{"name": "default", "db": 0}, {"name": "feed", "db": Reader.db, "mode": "causal"}, {"name": "locks", "db": 2, "mode": "strong"}]


def start_with(node, lanes):
    node.file = node.cluster.directory / f"{node.name}.json"
    node.file.write_text(json.dumps({**node.cluster.config, "storage": {"shards": lanes}}))
    node.start()


def threads(node, name):
    return [x.read_text().strip() for x in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")].count(name)


class Lanes(ClusterCase):
    def test_the_file_may_choose_each_number(self):
        for shards, limits, lanes, own_threads in [(1, {}, 1, (0, 0)), (3, {}, 3, (3, 0)), (1, {"coordinators": 2}, 2, (2, 0)),
                                                   (4, {"coordinators": 1, "gateway_threads": 2}, 4, (4, 2))]:
            node = self.cluster(1, storage={"shards": shards}, limits=limits)["n1"]
            for key in range(20):
                self.assertEqual(node.ask("SET", key, key), "OK")
            self.assertEqual(node.ask("MGET", *range(20)), [b"%d" % key for key in range(20)])
            self.assertEqual(node.status()["lanes"], lanes)
            self.assertEqual((threads(node, "crema-lane"), threads(node, "crema-resp")), own_threads)
            self.assertEqual(node.terminate()[0], 0, node.log_tail())

    def test_each_mode_keeps_its_promise_while_nodes_come_back_with_other_lanes(self):
        cluster = self.cluster(buckets=BUCKETS, start=False)
        nodes = list(cluster)
        for node, lanes in zip(nodes, (1, 2, 3)):
            start_with(node, lanes)
        cluster.wait_ready()
        load, strong = Load(cluster, 500, self.seed), Clients(nodes, 2, count=3)
        author, reader = Author(nodes, 0), Reader(nodes, 1, self.seed)

        def progress():
            return load.ledger.writes, strong.progress(), author.posts, reader.requests

        def all_go_on():
            before = progress()
            wait_until(lambda: all(now > then + 30 for now, then in zip(progress(), before)), 30 * SLOWNESS, "all clients go on")
            wait_until(lambda: not any(x.status()["strong"][0]["not_in_sync"] for x in nodes), 30 * SLOWNESS, "all owners are in sync")
        load.start()
        try:
            all_go_on()
            for node, lanes in zip(nodes, (4, 3, 1)):
                node.kill()
                start_with(node, lanes)
                cluster.wait_ready()
                all_go_on()
        finally:
            for clients in (strong, author, reader, load):
                clients.stop()
        self.assertEqual(strong.faults + reader.faults, [])
        for node in nodes:
            self.assertEqual(load.verify(node)[0][:10], [])
