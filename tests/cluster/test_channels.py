"""Channels and the list of clients: the nodes of a cluster answer as one server."""

import json
import re
import socket
import subprocess
import threading

import resp
from harness import SLOWNESS, ClusterCase, wait_until
from network import require

SOON = 20 * SLOWNESS
PATIENT = {"suspect_after_ms": 20_000}  # The clients of a node that seems down on a loaded machine would be left out.
APP = [{"name": "app", "db": 0, "mode": "strong", "transactions": "bucket", "durability": "interval"}]


def names(listed):
    return sorted(re.findall(r" name=(\S+)", listed.decode()))


def bytes_between(cluster):
    """The bytes that the open connections between the nodes have carried."""
    ports = " or ".join(f"sport = :{node.entry['peer_port']}" for node in cluster)
    listed = subprocess.run(["ss", "-Htin", "state", "established", f"( {ports} )"], check=True, capture_output=True, text=True).stdout
    return sum(map(int, re.findall(r"bytes_(?:acked|received):(\d+)", listed)))


class Channels(ClusterCase):
    def test_messages_go_only_to_nodes_with_a_subscriber(self):
        require(self, "ss")
        n1, n2, n3 = cluster = self.cluster(3, peers=PATIENT)
        text = b"x" * 500_000
        with n1.client() as publisher, n2.client() as subscriber:
            def copies(command):
                before = bytes_between(cluster)
                publisher.call(command, "news", text)
                self.assertEqual(subscriber.read_reply()[-1], text)
                publisher.call("CLIENT", "LIST")  # Its notes follow the message on each link.
                return (bytes_between(cluster) - before) // len(text)

            for prefix, name, command in (("", "news", "PUBLISH"), ("P", "n*", "PUBLISH"), ("S", "news", "SPUBLISH")):
                subscriber.call(prefix + "SUBSCRIBE", name)
                wait_until(lambda: copies(command) == 1, SOON, "n3 is left out", every=0.2)
                subscriber.call(prefix + "UNSUBSCRIBE")

            n1.pause()
            subscriber.call("SUBSCRIBE", "late")  # Answered without n1.
            resume = threading.Timer(0.2, n1.resume)
            resume.start()
            publisher.call("PUBLISH", "late", "arrives")
            resume.join()
            self.assertEqual(subscriber.read_reply(), [b"message", b"late", b"arrives"])

    def test_messages_reach_all_nodes_in_their_order(self):
        n1, n2, n3 = self.cluster(3, peers=PATIENT)
        count = 500
        with n1.client() as here, n2.client() as there, n3.client() as publisher:
            self.assertEqual(here.call("SUBSCRIBE", "news"), [b"subscribe", b"news", 1])
            self.assertEqual(there.call("PSUBSCRIBE", "n*"), [b"psubscribe", b"n*", 1])
            self.assertEqual(publisher.pipeline([("PUBLISH", "news", i) for i in range(count)]), [2] * count)
            for i in range(count):
                self.assertEqual(here.read_reply(), [b"message", b"news", str(i).encode()])
                self.assertEqual(there.read_reply(), [b"pmessage", b"n*", b"news", str(i).encode()])
            self.assertEqual([n3.ask("PUBSUB", "CHANNELS"), n3.ask("PUBSUB", "NUMPAT")], [[b"news"], 1])
            for _ in range(20):
                here.call("UNSUBSCRIBE")
                self.assertEqual(publisher.call("PUBSUB", "NUMSUB", "news"), [b"news", 0])
                here.call("SUBSCRIBE", "news")
                self.assertEqual(publisher.call("PUBSUB", "NUMSUB", "news"), [b"news", 1])
        wait_until(lambda: n3.ask("PUBLISH", "news", "late") == 0, SOON, "closed connections are not counted")

    def test_sharded_channels_are_counted_apart_also_in_transactions_and_scripts(self):
        n1, n2, n3 = self.cluster(3, buckets=APP, peers=PATIENT)
        script = "return {redis.call('spublish', 'c', ARGV[1]), redis.call('pubsub', 'shardnumsub', 'c')}"
        with n1.client() as sharded, n2.client() as plain, n3.client() as client:
            self.assertEqual(sharded.call("SSUBSCRIBE", "c"), [b"ssubscribe", b"c", 1])
            plain.call("PSUBSCRIBE", "*")
            self.assertEqual(client.pipeline([("SPUBLISH", "c", 1), ("PUBSUB", "SHARDCHANNELS"), ("PUBSUB", "CHANNELS")]), [1, [b"c"], []])
            self.assertEqual(client.pipeline([("MULTI",), ("INCR", "k"), ("SPUBLISH", "c", 2), ("EXEC",)])[-1], [1, 1])
            self.assertEqual(client.call("EVAL", script, 0, 3), [1, [b"c", 1]])
            client.call("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-pubsub|shardnumsub", "resetchannels", "&mine")
            client.call("AUTH", "app", "x")
            for refused in (("SPUBLISH", "c", 4), ("SSUBSCRIBE", "c"), ("EVAL", script, 0, 4)):
                self.assertIn("no permissions", client.call(*refused))
            self.assertEqual(n3.ask("PUBLISH", "c", "plain"), 1)
            self.assertEqual(plain.read_reply(), [b"pmessage", b"*", b"c", b"plain"])
            self.assertEqual([sharded.read_reply() for _ in range(3)], [[b"smessage", b"c", text] for text in (b"1", b"2", b"3")])
            self.assertEqual(sharded.call("SUNSUBSCRIBE"), [b"sunsubscribe", b"c", 0])

            self.assertEqual(sharded.pipeline([("MULTI",), ("INCR", "k"), ("SUBSCRIBE", "d"), ("EXEC",)])[-1], [2, [b"subscribe", b"d", 1]])
            self.assertEqual([n2.ask("PUBLISH", "d", "x"), sharded.read_reply()], [2, [b"message", b"d", b"x"]])
            self.assertEqual(client.pipeline([("MULTI",), ("SUBSCRIBE", "mine")]), ["OK", "QUEUED"])
            self.assertEqual(n3.ask("ACL", "SETUSER", "app", "resetchannels"), "OK")
            self.assert_error(client.call("EXEC")[0], "NOPERM")

    def test_clients_are_listed_unblocked_and_killed_from_any_node(self):
        n1, n2, n3 = self.cluster(3, buckets=APP, peers=PATIENT)
        n2.ask("ACL", "SETUSER", "app", "on", "nopass", "+@all")
        operator, worker, listener, app = (self.enterContext(node.client(SOON)) for node in (n1, n2, n3, n2))
        ids = [client.pipeline([("CLIENT", "SETNAME", name), ("CLIENT", "ID")])[1]
               for client, name in ((operator, "operator"), (worker, "worker"), (listener, "listener"), (app, "app"))]
        self.assertEqual(len(set(ids)), 4)
        listener.call("SUBSCRIBE", "news")
        app.call("AUTH", "app", "x")
        self.assertEqual(names(operator.call("CLIENT", "LIST")), ["app", "listener", "operator", "worker"])
        self.assertEqual(names(operator.call("CLIENT", "LIST", "ID", *ids[:2])), ["operator", "worker"])
        for write in ([], [("INCR", "k")]):
            *_, first, middle, last = operator.pipeline([("MULTI",), *write, ("CLIENT", "LIST", "TYPE", "pubsub"), ("CLIENT", "GETNAME"),
                                                         ("CLIENT", "LIST", "ID", ids[1]), ("EXEC",)])[-1]
            self.assertEqual([names(first), middle, names(last)], [["listener"], b"operator", ["worker"]])
        worker.socket.sendall(resp.encode(("BLPOP", "jobs", 0)))
        wait_until(lambda: operator.call("CLIENT", "UNBLOCK", ids[1]) == 1, SOON, "the worker is unblocked")
        self.assertIsNone(worker.read_reply())
        wait_until(lambda: operator.call("CLIENT", "KILL", "USER", "app") == 1, SOON, "n1 knows the user")
        self.assertEqual(operator.call("CLIENT", "KILL", "TYPE", "pubsub", "MAXAGE", 3600), 0)
        self.assertEqual(operator.call("CLIENT", "KILL", "TYPE", "pubsub"), 1)
        self.assertEqual(operator.call("CLIENT", "KILL", "%s:%d" % worker.socket.getsockname()), "OK")
        self.assertEqual(names(operator.call("CLIENT", "LIST")), ["operator"])
        wait_until(lambda: all(client.at_end() for client in (worker, listener, app)), SOON, "the connections are closed")

    def test_a_node_that_hangs_or_is_older_is_left_out(self):
        cluster = self.cluster(3, start=False)
        n1, n2, older = cluster
        older.file = cluster.directory / "older.json"
        older.file.write_text(json.dumps({**cluster.config, "peers": {"message_version": 22}}))
        cluster.start()
        listeners = [self.enterContext(node.client(SOON)) for node in cluster]
        for listener, node in zip(listeners, cluster):
            listener.pipeline([("CLIENT", "SETNAME", node.name), ("SUBSCRIBE", "news")])
        self.assertEqual(names(n1.ask("CLIENT", "LIST")), ["n1", "n2"])
        self.assertEqual([n1.ask("SPUBLISH", "news", "sharded"), n1.ask("PUBLISH", "news", "all")], [0, 2])
        self.assertEqual([listener.read_reply()[2] for listener in listeners], [b"all"] * 3)
        n2.pause()
        self.assertEqual(listeners[0].call("SUBSCRIBE", "more"), [b"subscribe", b"more", 2])
        self.assertEqual(names(n1.ask("CLIENT", "LIST")), ["n1"])
        wait_until(lambda: n1.ask("PUBSUB", "NUMSUB", "news") == [b"news", 1], SOON, "the subscriber at n2 is not counted")
        n2.resume()
        for node in (n1, n2):
            wait_until(lambda node=node: node.ask("PUBSUB", "NUMSUB", "news", "more") == [b"news", 2, b"more", 1], SOON, "all are counted")

    def test_a_node_that_comes_back_tells_its_listeners_again(self):
        n1, n2, n3 = self.cluster(3)
        n2.kill()
        n2.start().wait_ready()
        with n2.client() as listener:
            self.assertEqual(listener.call("SUBSCRIBE", "news"), [b"subscribe", b"news", 1])
            listener.socket.settimeout(0.2 * SLOWNESS)

            def heard():
                n1.ask("PUBLISH", "news", "again")
                try:
                    return listener.socket.recv(1 << 16).endswith(b"again\r\n")
                except TimeoutError:
                    return False
            wait_until(heard, SOON, "n2 hears what is published at n1")

    def test_a_message_meets_the_subscriptions_of_the_moment_at_which_it_was_published(self):
        (node,) = self.cluster(1, buckets=[{**APP[0], "n": 1}])
        with socket.create_connection(("127.0.0.1", node.entry["resp_port"]), SOON) as client:
            client.sendall(b"HELLO 3\r\nSUBSCRIBE old\r\nPSUBSCRIBE o*\r\nPUBLISH old early\r\nUNSUBSCRIBE old\r\nPUNSUBSCRIBE o*\r\n"
                           b"SUBSCRIBE other\r\nPUBLISH new unheard\r\nSUBSCRIBE new\r\nPUBLISH new last\r\n")
            received = b""
            while b"last" not in received:
                received += client.recv(1 << 16)
        self.assertEqual(re.findall(rb"early|unheard|last|p?unsubscribe", received),
                         [b"early", b"early", b"unsubscribe", b"punsubscribe", b"last"])

    def test_the_messages_of_a_transaction_keep_their_order(self):
        (node,) = self.cluster(1, buckets=[{**APP[0], "n": 1}])
        script = "return redis.call('publish', 'news', ARGV[1])"
        with node.client() as publisher, node.client() as subscriber:
            subscriber.call("SUBSCRIBE", "news")
            publisher.call("MULTI")
            for i in range(0, 6, 2):
                publisher.call("PUBLISH", "news", i)
                publisher.call("EVAL", script, 1, "k", i + 1)
            self.assertEqual(publisher.call("EXEC"), [1] * 6)
            publisher.call("PUBLISH", "news", 6)
            self.assertEqual([int(subscriber.read_reply()[2]) for _ in range(7)], list(range(7)))

    def test_a_change_of_subscriptions_waits_for_an_earlier_script(self):
        (node,) = self.cluster(1, buckets=[{**APP[0], "n": 1}])
        with socket.create_connection(("127.0.0.1", node.entry["resp_port"]), SOON) as client:
            client.sendall(b"HELLO 3\r\nSUBSCRIBE old\r\nEVAL redis.call(ARGV[1],ARGV[2],ARGV[3]) 1 k PUBLISH old early\r\n"
                           b"UNSUBSCRIBE old\r\nECHO last\r\n")
            received = b""
            while b"last" not in received:
                received += client.recv(1 << 16)
        self.assertEqual(re.findall(rb"early|unsubscribe", received), [b"early", b"unsubscribe"])
