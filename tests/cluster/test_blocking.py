"""Blocking commands on real nodes. tests/protocol/modes/strong/blocking_test.cpp and the simulator cover the protocol."""

import resource
import select

import resp
from harness import SANITIZED, SLOWNESS, wait_until
from test_collections import CollectionCase, wait_in_sync
from test_strong_recovery import RECOVERS, answers


def blocked(node):
    return int(node.ask("INFO", "clients").split(b"blocked_clients:")[1].split()[0])


class Blocking(CollectionCase):
    def block(self, node, *command, db=0):
        """-> a client that waits in the command."""
        before = blocked(node)
        client = self.enterContext(node.client(RECOVERS, db))
        client.id = client.call("CLIENT", "ID")
        client.socket.sendall(resp.encode(command))
        wait_until(lambda: blocked(node) == before + 1, RECOVERS, f"{command} blocks")
        return client

    def test_clients_of_all_nodes_are_served_in_the_order_of_their_arrival(self):
        cluster = self.app()
        nodes = [self.random.choice(list(cluster)) for _ in range(9)]
        clients = [self.block(node, "BLPOP", "other", "jobs", 0) for node in nodes]
        self.assertEqual(cluster["n1"].ask("RPUSH", "jobs", *range(10)), 10)
        self.assertEqual([client.read_reply() for client in clients], [[b"jobs", b"%d" % i] for i in range(9)])
        self.assertEqual(cluster["n2"].ask("LRANGE", "jobs", 0, -1), [b"9"])

    def test_scripts_transactions_and_other_waiters_wake_them(self):
        cluster = self.app()
        n1, n2, n3 = cluster
        self.assertEqual(n1.ask("XGROUP", "CREATE", "events", "group", "$", "MKSTREAM"), "OK")
        clients = [self.block(n1, "BZPOPMIN", "delayed", 405), self.block(n2, "BLMOVE", "waiting", "active", "RIGHT", "LEFT", 0),
                   self.block(n3, "BRPOP", "active", 0), self.block(n2, "XREAD", "BLOCK", 0, "STREAMS", "events", "$"),
                   self.block(n3, "XREADGROUP", "GROUP", "group", "worker", "BLOCK", 0, "STREAMS", "events", ">")]
        self.assertEqual(n3.ask("EVAL", "return redis.call('zadd', KEYS[1], 2^53, 'job')", 1, "delayed"), 1)
        with n1.client() as client:
            writes = [("MULTI",), ("LPUSH", "waiting", "job"), ("XADD", "events", "1-1", "f", "v"), ("EXEC",)]
            self.assertEqual(client.pipeline(writes)[-1], [1, b"1-1"])
        entry = [[b"events", [[b"1-1", [b"f", b"v"]]]]]
        self.assertEqual([client.read_reply() for client in clients],
                         [[b"delayed", b"job", b"9007199254740992"], b"job", [b"active", b"job"], entry, entry])

    def test_a_waiter_outlasts_the_write_timeout_and_a_failover(self):
        cluster = self.app(timeouts={"write_ms": 500})
        answers(cluster["n1"], b"1-1", "XADD", "events", "1-1", "f", "old")
        primary, first, second = wait_in_sync(cluster)
        popper, reader = self.block(first, "BLPOP", "jobs", 0), self.block(second, "XREAD", "BLOCK", 0, "STREAMS", "events", "$")
        self.assertEqual([second.ask("BLPOP", "none", seconds) for seconds in (0.089, 1.2)], [None, None])
        primary.kill()
        answers(second, "OK", "SET", "k", "w")
        self.assertEqual([second.ask("RPUSH", "jobs", "a"), first.ask("XADD", "events", "2-1", "f", "new")], [1, b"2-1"])
        self.assertEqual(popper.read_reply(), [b"jobs", b"a"])
        self.assertEqual(reader.read_reply(), [[b"events", [[b"2-1", [b"f", b"new"]]]]])

    def test_a_client_or_a_node_that_is_gone_takes_no_element(self):
        cluster = self.app()
        primary, first, second = wait_in_sync(cluster)
        leaving = self.block(first, "BLPOP", "jobs", 0)
        self.block(second, "BLPOP", "jobs", 0)
        staying = self.block(first, "BLPOP", "jobs", 0)
        leaving.close()
        wait_until(lambda: blocked(first) == 1, RECOVERS, "the node has noticed")
        second.kill()
        self.assertEqual(primary.ask("RPUSH", "jobs", "a", "b", timeout=RECOVERS), 2)
        self.assertEqual(staying.read_reply(), [b"jobs", b"a"])
        self.assertEqual(primary.ask("LRANGE", "jobs", 0, -1), [b"b"])

    def test_client_unblock_ends_the_wait(self):
        node = self.app()["n2"]
        timed_out, failed = self.block(node, "BRPOP", "jobs", 0), self.block(node, "BZMPOP", 0, 1, "delayed", "MIN")
        self.assertEqual([node.ask("CLIENT", "UNBLOCK", timed_out.id), node.ask("CLIENT", "UNBLOCK", failed.id, "ERROR")], [1, 1])
        self.assertIsNone(timed_out.read_reply())
        self.assert_error(failed.read_reply(), "UNBLOCKED")
        self.assertEqual([node.ask("CLIENT", "UNBLOCK", failed.id), failed.call("RPUSH", "jobs", "a"), node.ask("LLEN", "jobs")], [0, 1, 1])

    def test_a_client_waits_for_keys_of_several_partitions(self):
        node = self.app()["n1"]
        wait_until(lambda: node.ask("SET", "k", "v", db=3) == "OK", RECOVERS, "the bucket serves")
        clients = [self.block(other, "BLPOP", "a", "b", "c", 0, db=3) for other in node.cluster]
        for client, key in zip(clients, (b"c", b"a", b"b")):
            self.assertEqual(node.ask("LPUSH", key, "job", db=3), 1)
            self.assertEqual(client.read_reply(), [key, b"job"])
        client = self.block(node, "BLMOVE", "a", "b", "LEFT", "LEFT", 0, db=3)
        self.assertEqual((node.ask("LPUSH", "a", "moved", db=3), client.read_reply()), (1, b"moved"))
        self.assertEqual(node.ask("BLPOP", "a", "b", 0, db=3), [b"b", b"moved"])
        self.assertIsNone(node.ask("BLPOP", "a", "b", 0.01, db=3))
        client = self.block(node, "BLPOP", "{q}a", "{q}b", 0, db=3)
        self.assertEqual(node.ask("LPUSH", "{q}b", "job", db=3), 1)
        self.assertEqual(client.read_reply(), [b"{q}b", b"job"])

    def test_thousands_of_waiters_each_get_one_element(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        cluster = self.app()
        nodes, count = list(cluster), 1000 if SANITIZED else 3000  # All pops must end within the deadline of one request.
        clients = [self.enterContext(nodes[i % 3].client(RECOVERS)) for i in range(count)]
        waiting = select.poll()
        for client in clients:
            client.socket.sendall(resp.encode(("BLPOP", "jobs", 0)))
            waiting.register(client.socket, select.POLLIN)
        wait_until(lambda: sum(map(blocked, nodes)) == count, 60 * SLOWNESS, "all clients wait")
        self.assertEqual(waiting.poll(0), [])
        self.assertEqual(nodes[0].ask("RPUSH", "jobs", *range(count)), count)
        self.assertEqual(sorted(int(client.read_reply()[1]) for client in clients), list(range(count)))
