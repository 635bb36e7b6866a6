"""The habits of StackExchange.Redis and rueidis with a Sentinel."""

from harness import ClusterCase, wait_until
from ports import free_ports
from test_sentinel import PATIENT, SOON, STRONG, agreed_master, without
from test_sentinel_port import connect


class SentinelLibraries(ClusterCase):
    TIMEOUT = 180

    def test_a_new_master_closes_the_connections_that_know_it_as_a_replica(self):
        cluster = self.cluster(3, buckets=STRONG, peers=PATIENT)
        old = agreed_master(cluster)
        old.ask("SENTINEL", "REPLICAS", "mymaster")
        replicas = without(cluster, old)
        told, others = ({node: self.enterContext(node.client()) for node in replicas} for _ in range(2))
        wait_until(lambda: all(b"role:slave" in x.call("INFO", "replication") for x in told.values()), SOON, "the replicas say so")
        self.assertEqual(old.ask("SENTINEL", "FAILOVER", "mymaster"), "OK")
        wait_until(lambda: agreed_master(cluster) is not old, SOON, "the master has moved")
        self.assertTrue(told.pop(agreed_master(cluster)).at_end())
        self.assertEqual([x.call("PING") for x in [*told.values(), *others.values()]], ["PONG"] * 3)

    def test_tracking_on_the_sentinel_port_needs_no_password_and_reveals_no_keys(self):
        [port] = free_ports(1)
        application = self.enterContext(self.cluster(1, buckets=STRONG, each=[{"sentinel_port": port}])["n1"].client())
        self.assertEqual(application.pipeline([("CONFIG", "SET", "requirepass", "word"), ("AUTH", "word")]), ["OK"] * 2)
        with connect(port) as client:
            client.call("HELLO", 3)
            for line in ("TRACKING ON OPTIN", "NO-TOUCH ON", "NO-EVICT ON", "TRACKING OFF", "TRACKING ON BCAST"):
                self.assertEqual(client.call("CLIENT", *line.split()), "OK", line)
            self.assertEqual(application.call("SET", "secret", 1), "OK")
            self.assertEqual(client.call("PING"), "PONG")
