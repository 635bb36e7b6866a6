"""Many clients that never wait for answers: what is too much is refused, and what is refused has not happened."""

import collections
import concurrent.futures
import socket
import threading

from harness import SLOWNESS, ClusterCase, wait_until

CLIENTS = 12
PAUSE_SECONDS = 0.02  # Between two sends: a pace of their own.


class Overload(ClusterCase):
    SERIAL = True  # It takes all the machine has, and nodes that get no core for seconds lose their leases.

    def test_each_command_is_done_or_refused(self):
        cluster = self.cluster(buckets=[{"name": "sums", "db": 0, "mode": "strong", "durability": "interval"}], limits={"backlog_ms": 400})
        node = cluster["n1"]
        wait_until(lambda: node.ask("DEL", "k") == 0, 20 * SLOWNESS, "the bucket serves")
        refused = threading.Event()

        def send(connection, key):
            sent = 0
            while sent < 1_000_000 and not refused.wait(PAUSE_SECONDS):
                at_once = 400 + sent // 40  # Ever more, until it is too much for this machine.
                connection.sendall(f"INCR {key}\r\n".encode() * at_once)
                sent += at_once
            connection.shutdown(socket.SHUT_WR)
            return sent

        def count(key):
            replies = collections.Counter()
            with socket.create_connection((node.host, node.port), 60 * SLOWNESS) as connection, connection.makefile("rb") as lines:
                sent = pool.submit(send, connection, key)
                for line in lines:
                    replies["done" if line.startswith(b":") else line.split()[0].decode()] += 1
                    if replies["-BUSY"]:
                        refused.set()
            self.assertEqual(replies["done"] + replies["-BUSY"], sent.result(), replies)
            self.assertEqual(int(node.ask("GET", key)), replies["done"])

        with concurrent.futures.ThreadPoolExecutor(2 * CLIENTS) as pool:
            list(pool.map(count, [f"{number:030}" for number in range(CLIENTS)]))
        self.assertTrue(refused.is_set())
