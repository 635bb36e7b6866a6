"""Every node answers as a Sentinel. test_clients.py runs real clients against that."""

import unittest

import resp
from harness import SLOWNESS, ClusterCase, wait_until
from network import Network

SOON = 20 * SLOWNESS
STRONG = [{"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}]
PATIENT = {"suspect_after_ms": 20000}  # A busy machine must not change the master.


def address_of(node):
    return [node.host.encode(), str(node.port).encode()]


def instances(reply):
    return [dict(zip(map(bytes.decode, fields[::2]), map(bytes.decode, fields[1::2]))) for fields in reply]


def agreed_master(nodes, name="mymaster"):
    """Waits until all these nodes serve and name the same one of them."""
    nodes = list(nodes)

    def named():
        if any(not node.ask("SENTINEL", "CKQUORUM", name).startswith(f"OK {len(nodes)} ") for node in nodes):
            return None
        told = [node.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name) for node in nodes]
        return next((node for node in nodes if told == [address_of(node)] * len(nodes)), None)
    return wait_until(named, SOON, "the nodes agree on a master")


def without(cluster, *nodes):
    return [node for node in cluster if node not in nodes]


class Sentinel(ClusterCase):
    TIMEOUT = 180

    def names(self, node):
        return [master["name"] for master in instances(node.ask("SENTINEL", "MASTERS"))]

    def test_nodes_describe_one_master_and_its_replicas(self):
        cluster = self.cluster(buckets=STRONG, peers=PATIENT)
        master = agreed_master(cluster, "shop")
        replica, other = without(cluster, master)
        self.assertIn(b"role:master", replica.ask("INFO", "replication"), "plain clients may write to every node")
        described = instances([replica.ask("SENTINEL", "MASTER", "any name")])[0]
        self.assertEqual([described[field] for field in ("name", "port", "flags", "num-slaves", "num-other-sentinels", "quorum")],
                         ["any name", str(master.port), "master", "2", "2", "2"])
        self.assertEqual(described["runid"].encode(), master.ask("SENTINEL", "MYID"))
        for subcommand, flags, nodes in (("REPLICAS", "slave", [replica, other]), ("SLAVES", "slave", [replica, other]),
                                         ("SENTINELS", "sentinel", without(cluster, other))):
            self.assertEqual([(x["port"], x["flags"]) for x in instances(other.ask("SENTINEL", subcommand, "shop"))],
                             [(str(node.port), flags) for node in nodes])
        self.assertEqual(master.ask("ROLE"), [b"master", 0, [[*address_of(node), b"0"] for node in (replica, other)]])
        self.assertEqual(replica.ask("ROLE"), [b"slave", master.host.encode(), master.port, b"connected", 0])
        wait_until(lambda: b"role:slave" in replica.ask("INFO"), SOON, "a host that has asked another node for replicas finds one")
        self.assertIn(b"role:master", master.ask("INFO"))
        with master.client() as client:
            client.socket.sendall(b"".join(map(resp.encode, [("HELLO", 3), ("SENTINEL", "MASTERS"), ("QUIT",)])))
            self.assertIn(b"%20\r\n$4\r\nname\r\n$4\r\nshop\r\n", client.reader.read())

    def test_the_master_changes_when_it_is_killed_drained_or_deposed_and_does_not_change_back(self):
        cluster = self.cluster(buckets=STRONG, peers=PATIENT)
        first = agreed_master(cluster, "shop")
        listeners = [node.client() for node in without(cluster, first)]
        for listener in listeners:
            self.addCleanup(listener.close)
            listener.call("SUBSCRIBE", "+switch-master")
        first.kill()
        second = agreed_master(cluster.running(), "shop")
        for listener in listeners:
            self.assertEqual(listener.read_reply()[2].split(), [b"shop", *address_of(first), *address_of(second)])
        replicas = instances(second.ask("SENTINEL", "REPLICAS", "shop"))
        self.assertEqual([x["port"] for x in replicas if "s_down" in x["flags"]], [str(first.port)])
        first.start().wait_ready()
        self.assertIs(agreed_master(cluster, "shop"), second)

        self.assertEqual(second.ctl("drain", second.name).returncode, 0)
        third = agreed_master(without(cluster, second), "shop")
        wait_until(lambda: second.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop") == address_of(third), SOON, "a drained node answers")
        self.assertEqual(second.ask("ROLE")[0], b"slave")
        self.assertEqual(second.ctl("undrain", second.name).returncode, 0)
        self.assertIs(agreed_master(cluster, "shop"), third)

        self.assertEqual(second.ask("SENTINEL", "FAILOVER", "shop"), "OK")
        self.assertIsNot(agreed_master(cluster, "shop"), third)

    def test_a_master_that_is_cut_off_sends_its_clients_away(self):
        network = Network(self, 3)
        cluster = self.cluster(buckets=STRONG, network=network, peers=PATIENT)
        master = agreed_master(cluster)
        with master.client(timeout=SOON) as client:
            self.assertEqual(client.call("PING"), "PONG")
            network.cut(list(cluster).index(master))
            wait_until(client.at_end, SOON, "the connection is closed")
        successor = agreed_master(without(cluster, master))
        wait_until(lambda: master.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") is None, SOON, "it names no master")
        self.assertEqual(master.ask("SENTINEL", "MASTERS"), [])
        self.assert_error(master.ask("SENTINEL", "MASTER", "mymaster"), "NOQUORUM")
        self.assertEqual(master.ask("ROLE")[0], b"slave")
        network.heal()
        self.assertIs(agreed_master(cluster), successor)

    def test_a_stored_name_is_listed_after_a_restart(self):
        node = self.cluster(1)["n1"]
        self.assertLessEqual({"mymaster", "demo"}, set(self.names(node)))
        self.assertEqual(node.ask("SENTINEL", "MONITOR", "stored", "10.0.0.1", 6379, 2), "OK")
        self.assert_error(node.ask("SENTINEL", "MONITOR", "two words"), "ERR", "name")
        self.assert_error(node.ask("SENTINEL", "FAILOVER", "asked"), "NOGOODSLAVE")
        self.assertLessEqual({"stored", "asked"}, set(self.names(node)))
        node.kill()
        node.start().wait_ready()
        self.assertIn("stored", self.names(node))
        self.assertEqual(node.ask("SENTINEL", "REMOVE", "stored"), "OK")
        self.assertNotIn("stored", self.names(node))

    def test_without_the_password_a_client_finds_the_master_and_nothing_else(self):
        node = self.cluster(1)["n1"]
        self.assertEqual(node.ask("CONFIG", "SET", "requirepass", "secret"), "OK")
        with node.client() as client:
            self.assertEqual(client.pipeline([("CLIENT", "SETINFO", "LIB-NAME", "x"), ("CLIENT", "SETNAME", "x")]), ["OK", "OK"])
            self.assertEqual(client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"), address_of(node))
            for command in ("PING", "GET k", "INFO", "ROLE", "CLIENT LIST", "SUBSCRIBE news", "SUBSCRIBE +switch-master news",
                            "PSUBSCRIBE *", "PUBLISH +switch-master x", "SENTINEL FAILOVER x", "SENTINEL MONITOR x", "SHUTDOWN"):
                self.assert_error(client.call(*command.split()), "NOAUTH")
            self.assertEqual(client.call("SUBSCRIBE", "+switch-master"), [b"subscribe", b"+switch-master", 1])
            self.assertEqual(client.call("PING"), [b"pong", b""])


if __name__ == "__main__":
    unittest.main()
