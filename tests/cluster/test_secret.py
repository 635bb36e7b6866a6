"""The cluster secret, and the way back in after a lost password."""

import json
import socket
import socketserver
import threading

from harness import SLOWNESS, ClusterCase, wait_until
from test_tls import crema

SOON = 30 * SLOWNESS
BUCKETS = [{"name": "app", "mode": "strong", "transactions": "bucket"}]


class DeadEnd(socketserver.TCPServer):
    """Accepts and closes, like a proxy whose node is down."""

    allow_reuse_address = True


class Secret(ClusterCase):
    TIMEOUT = 240

    def secret(self, cluster, name="secret"):
        self.assertEqual(crema("config", "secret", cluster.directory / name).returncode, 0)
        return (cluster.directory / name).read_text()

    def restart_with(self, cluster, node, **peers):
        node.file = cluster.directory / f"{node.name}.json"
        node.file.write_text(json.dumps({**cluster.config, "peers": {**cluster.config.get("peers", {}), **peers}}))
        node.terminate()
        node.start()

    def test_a_running_cluster_adopts_a_secret_node_by_node(self):
        cluster = self.cluster(buckets=BUCKETS, storage={"shards": 2})
        self.secret(cluster)
        count = 0
        for use in ("allow", "require"):
            for node in cluster:
                self.restart_with(cluster, node, secret_file="secret", secret=use, transport="direct")
                cluster.wait_ready(SOON)
                count += 1
                self.assertEqual(node.ask("INCR", "k"), count)
        wait_until(lambda: cluster["n1"].status()["lane_links"] == 4, SOON, "the lanes have links of their own")
        shown = crema("config", "show", "--from", f"127.0.0.1:{cluster['n1'].port}").stdout
        self.assertIn('"secret_file": "secret"', shown)

    def test_only_nodes_with_the_secret_are_let_in(self):
        cluster = self.cluster(start=False, buckets=BUCKETS, peers={"secret_file": "secret"})
        self.assertIn("crema config secret", crema("config", "check", cluster.file, "--node", "n1").stderr)
        first = self.secret(cluster)
        self.assertEqual(self.secret(cluster), first, "an existing file stays")
        self.assertEqual((cluster.directory / "secret").stat().st_mode & 0o77, 0)
        n1, _, n3 = cluster.start()
        with socket.create_connection((n1.host, n1.entry["peer_port"]), SOON) as silent:
            self.assertEqual(silent.recv(100), b"", "a connection without a proof hears nothing")
        second = self.secret(cluster, "other")
        self.restart_with(cluster, n3, secret_file="other")
        wait_until(lambda: "it has another cluster secret" in n3.log_text(), SOON, "the log names the cause")
        self.assertEqual((n1.members()["n3"], n3.members()["n1"]), ("down", "down"))
        (cluster.directory / "both").write_text(first + second)
        self.restart_with(cluster, n3, secret_file="both")
        cluster.wait_ready(SOON)

        newcomer = cluster.newcomer("n4", n1).start()
        wait_until(lambda: "no answer from" in newcomer.log_text(), SOON, "a node without the secret is refused")
        self.assertNotIn("n4", n1.ctl("status").stdout)
        newcomer.kill()
        newcomer.file.write_text(json.dumps({**json.loads(newcomer.file.read_text()), "peers": {"secret_file": "secret"}}))
        newcomer.start()
        wait_until(lambda: "n4" in n1.ctl("status").stdout, SOON, "with the secret it may ask to join")

    def test_the_stop_check_fails_if_the_secret_file_would_lock_a_node_out(self):
        cluster = self.cluster(start=False, buckets=BUCKETS, peers={"secret_file": "secret"})
        old, new, file = self.secret(cluster), self.secret(cluster, "other"), cluster.directory / "secret"
        node = cluster.start()["n1"]
        for text, complaint in ((new + old, "a restart would cut"), ("short\n", "cannot use its secret file"), (old + new, None)):
            file.write_text(text)
            if complaint:
                wait_until(lambda complaint=complaint: complaint in node.ctl("ok-to-stop").stderr, SOON, complaint)
        self.assertEqual(node.ctl("ok-to-stop", "--wait", int(SOON)).returncode, 0)
        self.assertNotIn("secrets_", json.dumps(node.status()))

    def test_a_member_that_requires_a_proof_is_not_forced_out_but_its_proxy_is(self):
        cluster = self.cluster(2)
        n1, n2 = cluster
        self.secret(cluster)
        self.assertEqual(crema("tls", "init", "--config", cluster.file).returncode, 0)
        for cause, fields in ("a cluster secret", {"peers": {"secret_file": "secret"}}), ("TLS", {"tls": {"peers": "require"}}):
            n2.kill()
            n2.file = cluster.directory / "n2.json"
            # n2 closes a silent connection before n1 gives up on it.
            n2.file.write_text(json.dumps({**cluster.config, **fields, "peers": {**fields.get("peers", {}), "connect_timeout_ms": 300}}))
            n2.start()
            wait_until(lambda cause=cause: f"it requires {cause}" in n1.ctl("status").stdout, SOON, "the status names the cause")
            self.assertIn("would split the cluster", n1.ctl("force-epoch", "remove", "n2", "--yes").stderr)
        n2.kill()
        wait_until(lambda: "cannot connect" in n1.ctl("status").stdout, SOON, "the status no longer names the refusal")
        with DeadEnd((n2.host, n2.entry["peer_port"]), socketserver.BaseRequestHandler) as proxy:
            threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
            wait_until(lambda: "closes without an answer" in n1.ctl("status").stdout, SOON, "n1 has reached the proxy")
            forced = n1.ctl("force-epoch", "remove", "n2", "--yes")
            proxy.shutdown()
        self.assertEqual(forced.returncode, 0, forced.stderr)


class LostPassword(ClusterCase):
    def test_an_operator_of_a_host_sets_a_new_one(self):
        cluster = self.cluster(buckets=BUCKETS)
        n1, n2, _ = cluster
        self.assertEqual(n1.ask("ACL", "SETUSER", "default", "off", "-@all"), "OK")
        (cluster.directory / "recovery").write_text("for one day\n")
        n1.terminate()
        n1.options = ["--recovery-password-file", "recovery"]
        n1.start().wait_ready()
        self.assert_error(n1.ask("GET", "k"), "NOAUTH")
        self.assert_error(n1.ask("AUTH", "crema-recovery", "guess"), "WRONGPASS")
        self.assert_error(n2.ask("AUTH", "crema-recovery", "for one day"), "WRONGPASS")
        with n1.client() as client:
            self.assertEqual(client.call("AUTH", "crema-recovery", "for one day"), "OK")
            self.assertEqual(client.call("ACL", "SETUSER", "default", "reset", "on", ">new", "~*", "&*", "+@all"), "OK")
            self.assertEqual(client.call("ACL", "USERS"), [b"default"])
        wait_until(lambda: n2.ask("AUTH", "new") == "OK", SOON, "other nodes take the new password")
