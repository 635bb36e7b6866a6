"""How a node shares the files that it may open between clients and the database."""

import contextlib
import os
import pathlib
import resource
import socket
from unittest import mock

import harness
from harness import SLOWNESS, ClusterCase, wait_until

FILES = 256  # So many a node may open, clients included.
MIB = 1024 * 1024


def few_files(setup):
    """What `harness.child_setup` returns, and the limit; it cannot be raised again by the node."""
    def with_limit(namespace=None):
        def run():
            setup(namespace)()
            resource.setrlimit(resource.RLIMIT_NOFILE, (FILES // 2, FILES))
        return run
    return with_limit


class FewDescriptors(ClusterCase):
    def setUp(self):
        limited = mock.patch.object(harness, "child_setup", few_files(harness.child_setup))
        limited.start()
        self.addCleanup(limited.stop)

    def test_clients_beyond_them_are_refused_and_nobody_else_notices(self):
        node = self.cluster(size=1)["n1"]
        self.assertIn("clients can connect, not limits.max_clients", node.log_text())
        served, refused = [], []
        try:
            while len(refused) < 2 * FILES:
                client = node.client()
                reply = client.call("PING")
                if reply == "PONG":
                    served.append(client)
                else:
                    refused.append(reply)
                    client.close()
            self.assertGreater(len(served), 10)
            self.assertEqual(set(refused), {"ERR max number of clients reached"})
            waiting = [socket.create_connection((node.host, node.port), 5) for _ in range(50)]  # Without a word.
            self.assertIn("n1", node.ctl("status").stdout)
            for number, client in enumerate(served):
                self.assertEqual(client.call("SET", f"key-{number}", os.urandom(MIB)), "OK")
            for client in waiting:
                client.close()
        finally:
            for client in served:
                client.close()
        wait_until(lambda: node.ask("PING") == "PONG", 10 * SLOWNESS, "there is a place again")


class ManyTableFiles(ClusterCase):
    def test_they_stay_open_once_they_have_been_read(self):
        cluster = self.cluster(1, buckets=[{"name": "app", "db": 0, "n": 1, "r": 1, "w": 1}], limits={"max_clients": 100},
                               storage={"memory_mb": 256, "memtable_mb": 1})
        node = cluster["n1"]
        directory = pathlib.Path(node.entry["data_dir"]).resolve()
        value, keys = os.urandom(MIB), 0
        with node.client(30 * SLOWNESS) as client:
            while len(blob_files := set(directory.rglob("*.blob"))) < 320:
                self.assertEqual(client.call("SET", keys, value), "OK")
                keys += 1
        node.terminate()
        node.start().wait_ready()
        with node.client(30 * SLOWNESS) as client:
            for key in range(keys):
                self.assertTrue(client.call("GET", key) == value, key)
        for descriptor in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                blob_files.discard(descriptor.readlink())
        self.assertEqual(len(blob_files), 0)
