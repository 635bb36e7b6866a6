"""/ok-to-stop and `crema ctl ok-to-stop` (docs/guide/upgrade.md)."""

import json
import os
import shutil
import socketserver
import subprocess
import threading

from harness import BINARY, SLOWNESS, ClusterCase, wait_until
from test_http import ask

SOON = int(60 * SLOWNESS)
CLUSTER, NODE = "/ok-to-stop", "/ok-to-stop/node"
MODES = ["strong", "eventual", "causal"]


def obstacle(node, path):
    answer = ask(node, "GET", path)
    return None if answer.status == 200 else answer.body.decode()


class OlderNode(socketserver.StreamRequestHandler):
    """Answers KV.STATUS with `server.status`, and every other command with OK."""

    def handle(self):
        while header := self.rfile.readline():
            words = [self.rfile.readline() for _ in range(2 * int(header[1:]))][1::2]
            reply = json.dumps(self.server.status).encode() if words[0] == b"KV.STATUS\r\n" else b"OK"
            self.wfile.write(b"$%d\r\n%b\r\n" % (len(reply), reply))


class RollingRestart(ClusterCase):
    TIMEOUT = 240

    def start(self, size, *modes):
        buckets = [{"name": mode, "db": db, "mode": mode, "n": size} for db, mode in enumerate(modes)]
        cluster = self.cluster(size, partitions=8, buckets=buckets, sync={"mb_per_s_max": 1, "interval_ms": 200},
                               peers={"failover_ms": 2500, "suspect_after_ms": 20_000})
        self.wait_ok(cluster["n1"])
        return cluster

    def wait_ok(self, node):
        done = node.ctl("ok-to-stop", "--wait", SOON, timeout=2 * SOON)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def check_return(self, mode, loses_disk=False):
        """The first yes of any node must find n3 with all that it has missed."""
        n1, n2, n3 = self.start(3, mode)
        n3.kill()
        for i in range(120):
            wait_until(lambda: n1.ask("SET", i, os.urandom(50_000)) == "OK", SOON, "the write succeeds")
        if loses_disk:
            shutil.rmtree(n3.entry["data_dir"])
        wait_until(lambda: [obstacle(x, NODE) for x in (n1, n2)] == [None, None], SOON, "the others pass their probes")
        self.assertEqual(obstacle(n1, CLUSTER), "n3 is down")
        done = n1.ctl("ok-to-stop", "--json", "--wait", 1)
        self.assertEqual((done.returncode, json.loads(done.stdout)["why"]), (1, "n3 is down"))
        n3.start()

        def says_yes():
            self.assertIsNone(obstacle(n2, NODE))
            return not obstacle(n1, CLUSTER) or not obstacle(n3, NODE)
        wait_until(says_yes, SOON, "n3 has caught up", every=0.05)
        statuses = [n1.status(), n3.status()]
        if mode == "strong":
            self.assertEqual(max(statuses, key=lambda x: x["epoch"])["strong"][0]["not_in_sync"], "")
        self.assertEqual([(x["heard_ms_ago"] is not None, x["we_lack"]) for x in statuses[1]["sync"]], [(True, 0)] * 2)
        self.assertEqual(statuses[1]["counters"]["vnodes_incomplete"], 0)
        self.assertEqual(self.wait_ok(n2), "one node may stop now\n")

    def test_the_check_waits_for_a_strong_bucket(self):
        self.check_return("strong")

    def test_the_check_waits_for_an_eventual_bucket(self):
        self.check_return("eventual")

    def test_the_check_waits_for_the_refill_of_a_causal_bucket(self):
        self.check_return("causal", loses_disk=True)

    def test_a_spreading_epoch_does_not_hide_a_down_member_of_an_older_release(self):
        for state, why in ("up", "n2 and n1 do not have the same ring yet"), ("down", "n3 is down"):
            members = [{"name": "n1", "state": "up", "epoch": 5}, {"name": "n2", "state": "up", "epoch": 4},
                       {"name": "n3", "state": state, "epoch": 5}]
            with socketserver.ThreadingTCPServer(("127.0.0.1", 0), OlderNode) as node:
                node.status = {"node": "n1", "epoch": 5, "members": members}
                threading.Thread(target=node.serve_forever, args=(0.02,), daemon=True).start()
                done = subprocess.run([BINARY, "ctl", "ok-to-stop", "--json", "--address", f"127.0.0.1:{node.server_address[1]}"],
                                      capture_output=True, text=True, timeout=SOON, check=False)
                node.shutdown()
            self.assertEqual((done.returncode, json.loads(done.stdout)["why"]), (1, why))

    def test_steady_writes_do_not_hold_the_check_back(self):
        n1, _, n3 = self.start(3, *MODES)
        n3.terminate()
        n3.start()

        def says_yes():
            for db in range(len(MODES)):
                n1.ask("SET", self.random.randrange(100), "v", db=db)
            return not obstacle(n3, CLUSTER)
        wait_until(says_yes, SOON, "n3 has caught up", every=0.02)

    def test_small_clusters_get_a_yes_with_a_warning_after_a_restart_of_all_nodes(self):
        for size in 1, 2:
            cluster = self.start(size, *MODES)
            for node in cluster:
                node.kill()
            cluster.start()
            self.assertIn("can fail while any node is stopped: strong", self.wait_ok(cluster["n1"]))
