"""`crema serve` in the place of redis-server: its redis.conf, its flags, and the files in its directory."""

import os
import signal
import socket
import ssl
import subprocess
import urllib.error
import urllib.request

import ports
import resp
from harness import ClusterCase
from imports import LIBRARY, PATIENCE, Redis, content, every_type
from serve import SECRET, Served, free_serve_port, run_serve
from test_tls import TlsClient

READY = "Ready to accept connections"


def settings_of(node, *names):
    return [node.ask("CONFIG", "GET", name)[1].decode() for name in names]


def files_in(directory):
    """Those of Redis, with their content and time."""
    paths = [*directory.glob("*.rdb"), *directory.glob("appendonlydir/*")]
    return {path: (path.read_bytes(), path.stat().st_mtime_ns) for path in paths}


def http_status(node, path):
    port = node.options[node.options.index("--http-port") + 1]
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}{path}", timeout=PATIENCE) as reply:
            return reply.status
    except urllib.error.HTTPError as error:
        error.close()
        return error.code


class Directives(ClusterCase):
    def test_a_file_with_includes_and_quotes_is_applied_and_flags_override_it(self):
        node = Served(self).add("redis.conf", "--maxclients 77", "--save", "", "--SLOWLOG-max-len", 5, "--save", 60, 1)
        (node.cwd / "conf.d").mkdir()
        (node.cwd / "conf.d/1.conf").write_text("notify-keyspace-events Ex\r\nlua-time-limit 1\r\n")
        (node.cwd / "conf.d/2.conf").write_text("lua-time-limit 7000\nreplicaof no one")
        (node.cwd / "redis.conf").write_text(
            "# It's a comment.\nport 1\n  RequirePass \"a \\\"b\\x21\"\ninclude conf.d/*.conf\ninclude none/*.conf\ndir 'my data'\n"
            "maxclients 5\ndaemonize yes\ntimeout 0\nhz 10\nhz 20\nmaxmemory 1Gb\nmaxmemory-policy allkeys-lru\n")
        node.environment, node.password = {"CREMA_DIR": "elsewhere", "CREMA_REQUIREPASS": ""}, 'a "b!'
        node.start().wait_log(READY)
        self.assertEqual(settings_of(node, "maxclients", "slowlog-max-len", "notify-keyspace-events", "lua-time-limit"),
                         ["77", "5", "xE", "7000"])
        self.assertEqual(settings_of(node, "maxmemory", "maxmemory-policy"), ["1073741824", "allkeys-lru"])
        self.assert_error(node.ask("CLUSTER", "SLOTS"), "ERR", "cluster support disabled")
        self.assertTrue((node.cwd / "my data/node").is_dir())
        said = [node.log_text().count(text) for text in ("ignored hz:", "ignored save:", "ignored daemonize:", "timeout")]
        self.assertEqual(said, [1, 1, 1, 0], node.log_text())

        self.assertEqual(node.ask("CONFIG", "SET", "notify-keyspace-events", "KA"), "OK")
        node.kill()
        node.options += ["--lua-time-limit", "5000"]
        node.start().wait_log("notify-keyspace-events is not xE in the cluster").wait_log(READY)
        self.assertEqual(settings_of(node, "notify-keyspace-events", "lua-time-limit"), ["AK", "5000"])

    def test_what_is_wrong_or_would_mislead_is_refused_with_its_place(self):
        cwd = self.directory()
        files = {"loop": "include loop.conf", "quote": "\nrequirepass 'a", "module": "loadmodule x.so", "port": "port six"}
        for name, text in files.items():
            (cwd / f"{name}.conf").write_text(text)
        here = {"CREMA_BIND": "127.0.0.1", "CREMA_HTTP_PORT": str(ports.free_ports(1)[0])}
        for options, said in [
                (["loop.conf"], "includes itself"),
                (["quote.conf"], "quote.conf:2: unbalanced quotes"),
                (["module.conf"], "module.conf:1: loadmodule: crema has no modules"),
                (["port.conf"], 'port.conf:1: port: "six" is not a number'),
                (["absent.conf"], "absent.conf does not exist"),
                (["--replicaof", "127.0.0.1", 1], "--replicaof: a node cannot follow a master"),
                (["--rename-command", "FLUSHALL", "other"], "ACL rule"),
                (["--rename-command", "FLUSHAL", ""], "is not a command"),
                (["--unixsocketperm", "778"], "not an octal number"),
                (["--max-memory", "1gb"], "did you mean maxmemory?"),
                (["--maxmemory", "1.5gb"], "is not a size"),
                (["--maxmemory-policy", "lru"], "allkeys-lru"),
                (["--appendonly"], "needs one value"),
                (["--tls-port", free_serve_port()], "needs tls-cert-file"),
                (["--aclfile", "absent.acl"], "absent.acl does not exist"),
                (["--user", "a", "on", "+nonsense"], "Unknown command")]:
            with self.subTest(options):
                done = run_serve(*options, cwd=cwd, environment=here)
                self.assertEqual(done.returncode, 2, done.stdout)
                self.assertIn(said, done.stdout)

    def test_users_follow_the_acl_file_when_it_changes(self):
        node = Served(self).add("--aclfile", "users.acl")

        def logins_with(*lines):
            (node.cwd / "users.acl").write_text("\n".join(["user default off", *lines]))
            node.start().wait_log(READY)
            with node.client() as client:
                self.assert_error(client.call("GET", "k"), "NOAUTH")
                found = [name for name in ("shop", "later", "ops") if client.call("AUTH", name, "it's") == "OK"]
                self.assertEqual(client.call("ACL", "SETUSER", "later", "on", ">it's"), "OK")
            node.kill()
            return found
        ops = "user ops on >it's ~* &* +@all"
        self.assertEqual(logins_with(ops, "user shop on >it's (~cart:* +get)"), ["shop", "ops"])
        self.assertEqual(logins_with(ops), ["later", "ops"])
        with node.start().wait_log(READY).client() as client:
            replies = client.pipeline([("AUTH", "ops", "it's"), ("ACL", "LOAD"), ("ACL", "USERS")])
        self.assertEqual(replies, ["OK", "OK", [b"default", b"ops"]])

    def test_the_tls_port_takes_a_certificate_of_redis_and_no_plain_text(self):
        tls_port = ports.free_ports(1)[0]
        node = Served(self).add("--tls-port", tls_port, "--tls-cert-file", "a.crt", "--tls-key-file", "a.key", "--tls-auth-clients", "no")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=redis",
                        "-keyout", "a.key", "-out", "a.crt"], cwd=node.cwd, check=True, capture_output=True)
        Redis(self).save().rename(node.cwd / "dump.rdb")
        node.environment = {"CREMA_CACERT": "a.crt"}
        node.start().wait_log(READY)
        self.assertEqual(node.ask("SET", "k", "v"), "OK")
        with resp.Client(tls_port) as client:
            self.assert_error(client.call("GET", "k"), "ERR", "TLS only")
        context = ssl.create_default_context(cafile=node.cwd / "a.crt")
        with TlsClient(context.wrap_socket(socket.create_connection((node.host, tls_port), PATIENCE), server_hostname="redis")) as client:
            self.assertEqual(client.call("GET", "k"), b"v")


class FirstLoad(ClusterCase):
    TIMEOUT = 300

    def test_append_only_files_are_loaded_once_and_stay_untouched(self):
        redis = Redis(self, "--appendonly", "yes", "--appendfsync", "always")
        redis.run([("SET", "deleted", 1), ("SAVE",), ("DEL", "deleted"), *every_type("a "), ("FUNCTION", "LOAD", LIBRARY % ("lib", "lib"))])
        redis.run([("INCR", "n")], db=15)
        wanted = content(redis, (0, 15))
        redis.kill()
        before = files_in(redis.directory)
        node = Served(self).add("--dir", redis.directory, "--appendonly", "yes", password="pw").start().wait_log(READY)
        self.assertEqual((content(node, (0, 15)), node.ask("FCALL", "lib_f", 0)), (wanted, 7))
        self.assertEqual(node.ask("FLUSHALL"), "OK")
        node.kill()
        node.start().wait_log("is not read or updated").wait_log(READY)
        self.assertEqual((content(node, (0, 15)), files_in(redis.directory)), ({}, before))

    def test_append_only_files_that_redis_has_stopped_writing_give_way_to_its_dump(self):
        redis = Redis(self, "--appendonly", "yes", "--appendfsync", "always")
        redis.run([("SET", "a", "old"), ("CONFIG", "SET", "appendonly", "no"), ("SET", "a", "new"), ("SAVE",)])
        redis.kill()
        for path in redis.directory.glob("appendonlydir/*"):
            os.utime(path, (1, 1))
        node = Served(self).add("--dir", redis.directory).start().wait_log("as in Redis with `appendonly no`").wait_log(READY)
        self.assertEqual(node.ask("GET", "a"), b"new")

    def test_one_shard_of_a_redis_cluster_is_refused_and_an_empty_log_is_no_data(self):
        node = Served(self).add("--appendonly", "yes")
        (node.cwd / "nodes.conf").write_text("a :1@2 myself,master - 0 0 1 connected 0-99\nb :3@4 master - 0 0 2 connected 100-16383\n")
        (node.cwd / "appendonly.aof").write_bytes(resp.encode(("SET", "a", 1)))
        self.assertEqual(node.start().wait_log("holds only one shard").wait_exit(), 2)
        (node.cwd / "appendonly.aof").write_bytes(b"")
        self.assertEqual(node.start().wait_log(READY).ask("DBSIZE"), 0)

    def test_an_interrupted_load_serves_nothing_and_begins_again(self):
        redis = Redis(self, "--enable-debug-command", "yes")
        redis.run([("DEBUG", "POPULATE", 100_000)])
        node = Served(self).add("--dir", redis.save().parent)
        for number, code in (signal.SIGTERM, 0), (signal.SIGKILL, -signal.SIGKILL):
            node.start().wait_log("Clients can connect when that is done")
            self.assertEqual([http_status(node, "/live"), http_status(node, "/ready")], [200, 503])
            self.assertRaises(ConnectionRefusedError, node.client)
            node.signal(number)
            self.assertEqual(node.wait_exit(), code)
        node.start().wait_log(READY)
        self.assertEqual(node.ask("DBSIZE"), 100_000)

    def test_a_part_of_the_data_is_never_served(self):
        node = Served(self).add()
        log = node.cwd / "appendonly.aof"
        log.write_bytes(resp.encode(("SET", "old", "text")) + resp.encode(("INCR", "old")))
        self.assertEqual(node.start().wait_log("The node has served no client").wait_exit(), 1)
        log.unlink()
        self.assertEqual(node.start().wait_log("they are gone").wait_exit(), 1)
        log.write_bytes(resp.encode(("SET", "new", 1)) + resp.encode(("SELECT", 16)) + resp.encode(("SET", "far", 1)) + b"*2\r\n$3")
        self.assertEqual(node.start().wait_log("has no bucket 16").wait_exit(), 1)
        node.options += ["--skip-unsupported", "yes", "--aof-load-truncated", "no"]
        self.assertEqual(node.start().wait_log("is truncated").wait_exit(), 1)
        node.options[-1] = "yes"
        self.assertEqual(node.start().wait_log(READY).ask("KEYS", "*"), [b"new"])

    def test_one_of_the_nodes_with_files_founds_the_cluster_and_loads_them(self):
        nodes = Served(self)
        without, founder, other = [nodes.add("--secret", SECRET, "--name", name) for name in "abc"]
        for node in founder, other:
            (node.cwd / "appendonly.aof").write_bytes(resp.encode(("RPUSH", "loaded by", founder.name)))
        for node in nodes:
            node.options += ["--join", ",".join(each.address for each in nodes)]
            node.start()
        nodes.wait_safe()
        self.assertEqual(without.ask("LRANGE", "loaded by", 0, -1), [founder.name.encode()])
        self.assertNotIn("crema ctl plan", founder.log_text())
        self.assertEqual(["is not loaded, because this node joins" in node.log_text() for node in nodes], [False, False, True])
