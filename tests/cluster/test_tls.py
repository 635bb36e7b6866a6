"""TLS between nodes and for clients, with certificates that `crema tls` makes (docs/guide/tls.md)."""

import functools
import json
import select
import shutil
import socket
import ssl
import subprocess
import time
import unittest
import urllib.error
import urllib.request

import resp
import workload
from harness import BINARY, SANITIZED, SLOWNESS, ClusterCase, moved_clock, wait_until

CHANGE = 20.0 * SLOWNESS


def crema(*words, **options):
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=60 * SLOWNESS, check=False, **options)


class TlsClient(resp.Client):
    """A client of resp.py over a connection that is encrypted already."""

    def __init__(self, encrypted):
        self.socket, self.reader = encrypted, encrypted.makefile("rb", 1 << 16)

    def at_end(self):
        """Nothing was asked: whatever comes is the end."""
        return bool(select.select([self.socket], [], [], 0)[0])


class TlsCase(ClusterCase):
    def prepared(self, size=3, **options):
        """A cluster that does not run, and has its certificates beside its file."""
        cluster = self.cluster(size, start=False, **options)
        done = crema("tls", "init", "--config", cluster.file)
        self.assertEqual(done.returncode, 0, done.stderr)
        cluster.tls = cluster.directory / "tls"
        return cluster

    def use(self, cluster, node, **section):
        """From the node's next start on."""
        node.file = cluster.directory / f"{node.name}.json"
        node.file.write_text(json.dumps({**cluster.config, **({"tls": section} if section else {})}))

    def trust(self, cluster, certificate=None):
        context = ssl.create_default_context(cafile=cluster.tls / "ca.crt")
        if certificate:
            context.load_cert_chain(cluster.tls / f"{certificate}.crt", cluster.tls / f"{certificate}.key")
        return context

    def tls_client(self, node, context, timeout=10.0):
        plain = socket.create_connection((node.host, node.port), timeout)
        try:
            return TlsClient(context.wrap_socket(plain, server_hostname=node.host))
        except BaseException:
            plain.close()
            raise


class Certificates(TlsCase):
    def test_init_makes_them_once_and_add_later_ones(self):
        cluster = self.prepared(2)
        keys = sorted(cluster.tls.glob("*.key"))
        self.assertEqual([key.name for key in keys], ["ca.key", "n1.key", "n2.key"])
        self.assertEqual({key.stat().st_mode & 0o777 for key in keys}, {0o600})
        before = [key.read_bytes() for key in keys]
        again = crema("tls", "init", "--config", cluster.file)
        self.assertEqual(again.returncode, 1)
        self.assertIn("--force", again.stderr)
        self.assertEqual([key.read_bytes() for key in keys], before)
        refused = crema("tls", "add", "n1", "--config", cluster.file)
        self.assertEqual((refused.returncode, "--force" in refused.stderr), (1, True), refused.stderr)
        renewed = crema("tls", "add", "n1", "--config", cluster.file, "--force")
        self.assertEqual(renewed.returncode, 0, renewed.stderr)
        self.assertNotEqual((cluster.tls / "n1.key").read_bytes(), before[1])
        unknown = crema("tls", "add", "n9", "--config", cluster.file)
        self.assertEqual((unknown.returncode, "n1, n2" in unknown.stderr), (2, True), unknown.stderr)
        client = crema("tls", "client", "reports", "--out", cluster.tls)
        self.assertEqual(client.returncode, 0, client.stderr)

    def test_config_check_names_field_cause_and_cure(self):
        cluster = self.prepared(1)
        self.use(cluster, cluster["n1"], peers="require")
        file = cluster["n1"].file
        self.assertEqual(crema("config", "check", file).returncode, 0)
        soon = crema("tls", "add", "n1", "--config", cluster.file, "--force", "--days", 20)
        self.assertEqual(soon.returncode, 0, soon.stderr)
        warned = crema("config", "check", file)
        self.assertEqual((warned.returncode, "renew it" in warned.stderr), (0, True), warned.stderr)
        cluster["n1"].start()
        cluster["n1"].wait_ready()
        self.assertRegex(cluster["n1"].status()["verdict"]["summary"], "the certificate of n1 expires in (19|20) d")
        cluster["n1"].terminate()
        shutil.copy(cluster.tls / "ca.key", cluster.tls / "n1.key")
        other = crema("config", "check", file)
        self.assertEqual((other.returncode, "tls.key" in other.stderr, "(allowed: " in other.stderr), (2, True, True), other.stderr)
        (cluster.tls / "n1.crt").unlink()
        missing = crema("config", "check", file, "--node", "n1")
        self.assertEqual((missing.returncode, "tls.certificate" in missing.stderr), (2, True), missing.stderr)
        cluster["n1"].start()
        self.assertEqual(cluster["n1"].process.wait(20 * SLOWNESS), 2)
        self.assertIn("tls.certificate", cluster["n1"].log_text())
        cluster["n1"].process = None


class ForeignCertificates(TlsCase):
    """Certificates as openssl makes them."""

    def make(self, cluster, name, *options, days=365):
        signed = [] if name == "ca" else ["-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE"]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
                        "-keyout", f"{name}.key", "-out", f"{name}.crt", "-days", str(days), *signed, *options],
                       cwd=cluster.tls, check=True, capture_output=True)

    def test_the_end_of_the_authority_is_warned_of(self):
        cluster = self.prepared(1, tls={})
        self.make(cluster, "ca", days=5)
        self.make(cluster, "n1", "-addext", "subjectAltName=DNS:n1")
        node = cluster.start()["n1"]
        wait_until(lambda: "the authority 'ca' above" in node.log_text(), 10 * SLOWNESS, "the log has a warning")
        with urllib.request.urlopen(f"http://{node.host}:{node.entry['http_port']}/metrics", timeout=10 * SLOWNESS) as answer:
            line = next(x for x in answer if x.startswith(b"crema_certificate_end_timestamp_seconds"))
        self.assertAlmostEqual((float(line.split()[1]) - time.time()) / 86400, 5, delta=0.1)

    def test_one_without_names_is_no_node(self):
        cluster = self.prepared(1, tls={"peers": "require"})
        self.make(cluster, "reports")
        node = cluster.start()["n1"]
        with socket.create_connection((node.host, node.entry["peer_port"]), 10 * SLOWNESS) as plain, \
                self.trust(cluster, "reports").wrap_socket(plain, server_hostname=node.host):
            wait_until(lambda: "not for a node" in node.log_text(), 10 * SLOWNESS, "it is refused")


class Clients(TlsCase):
    def test_one_port_takes_both_where_tls_is_allowed(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        self.use(cluster, node, clients="allow")
        node.start().wait_ready()
        value = b"x" * 3_000_000
        with self.tls_client(node, self.trust(cluster)) as client:
            self.assertEqual(client.call("SET", "k", value), "OK")
            self.assertEqual(client.pipeline([("GET", "k")] * 3 + [("PING",)]), [value] * 3 + ["PONG"])
        self.assertEqual(node.ask("GET", "k"), value)
        for scheme, context in (("http", None), ("https", self.trust(cluster))):
            with urllib.request.urlopen(f"{scheme}://127.0.0.1:{node.entry['http_port']}/buckets/default/keys/k", context=context,
                                        timeout=10) as answer:
                self.assertEqual(answer.read(), value, scheme)

    def test_redis_cli_and_curl_use_it(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        self.use(cluster, node, clients="require")
        authority = str(cluster.tls / "ca.crt")
        node.start()
        wait_until(lambda: self.ready_by_tls(cluster, node), CHANGE, "the node serves")
        said = subprocess.run(["redis-cli", "-p", str(node.port), "--tls", "--cacert", authority, "SET", "a", "b"],
                              capture_output=True, text=True, timeout=20, check=False)
        self.assertEqual(said.stdout, "OK\n", said.stderr)
        said = subprocess.run(["curl", "-sS", "--cacert", authority, f"https://127.0.0.1:{node.entry['http_port']}/health"],
                              capture_output=True, text=True, timeout=20, check=False)
        self.assertEqual(said.stdout, "ok", said.stderr)

    def ready_by_tls(self, cluster, node, certificate=None):
        with self.tls_client(node, self.trust(cluster, certificate)) as client:
            return client.call("KV.READY") == "OK"

    def test_others_are_refused_with_the_cure_where_it_is_required(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        self.use(cluster, node, clients="require")
        node.start()
        wait_until(lambda: self.ready_by_tls(cluster, node), CHANGE, "the node serves")
        self.assert_error(node.ask("GET", "k"), "ERR", "TLS", "rediss://")
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(f"http://127.0.0.1:{node.entry['http_port']}/health", timeout=10)
        with refused.exception as answer:
            self.assertEqual((answer.code, json.loads(answer.read())["code"]), (426, "needs_tls"))

    def test_a_client_certificate_may_be_required(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        self.assertEqual(crema("tls", "client", "reports", "--out", cluster.tls).returncode, 0)
        self.use(cluster, node, clients="require", client_certificates="require")
        node.start()
        wait_until(lambda: self.ready_by_tls(cluster, node, "reports"), CHANGE, "the node serves")
        with self.assertRaises(OSError), self.tls_client(node, self.trust(cluster)) as client:
            client.call("PING")

    def test_a_certificate_stands_for_the_user_of_its_name(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        for name in ("reports", "nobody"):
            self.assertEqual(crema("tls", "client", name, "--out", cluster.tls).returncode, 0)
        self.use(cluster, node, client_certificates="allow")
        node.start().wait_ready()
        self.assertEqual(node.ask("ACL", "SETUSER", "reports", "on", ">secret", "~*", "+get", "+acl|whoami"), "OK")
        for name, user in (("reports", b"reports"), ("nobody", b"default"), (None, b"default")):
            with self.tls_client(node, self.trust(cluster, name)) as client:
                self.assertEqual(client.call("ACL", "WHOAMI"), user)
        url = f"https://127.0.0.1:{node.entry['http_port']}/buckets/default/keys/k"
        write = urllib.request.Request(url, data=b"v", method="PUT")
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(write, context=self.trust(cluster, "reports"), timeout=10)
        with refused.exception as answer:
            self.assertIn("user 'reports'", json.loads(answer.read())["message"])
        with urllib.request.urlopen(write, context=self.trust(cluster, "nobody"), timeout=10) as answer:
            self.assertLess(answer.status, 300)

    def test_the_commands_of_crema_reach_it(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        self.use(cluster, node, clients="require")
        node.start()
        wait_until(lambda: self.ready_by_tls(cluster, node), CHANGE, "the node serves")
        there = ("--address", f"{node.host}:{node.port}")
        plain = crema("get", "k", *there)
        self.assertEqual((plain.returncode, "--cacert" in plain.stderr), (1, True), plain.stderr)
        trusting = (*there, "--cacert", cluster.tls / "ca.crt")
        for words, said in ((("put", "k", "v"), ""), (("get", "k"), "v"), (("ctl", "status"), "n1")):
            done = crema(*words, *trusting)
            self.assertEqual((done.returncode, said in done.stdout), (0, True), f"{words}: {done.stdout}{done.stderr}")
        by_url = ("get", "k", "--address", f"rediss://{node.host}:{node.port}")
        self.assertIn("no TLS", crema(*by_url).stderr, "the system does not trust the cluster's authority")
        self.assertEqual(crema(*by_url, env={"SSL_CERT_FILE": cluster.tls / "ca.crt"}).stdout, "v\n")

    def test_the_commands_of_crema_name_the_cause_of_a_refusal(self):
        cluster, other = self.prepared(1), self.prepared(1)
        node, plain = cluster["n1"], other["n1"]
        for x in (cluster, other):
            self.assertEqual(crema("tls", "client", "reports", "--out", x.tls).returncode, 0)
        self.use(cluster, node, clients="require", client_certificates="require")
        node.start()
        plain.start().wait_ready()
        wait_until(lambda: self.ready_by_tls(cluster, node, "reports"), CHANGE, "the node serves")
        trusting = ("--cacert", cluster.tls / "ca.crt")

        def showing(x):
            return *trusting, "--cert", x.tls / "reports.crt", "--key", x.tls / "reports.key"
        for at, options, cause in [(node, (), "by TLS only: pass its certificate authority with --cacert"),
                                   (node, ("--cacert", "absent.crt"), "--cacert absent.crt: No such file"),
                                   (node, ("--cacert", other.tls / "ca.crt"), "--cacert must name the authority"),
                                   (node, trusting, "requires a client certificate"),
                                   (node, showing(other), "refuses the client certificate"),
                                   (plain, trusting, "does not speak TLS"),
                                   (node, showing(cluster), "does not take the password in CREMA_PASSWORD for the user nobody")]:
            for words in [("get", "k"), ("status",), ("dump", "--timeout", 1), ("backup", cluster.directory / "saved", "--timeout", 1)]:
                with self.subTest(cause, words=words):
                    done = crema(*words, "--address", f"{at.host}:{at.port}", *options, env={"CREMA_USER": "nobody", "CREMA_PASSWORD": "x"})
                    self.assertEqual(done.returncode, 1)
                    self.assertIn(cause, done.stderr)
                    self.assertEqual("password" in done.stderr, "password" in cause, done.stderr)

    def test_a_new_certificate_is_shown_without_a_restart(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        self.use(cluster, node, clients="allow")
        node.start().wait_ready()

        def shown():
            with self.tls_client(node, self.trust(cluster)) as client:
                return client.socket.getpeercert()["serialNumber"]
        before = shown()
        self.assertEqual(crema("tls", "add", "n1", "--config", cluster.file, "--force").returncode, 0)
        wait_until(lambda: shown() != before, 30 * SLOWNESS, "the new certificate is shown")

    @unittest.skipIf(SANITIZED, "a sanitizer wants to be loaded first")
    def test_an_expired_certificate_fails_the_stop_check(self):
        cluster = self.prepared(1)
        node, skew = cluster["n1"], cluster.directory / "skew"
        self.use(cluster, node, clients="allow")
        node.environment = moved_clock(cluster.directory)
        node.start().wait_ready()
        skew.write_text(str(900 * 86400))
        wait_until(lambda: "certificate has expired" in node.ctl("ok-to-stop").stderr, 30 * SLOWNESS, "the check names the certificate")

    def test_no_node_gets_the_files_of_the_authority(self):
        directory = self.directory()
        self.assertEqual(crema("tls", "init", "127.0.0.1", "--out", directory).returncode, 0)
        key = (directory / "ca.key").read_bytes()
        self.assertEqual(crema("tls", "add", "ca=127.0.0.1", "--out", directory, "--force").returncode, 2)
        self.assertEqual((directory / "ca.key").read_bytes(), key)

    def test_files_that_cannot_be_used_are_in_the_verdict_and_fail_the_stop_check(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        self.use(cluster, node, clients="allow")
        node.start().wait_ready()
        authority = next(cluster.directory.glob("**/ca.crt"))
        good = authority.read_bytes()
        for content in b"", good:
            authority.write_bytes(content)
            wait_until(lambda: ("TLS files" in node.status()["verdict"]["summary"]) != bool(content), 30 * SLOWNESS, "the verdict follows")
            self.assertEqual("TLS files" in node.ctl("ok-to-stop").stderr, not content)

    def test_those_who_say_nothing_or_nonsense_disturb_nobody(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        self.use(cluster, node, clients="allow", peers="require")
        node.start().wait_ready()
        for port in (node.port, node.entry["http_port"], node.entry["peer_port"]):
            for begun in (b"\x16", b"\x16\x03\x01\xff\xff" + b"x" * 500, b"\x16" * 100):
                with socket.create_connection((node.host, port), 60 * SLOWNESS) as stranger:
                    stranger.sendall(begun)
                    try:
                        while stranger.recv(65536):
                            pass
                    except ConnectionError:
                        pass
        with self.tls_client(node, self.trust(cluster)) as client:
            self.assertEqual(client.call("PING"), "PONG")


class Peers(TlsCase):
    def restart(self, cluster, node, **section):
        self.assertEqual(node.terminate(seconds=10 * SLOWNESS)[0], 0)
        self.use(cluster, node, **section)
        node.start()
        cluster.wait_ready(CHANGE)

    def client_of_load(self, node, context, timeout=10.0, db=None):
        client = self.tls_client(node, context, timeout)
        if db is not None:
            client.call("SELECT", db)
        return client

    def test_a_cluster_is_moved_to_tls_node_by_node_under_load(self):
        strict = {"name": "strict", "db": 0, "mode": "eventual", "n": 3, "r": 2, "w": 2, "conflict": "lww", "sloppy": False}
        cluster = self.prepared(3, buckets=[strict]).start()
        load = workload.Load(cluster, 600, self.seed, looks=True)
        load.start()
        load.wait_writes(1_000, CHANGE)
        for use in ("allow", "require"):
            for node in cluster:
                self.restart(cluster, node, peers=use, clients=use)
                load.wait_writes(load.ledger.writes + 1_000, CHANGE)
            for node in cluster:  # From its next connection on.
                node.client = functools.partial(self.client_of_load, node, self.trust(cluster))
        load.stop()
        self.assertEqual(load.failures, [])
        for node in cluster:
            complaints, found = load.verify(node)
            self.assertEqual((complaints, len(found)), ([], 600))

    def test_one_without_tls_is_not_let_in_where_it_is_required(self):
        cluster = self.prepared(3)
        for node in cluster:
            self.use(cluster, node, **({} if node.name == "n3" else {"peers": "require", "clients": "off"}))
            node.start()
        for node in (cluster["n1"], cluster["n2"]):
            node.wait_ready()
            wait_until(lambda node=node: "does not speak TLS" in node.log_text(), CHANGE, "the log says why")
            self.assertEqual((node.sees("n1", "up"), node.sees("n2", "up"), node.sees("n3", "up")), (True, True, False))
            wait_until(lambda node=node: "does not speak TLS" in node.status()["members"][2]["why"], CHANGE, "the status says why")

    def test_files_of_another_authority_are_in_the_verdict_and_fail_the_stop_check(self):
        cluster, other = self.prepared(2), self.prepared(2)
        shutil.copytree(cluster.tls, cluster.directory / "own")
        files = {"authority": "own/ca.crt", "certificate": "own/n2.crt", "key": "own/n2.key"}
        for node, section in zip(cluster, ({}, files)):
            self.use(cluster, node, peers="require", clients="off", **section)
            node.start()
        cluster.wait_ready()
        for source in other.tls, cluster.tls:
            shutil.copytree(source, cluster.directory / "own", dirs_exist_ok=True, copy_function=shutil.copyfile)
            is_wrong = source == other.tls
            wait_until(lambda x=is_wrong: ("do not match" in cluster["n1"].status()["verdict"]["summary"]) == x,
                       3 * CHANGE, "n1 knows", 0.2)
            self.assertEqual("n1 does not trust the authority of n2" in cluster["n1"].ctl("ok-to-stop").stderr, is_wrong)

    def test_a_node_joins_where_tls_is_required(self):
        cluster = self.prepared(2)
        section = {"peers": "require", "clients": "allow"}
        for node in cluster:
            self.use(cluster, node, **section)
            node.start()
        cluster.wait_ready()
        first = cluster["n1"]
        newcomer = cluster.newcomer("n3", first)
        newcomer.file.write_text(json.dumps({**json.loads(newcomer.file.read_text()), "tls": section}))
        self.assertEqual(crema("tls", "add", "n3", "--config", newcomer.file).returncode, 0)
        newcomer.start()
        wait_until(lambda: first.ctl("plan", "join", "n3").returncode == 0, CHANGE, "the join can be planned")
        wait_until(lambda: first.ctl("commit").returncode == 0, CHANGE, "the join is agreed")
        cluster.wait_ready()

    def test_another_node_at_the_address_of_a_member_is_refused(self):
        cluster = self.prepared(3)
        for node in cluster:
            self.use(cluster, node, peers="require", clients="off")
        other = {**cluster["n3"].entry, "name": "n4", "data_dir": str(cluster.directory / "data" / "n4")}
        file = cluster.directory / "n4.json"
        file.write_text(json.dumps({"cluster": "demo", "nodes": [other], "tls": {"peers": "require", "clients": "off"}}))
        self.assertEqual(crema("tls", "add", "n4", "--config", file).returncode, 0)
        cluster["n3"].named = False
        cluster["n3"].file = file
        for node in cluster:  # In order, because a new node would ask to join a cluster that runs already.
            node.start()
            wait_until(lambda node=node: "epoch 1" in node.log_text(), CHANGE, "the node has its ring")
        wait_until(lambda: "its certificate is for n4" in cluster["n1"].log_text(), CHANGE, "the log says why")

    def test_a_silent_connection_to_the_peer_port_is_closed_soon(self):
        cluster = self.prepared(1)
        node = cluster["n1"]
        self.use(cluster, node, peers="require", clients="off")
        node.start().wait_ready()
        with socket.create_connection((node.host, node.entry["peer_port"]), 30 * SLOWNESS) as stranger:
            self.assertEqual(stranger.recv(1), b"")


if __name__ == "__main__":
    unittest.main()
