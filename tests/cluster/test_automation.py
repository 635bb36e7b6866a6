"""What scripts and supervisors rely on: plan ids, an idempotent apply, probes, and addresses behind a port mapping."""

import json
import re
import socket

import ports
from harness import SLOWNESS, ClusterCase, wait_until
from test_http import ask
from test_tls import crema

SOON = 30 * SLOWNESS
APP = {"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}


def bucket_names(node):
    return [bucket["name"] for bucket in node.status()["buckets"]]


class Plans(ClusterCase):
    def test_a_commit_carries_out_only_the_plan_that_is_meant(self):
        cluster = self.cluster(1, buckets=[{"name": "default"}, {"name": "carts"}])
        node = cluster["n1"]
        self.assertEqual(node.ctl("plan", "drop-bucket", "carts").returncode, 0)
        self.assertIn("as the file says", node.ctl("apply", cluster.file).stdout)
        self.assertEqual(node.ctl("commit").returncode, 1)
        plan = re.search(r"crema ctl commit (\d+)", node.ctl("plan", "create-bucket", "new").stdout)[1]
        refusal = node.ctl("commit")
        self.assertEqual(refusal.returncode, 1)
        self.assertIn(plan, refusal.stderr)
        self.assertEqual(node.ctl("commit", "1").returncode, 1)
        self.assertEqual(node.ctl("plan", "create-bucket", "other").returncode, 0)
        self.assertEqual(node.ctl("commit", plan).returncode, 0)
        wait_until(lambda: bucket_names(node) == ["default", "carts", "new"], SOON, "the named plan is carried out")
        self.assertEqual(node.ctl("commit", plan).returncode, 1, "a plan is void once the buckets have changed")


class Apply(ClusterCase):
    TIMEOUT = 240

    def apply(self, cluster, *options):
        wanted = cluster.directory / "wanted.json"
        wanted.write_text(json.dumps(cluster.config))
        done = cluster["n1"].ctl("apply", wanted, "--json", *options, timeout=100)
        return done.returncode, json.loads(done.stdout)["result"]

    def test_it_tells_done_unchanged_retry_and_refused_apart(self):
        cluster = self.cluster(2, buckets=[{"name": "default", "n": 2}])
        self.assertEqual(self.apply(cluster, "--yes", "--wait"), (0, "unchanged"))
        self.assertEqual(self.apply(cluster, "--yes", "--detailed-exit-code"), (3, "unchanged"))
        newcomer = cluster.newcomer("n3", cluster["n2"])
        cluster.config["nodes"].append(newcomer.entry)
        cluster.config["buckets"].append({**APP, "db": 1})
        self.assertEqual(self.apply(cluster, "--yes", "--wait", "--timeout", 1), (5, "retry"))
        newcomer.start()
        self.assertEqual(self.apply(cluster, "--yes", "--wait", "--timeout", 90), (0, "done"))
        self.assertEqual(len(cluster["n1"].members()), 3)
        self.assertEqual(self.apply(cluster, "--yes", "--wait"), (0, "unchanged"))
        cluster.config["partitions"] *= 2
        self.assertEqual(self.apply(cluster, "--yes", "--wait"), (1, "refused"))

    def test_a_node_without_a_majority_does_not_say_unchanged(self):
        cluster = self.cluster(buckets=[{"name": "default"}])
        for name in ("n2", "n3"):
            cluster[name].kill()
            cluster.wait_down(name, SOON)
        self.assertEqual(self.apply(cluster, "--yes", "--wait", "--timeout", 1), (5, "retry"))

    def test_a_join_takes_the_weight_of_its_plan(self):
        cluster = self.cluster(buckets=[{"name": "default"}])
        n1 = cluster["n1"]
        cluster.newcomer("n4", n1).start()
        wait_until(lambda: n1.ctl("plan", "join", "n4", "weight", "5").returncode == n1.ctl("commit").returncode == 0, SOON, "n4 is let in")
        self.assertEqual(n1.ctl("jobs", "--watch", timeout=100).returncode, 0)
        self.assertEqual([m["weight"] for m in n1.status()["members"]], [1, 1, 1, 5])
        self.assertIn("n3 is running", n1.ctl("plan", "remove", "n3").stdout)

    def test_an_acl_file_names_the_members_that_lack_it(self):
        cluster = self.cluster(buckets=[{"name": "default"}])
        n1 = cluster["n1"]
        cluster["n3"].kill()
        cluster.wait_down("n3", SOON)
        (cluster.directory / "users.acl").write_text("user ann on >secret ~* +@all\n")
        done = n1.ctl("acl", cluster.directory / "users.acl", "--json")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(json.loads(done.stdout)["not_known_to"], ["n3"])

    def test_a_dead_member_needs_force(self):
        cluster = self.cluster(buckets=[{"name": "default", "n": 2}])
        n1 = cluster["n1"]
        self.assertEqual(n1.ctl("sync-point").returncode, 0)
        cluster["n3"].kill()
        cluster.wait_down("n3", SOON)
        cluster.config["nodes"].pop()
        self.assertEqual(self.apply(cluster, "--yes", "--wait", "--timeout", 1), (4, "needs-force"))
        self.assertEqual((n1.ctl("plan", "leave", "n3").returncode, n1.ctl("commit").returncode), (0, 0))
        wait_until(lambda: self.apply(cluster) == (4, "needs-force"), SOON, "apply tells of the stuck change")
        wait_until(lambda: n1.ctl("plan", "remove", "n3").returncode == n1.ctl("commit").returncode == 0, SOON, "n3 is removed")
        self.assertEqual(self.apply(cluster, "--yes", "--wait", "--timeout", 90), (0, "unchanged"))


class Probes(ClusterCase):
    def test_a_node_that_waits_to_join_is_live_and_shown_by_every_member(self):
        cluster = self.cluster(2, buckets=[{"name": "default"}])
        newcomer = cluster.newcomer("n3", cluster["n1"]).start()
        wait_until(lambda: "crema ctl plan join n3" in cluster["n2"].ctl("status").stdout, SOON, "n2 shows it")
        self.assertEqual((ask(newcomer, "GET", "/live").status, ask(newcomer, "GET", "/ready").status), (200, 503))
        self.assertEqual((cluster["n2"].ctl("plan", "join", "n3").returncode, cluster["n2"].ctl("commit").returncode), (0, 0))
        newcomer.wait_ready()
        newcomer.terminate()
        checked = crema("config", "check", newcomer.file, "--node", "n3")
        self.assertEqual(checked.returncode, 0, "the check knows what the node has learned from the cluster: " + checked.stderr)

    def test_readiness_is_told_for_each_bucket(self):
        cluster = self.cluster(buckets=[APP, {"name": "feed", "mode": "causal"}, {"name": "cache"}])
        n1, n2, n3 = cluster

        def ready():
            by_http = [ask(n1, "GET", f"/ready?bucket={name}").status == 200 for name in ("app", "feed", "cache")]
            return by_http if by_http == [n1.ask("KV.READY", db) == "OK" for db in range(3)] else None
        wait_until(lambda: ready() == [True, True, True], SOON, "all buckets are served")
        n3.kill()
        cluster.wait_down("n3", SOON)
        self.assertEqual(ready(), [True, True, True], "a failover is waited for")
        n2.kill()
        wait_until(lambda: ready() == [False, True, False], SOON, "only the causal bucket is served")
        self.assert_error(n1.ask("KV.READY", "app"), "NOQUORUM")
        self.assertEqual(ask(n1, "GET", "/ready?bucket=none").status, 503)

    def test_the_service_manager_hears_of_readiness_and_life(self):
        cluster = self.cluster(1, start=False)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(str(cluster.directory / "notify"))
            manager.settimeout(SOON)
            cluster["n1"].environment = {"NOTIFY_SOCKET": manager.getsockname(), "WATCHDOG_USEC": "400000"}
            cluster["n1"].start()
            wait_until(lambda: manager.recv(100).startswith(b"READY=1"), SOON, "it is ready")
            self.assertEqual(cluster["n1"].ask("KV.READY"), "OK")
            self.assertEqual(manager.recv(100), b"WATCHDOG=1")
            cluster["n1"].process.terminate()
            wait_until(lambda: manager.recv(100) == b"STOPPING=1", SOON, "it stops")


class Addresses(ClusterCase):
    def test_a_node_listens_on_one_address_and_advertises_another(self):
        bound = ports.free_ports(1)[0]
        cluster = self.cluster(2, start=False, each=[{"host": "127.0.0.2", "listen_host": "127.0.0.1", "listen_resp_port": bound}, {}])
        n1, n2 = cluster
        advertised, (n1.host, n1.port) = (b"127.0.0.2", n1.port), ("127.0.0.1", bound)
        n1.start().wait_ready()
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.2", n1.entry["peer_port"]))
        socket.create_connection(("127.0.0.1", n1.entry["peer_port"])).close()
        self.assertIn(b"%s:%d@" % advertised, n1.ask("CLUSTER", "NODES"))
        self.assertEqual(crema("config", "check", cluster.file, "--node", n2.name).returncode, 0)

    def test_config_check_refuses_a_log_file_that_a_start_would_refuse(self):
        cluster = self.cluster(1, start=False, logging={"file": "/dev/null/log"})
        self.assertIn("logging.file", crema("config", "check", cluster.file, "--node", "n1").stderr)
        self.assertEqual(cluster["n1"].start().process.wait(SOON), 2)
