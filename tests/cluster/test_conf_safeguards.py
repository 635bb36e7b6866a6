"""The safeguards of a redis.conf: edited lines, client certificates, disabled commands and the Unix socket."""

import shutil
import socket
import ssl
import stat
import subprocess

import ports
import resp
from harness import ClusterCase, wait_until
from imports import PATIENCE
from serve import SECRET, Served, free_serve_port, run_serve
from test_redis_conf import READY, http_status, settings_of
from test_tls import TlsClient, crema


def restart(node, *lines, end="\n"):
    if node.process:
        node.terminate()
    (node.cwd / "redis.conf").write_bytes(end.join(lines).encode())
    return node.start().wait_log(READY)


class UnixClient(resp.Client):
    def __init__(self, path):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(PATIENCE)
        self.socket.connect(str(path))
        self.reader = self.socket.makefile("rb")


def stopped_trio(case, *lines):
    nodes = Served(case)
    first = restart(nodes.add("redis.conf", "--secret", SECRET), *lines)
    for name in "second", "third":
        nodes.add("--secret", SECRET, "--name", name, "--join", first.address).start()
    for node in nodes.wait_safe():
        node.kill()
    return list(nodes)


class OldDirectories(ClusterCase):
    def test_the_nodes_of_a_trial_neither_start_beside_newer_data_nor_stop_its_node(self):
        first, second, third = stopped_trio(self, "dir .")
        shutil.rmtree(first.cwd)
        first.cwd.mkdir()
        (first.cwd / "dump.rdb").write_bytes(b"REDIS0009\xfe\x00\x00\x03who\x04real\xff" + bytes(8))
        restart(first, "dir .")
        second.start().wait_exit()
        self.assertIn("To join it, use an empty --dir", second.log_text())
        first.terminate()
        third.start()
        second.start().wait_log(READY)
        first.start().wait_log(READY)
        for node, text in (first, "an older cluster"), (second, "another cluster"):
            node.wait_log(text)
            wait_until(lambda: text in str(node.status().get("settings")), PATIENCE, "the status warns")
        self.assertEqual(first.ask("GET", "who"), b"real")

    def test_a_member_warns_while_its_join_address_holds_another_cluster(self):
        first, second, third = stopped_trio(self, "dir .")
        shutil.move(first.cwd, first.cwd.with_name("trial"))
        first.cwd.mkdir()
        self.assertEqual(restart(first, "dir .").ask("SET", "who", "real"), "OK")
        second.start().wait_log("has answered for another cluster")
        third.start()
        wait_until(lambda: "another cluster" in str(third.status().get("settings")), PATIENCE, "the status warns")
        first.wait_exit()
        shutil.rmtree(first.cwd)
        shutil.move(first.cwd.with_name("trial"), first.cwd)
        first.start()
        wait_until(lambda: "settings" not in third.status(), PATIENCE, "the warning ends")


class EditedLines(ClusterCase):
    def test_without_a_majority_only_the_edited_users_log_in_and_can_force_an_epoch(self):
        node = stopped_trio(self, "maxmemory 20mb", "user guest on >pw +@all", "user ops on >old +@all")[0]
        (node.cwd / "redis.conf").write_text("maxmemory 30mb\nrequirepass secret\nuser ops on >new +@all")
        node.password = "secret"
        node.start().wait_log("these edits wait for a majority")
        wait_until(lambda: "edits that wait" in node.ctl("status").stdout, PATIENCE, "the status answers")

        def check_logins():
            with resp.Client(node.port, node.host, PATIENCE) as client:
                self.assert_error(client.call("KV.STATUS"), "NOAUTH")
                self.assert_error(client.call("AUTH", "guest", "pw"), "WRONGPASS")
                self.assert_error(client.call("AUTH", "ops", "old"), "WRONGPASS")
                self.assertEqual(client.call("AUTH", "ops", "new"), "OK")
        check_logins()
        wait_until(lambda: node.ctl("force-epoch", "remove", "second", "third", "--yes").returncode == 0, PATIENCE, "it is forced", every=1)
        self.assertEqual(settings_of(node.wait_log(READY), "maxmemory"), [str(30 << 20)])
        check_logins()
        self.assertEqual(node.ask("ACL", "SETUSER", "guest", "on", ">pw"), "OK")
        self.assertEqual(node.ask("AUTH", "guest", "pw"), "OK")

    def test_removed_lines_take_effect_and_a_node_with_the_old_file_only_warns(self):
        old = ["maxmemory 9mb", "maxmemory-policy allkeys-lru", "user guest on >pw ~* +@all"]
        nodes = Served(self)
        first = restart(nodes.add("redis.conf", "--secret", SECRET), *old)
        self.assertEqual(first.ask("AUTH", "guest", "pw"), "OK")
        self.assertNotIn("settings", restart(first).status())
        self.assertIn("user guest is removed", first.ctl("events", "--kind", "user").stdout)
        second = restart(nodes.add("redis.conf", "--secret", SECRET, "--name", "late", "--join", first.address), *old)
        for node in nodes:
            self.assertEqual(settings_of(node, "maxmemory", "maxmemory-policy"), ["0", "noeviction"])
            self.assert_error(node.ask("AUTH", "guest", "pw"), "WRONGPASS")
        self.assertIn("user guest of this node's configuration does not exist", second.log_text())

        def wait_for_warning(name):
            row = {"name": name, "warning": "its configuration differs from the cluster in maxmemory, maxmemory-policy, user guest"}
            wait_until(lambda: first.status().get("settings") == [row], PATIENCE, f"the status names {name}")
        wait_for_warning("late")
        self.assertEqual(first.ask("CONFIG", "SET", *old[0].split(), *old[1].split()), "OK")
        self.assertEqual(first.ask("ACL", "SETUSER", *old[2].split()[1:]), "OK")
        wait_for_warning(first.status()["node"])

    def test_a_node_warns_if_it_allows_a_command_that_another_has_disabled(self):
        nodes = Served(self)
        first = restart(nodes.add("redis.conf", "--secret", SECRET), 'rename-command flushall ""')
        nodes.add("--secret", SECRET, "--join", first.address).start().wait_log("nothing at this node, but FLUSHALL at another")
        wait_until(lambda: "rename-command" in str(first.status().get("settings")), PATIENCE, "the status shows the difference")

    def test_a_user_that_came_by_acl_load_goes_with_its_line(self):
        node, lines = Served(self).add("redis.conf"), ["aclfile users.acl", "acl-pubsub-default allchannels"]
        (node.cwd / "users.acl").write_text("")
        restart(node, *lines)
        (node.cwd / "users.acl").write_text("user guest on >pw +@all\n")
        with node.client() as client:
            self.assertEqual(client.pipeline([("ACL", "LOAD"), ("AUTH", "guest", "pw"), ("PUBLISH", "news", 1)]), ["OK", "OK", 0])
        node.kill()
        (node.cwd / "users.acl").write_text("")
        self.assertEqual(restart(node, *lines).ask("ACL", "USERS"), [b"default"])

    def test_a_leading_redis_server_and_lines_that_end_with_cr_are_understood(self):
        node = restart(Served(self).add("redis-server", "redis.conf"), "# A comment", "maxclients 77", end="\r")
        self.assertEqual(settings_of(node, "maxclients"), ["77"])


class Budget(ClusterCase):
    def test_fields_get_an_expiry_at_the_noeviction_limit(self):
        node = restart(Served(self).add("redis.conf"), "maxmemory 2mb")
        self.assertEqual(node.ask("HSET", "h", "f", "v"), 1)
        wait_until(lambda: "OOM" in str(node.ask("APPEND", "filler", "x" * 500000)), PATIENCE, "the budget is used up")
        for command in "HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HPEXPIREAT":
            self.assertEqual(node.ask(command, "h", 2**42 if "HP" in command else 2**32, "FIELDS", 1, "f"), [1])


class Access(ClusterCase):
    def test_a_file_needs_no_administrator_and_an_edit_brings_one(self):
        node, app = Served(self).add("redis.conf"), "user default on >pw ~* &* +@all -@dangerous"
        (node.cwd / "appendonly.aof").write_bytes(resp.encode(("SET", "k", "v")))
        node.password = "pw"
        self.assertEqual(restart(node, "appendonly yes", app).ask("GET", "k"), b"v")
        self.assertIn("To get an administrator", node.log_text())
        self.assert_error(node.ask("FLUSHALL"), "NOPERM")
        self.assertEqual(restart(node, app, "user ops on >other +@all").ask("AUTH", "ops", "other"), "OK")
        self.assert_error(restart(node, app).ask("AUTH", "ops", "other"), "WRONGPASS")

    def test_the_error_for_a_mistyped_line_shows_no_password(self):
        directory = self.directory()
        for line in "user a on <hunter2", "user a on #hunter2", "user a on hunter2", "requirepass=hunter2", "masterauth:hunter2":
            (directory / "redis.conf").write_text(line)
            said = run_serve("redis.conf", "--bind", "127.0.0.1", "--port", free_serve_port(), cwd=directory).stdout
            self.assertIn("redis.conf:1: ", said)
            self.assertNotIn("hunter2", said)

    def test_a_certificate_replaces_the_password_only_if_the_file_says_so(self):
        node, port = Served(self).add("redis.conf"), ports.free_ports(1)[0]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=admin",
                        "-keyout", "a.key", "-out", "a.crt"], cwd=node.cwd, check=True, capture_output=True)
        context = ssl.create_default_context(cafile=node.cwd / "a.crt")
        context.load_cert_chain(node.cwd / "a.crt", node.cwd / "a.key")

        def answer_at(where, request):
            with TlsClient(context.wrap_socket(socket.create_connection((node.host, where), PATIENCE), server_hostname="admin")) as client:
                client.socket.sendall(request)
                return client.reader.readline()
        for line, reply, status in ("", b"-NOAUTH", b" 401 "), ("tls-auth-clients-user CN", b"+PONG", b" 200 "):
            restart(node, f"tls-port {port}", "tls-cert-file a.crt", "tls-key-file a.key", "tls-ca-cert-file a.crt", "requirepass pw",
                    "user admin on >other ~* +@all", line)
            self.assertIn(reply, answer_at(port, b"PING\r\n"))
            self.assertIn(status, answer_at(int(node.options[-1]), b"GET /status HTTP/1.1\r\nHost: localhost\r\n\r\n"))

    def test_a_disabled_command_is_unknown_everywhere_and_the_tools_work(self):
        node = restart(Served(self).add("redis.conf", "--maxmemory", "9mb"),
                       *(f'rename-command {name} ""' for name in ("FlushDB", "CONFIG", "GET", "DEBUG")))
        with node.client() as client:
            self.assertEqual(client.call("EVAL", "return redis.call('set', 'k', 1)", 0), "OK")
            self.assert_error(client.call("flushdb"), "ERR", "unknown command")
            self.assert_error(client.call("CONFIG", "GET", "port"), "ERR", "unknown command")
            self.assert_error(client.call("EVAL", "return redis.call('FLUSHDB')", 0), "ERR", "Unknown Redis command")
            self.assert_error(client.pipeline([("MULTI",), ("FLUSHDB",), ("EXEC",)])[-1], "EXECABORT")
            self.assertEqual(client.call("COMMAND", "INFO", "flushdb", "config|get"), [None, None])
            self.assertNotIn(b"get", client.call("COMMAND", "LIST"))
            self.assertEqual(client.call("DBSIZE"), 1)
        self.assertEqual(http_status(node, "/buckets/default/keys/k"), 403)
        for words in (["ctl", "status"], ["backup", node.cwd / "saved"], ["restore", node.cwd / "saved", "--overwrite"],
                      ["ctl", "password"]):
            done = crema(*words, "--address", node.address, input="new\n")
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(node.ask("AUTH", "new"), "OK")

    def test_the_unix_socket_has_its_permissions_and_replaces_only_a_stale_one(self):
        node, path = Served(self).add("redis.conf"), self.directory() / "s"
        restart(node, f"unixsocket {path}", "unixsocketperm 660")
        self.assertEqual(stat.S_IMODE(path.stat().st_mode), 0o660)
        with UnixClient(path) as client:
            self.assertRegex(client.call("CLIENT", "INFO").decode(), f" addr={path}:0 laddr={path}:0 .* flags=U ")
            self.assertEqual(client.pipeline([("RPUSH", "jobs", 1, 2), ("BLPOP", "jobs", 0), ("QUIT",)]), [2, [b"jobs", b"1"], "OK"])
        for taken, said in (path, "another server listens there"), (node.cwd / "redis.conf", "is not a socket"):
            self.assertIn(said, run_serve("--bind", node.host, "--port", free_serve_port(), "--unixsocket", taken, cwd=node.cwd).stdout)
        node.kill()
        node.options = ["redis.conf", "--port", "0"]
        node.start().wait_log(READY)
        self.assertRaises(ConnectionRefusedError, node.client)
        with UnixClient(path) as client:
            self.assertEqual(client.pipeline([("LRANGE", "jobs", 0, -1), ("CONFIG", "GET", "port")]), [[b"2"], [b"port", b"0"]])
        node.terminate()
        self.assertFalse(path.exists())
