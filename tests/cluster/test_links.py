"""Links between nodes over a long way, and what else comes to the peer port."""

import contextlib
import socket
import unittest

from harness import ClusterCase, wait_until
from network import Network


class LongWay(ClusterCase):
    def link_over(self, round_trip_ms):
        """Three nodes find each other, and a write through each of them reaches a quorum."""
        network = Network(self, 3)
        cluster = self.cluster(3, start=False, network=network)
        network.slow_down(cluster["n1"].entry["peer_port"], lambda random: round_trip_ms / 2000)
        cluster.start()
        for node in cluster:
            wait_until(lambda: node.ask("SET", node.name, "1") == "OK", 10, f"a write through {node.name}")
        self.assertGreater(sum(relay.carried for relay in network.relays), 0, "the relays were in between")

    def test_nodes_link_over_a_round_trip_of_20_ms(self):
        self.link_over(20)

    def test_nodes_link_over_a_round_trip_of_200_ms(self):
        self.link_over(200)

    def test_nodes_link_over_a_round_trip_of_600_ms(self):
        self.link_over(600)


NODE_ID = bytes.fromhex("00003e9aab9bac79") + b"x" * 24  # "default", a process and a machine.


def frame(operation, payload, target=0):
    """Of BASP, the protocol of CAF."""
    return bytes([operation, 0, 0, 0]) + len(payload).to_bytes(4, "big") + bytes(16) + target.to_bytes(8, "big") + payload


class Strangers(ClusterCase):
    def send(self, node, make_bytes):
        """On a connection of its own to the peer port, until the node closes it. `make_bytes` is given the number of the
        actor that the node greets with."""
        with socket.create_connection((node.host, node.entry["peer_port"]), 10) as stranger:
            try:
                greeting = stranger.makefile("rb").read(32 + len(NODE_ID) + len("1 crema") + 8)
                stranger.sendall(make_bytes(int.from_bytes(greeting[-8:], "big")))
                with contextlib.suppress(OSError):  # The node may be the first to close it.
                    stranger.shutdown(socket.SHUT_WR)
                while stranger.recv(65536):
                    pass
            except ConnectionError:
                pass  # It was closed in the middle of it.

    def test_what_a_stranger_sends_neither_ends_a_node_nor_swells_it(self):
        cluster = self.cluster(2)
        before = cluster["n1"].peak_mb()

        def message(types, values):
            return lambda actor: frame(1, NODE_ID) + frame(2, b"\0\0\0" + bytes([len(types)]) + types + values, actor)

        for make_bytes in [message(b"@<>+@charbuf", b"\x80\x80\x80\xa0\x02"),  # A length of 600 MB.
                           message(b"@<>+@message", b"\0\0\x0c@<>+@message" * 60_000),
                           lambda _: frame(1, b"\0" * 15),
                           lambda _: b"\xff" * 64,
                           lambda _: b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"]:
            self.send(cluster["n1"], make_bytes)
            self.assertEqual(cluster["n1"].ask("SET", "k", "v"), "OK")
        self.assertTrue(cluster["n1"].sees("n2", "up"))
        self.assertLess(cluster["n1"].peak_mb() - before, 200)


if __name__ == "__main__":
    unittest.main()
