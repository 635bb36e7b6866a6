"""A right ends when its revocation is acknowledged, whatever its connection is doing and wherever it is connected."""

import concurrent.futures
import http.client
import json
import shutil
import subprocess
import threading

import resp
from harness import BINARY, SANITIZED, SLOWNESS, ClusterCase, newer_server, wait_until
from resp import Error
from test_http import ask
from test_users import basic

BUCKETS = [{"name": "app", "db": 0, "mode": "strong", "durability": "interval"}, {"name": "other", "db": 1}]
SOON = 10 * SLOWNESS
EVERYTHING = ("on", "~*", "&*", "+@all")


class Scene:
    """One user with one connection, and the key and the channel that it is about to lose."""

    def __init__(self, case, name, admin, port):
        self.case, self.name, self.admin = case, name, admin
        self.key = f"key:{name}".encode()
        case.assertEqual(admin.call("ACL", "SETUSER", name, "nopass", *EVERYTHING), "OK")
        self.client = resp.Client(port, timeout=SOON)
        case.addCleanup(self.client.close)
        case.assertEqual(self.client.call("AUTH", name, "any"), "OK")
        self.id = self.client.call("CLIENT", "ID")

    def must(self, *commands):
        for reply in self.client.pipeline(commands):
            self.case.assertNotIsInstance(reply, Error)

    def heard(self, *last):
        """All that the server still says, until it has answered `last` and a QUIT or has closed the connection."""
        said = b""
        try:
            self.client.socket.sendall(b"".join(map(resp.encode, [*last, ("QUIT",)])))
            while more := self.client.reader.read1():
                said += more
        except ConnectionError:
            pass
        return said


# A state brings the connection into it, and returns a function that tells whether the connection has used its right since.

def idle(scene):
    scene.admin.call("SET", scene.key, "private")
    return lambda: b"private" in scene.heard(("GET", scene.key))


def blocked(scene):
    scene.client.socket.sendall(resp.encode(("BRPOP", scene.key, 0)))
    wait_until(lambda: b"flags=b" in scene.admin.call("CLIENT", "LIST", "ID", scene.id), SOON, "the client is blocked")

    def has_popped():
        scene.admin.call("LPUSH", scene.key, "private")
        return b"private" in scene.heard() or scene.admin.call("LLEN", scene.key) == 0
    return has_popped


def reading_a_stream(scene):
    scene.client.socket.sendall(resp.encode(("XREAD", "BLOCK", 0, "STREAMS", scene.key, "$")))
    wait_until(lambda: b"flags=b" in scene.admin.call("CLIENT", "LIST", "ID", scene.id), SOON, "the client is blocked")
    return lambda: scene.admin.call("XADD", scene.key, "*", "a", "private") and b"private" in scene.heard()


def subscribed(scene):
    scene.must(("SUBSCRIBE", scene.key))

    def has_heard():
        if scene.admin.call("PUBLISH", scene.key, "private") == 0:
            return False
        try:
            return scene.client.read_reply() == [b"message", scene.key, b"private"]
        except ConnectionError:
            return False
    return has_heard


def tracking(scene, *mode):
    scene.must(("HELLO", 3), ("CLIENT", "TRACKING", "ON", *mode), ("GET", scene.key))
    return lambda: scene.admin.call("SET", scene.key, "v") and scene.key in scene.heard(("PING",))


def tracking_a_prefix(scene):
    return tracking(scene, "BCAST", "PREFIX", scene.key)


def in_transaction(scene, command=None):
    scene.must(("MULTI",), command or ("SET", scene.key, "v"))

    def has_written():
        scene.heard(("EXEC",))
        return scene.admin.call("EXISTS", scene.key) == 1
    return has_written


def with_a_queued_script(scene):
    return in_transaction(scene, ("EVAL", "return redis.call('SET', KEYS[1], 'v')", 1, scene.key))


STATES = [idle, blocked, reading_a_stream, subscribed, tracking, tracking_a_prefix, in_transaction, with_a_queued_script]
# For each way, the ACL subcommands. None stands for the user's name.
REVOCATIONS = {
    "delete": [("DELUSER", None)],
    "recreate": [("DELUSER", None), ("SETUSER", None, "nopass", *EVERYTHING)],
    "reset": [("SETUSER", None, "reset")],
    "commands": [("SETUSER", None, "-@all")],
    "patterns": [("SETUSER", None, "resetkeys", "resetchannels", "~elsewhere")],
}
# As in Redis, these concern only new logins, or grant more.
HARMLESS = {
    "nothing": [],
    "disable": [("SETUSER", None, "off")],
    "password": [("SETUSER", None, ">new")],
    "unrelated": [("SETUSER", None, "-flushall")],
}


class Revocation(ClusterCase):
    TIMEOUT = 180

    def keeps_right(self, admin, port, state, way, orders):
        scene = Scene(self, f"{state.__name__}-{way}", admin, port)
        uses_right = state(scene)
        for order in orders:
            self.assertNotIsInstance(admin.call("ACL", *[scene.name if word is None else word for word in order]), Error)
        return bool(uses_right())

    def kept(self, admin, port, ways, states=STATES):
        return {(state.__name__, way) for state in states for way, orders in ways.items()
                if self.keeps_right(admin, port, state, way, orders)}

    def started(self, size=3):
        cluster = self.cluster(size, buckets=[{**bucket, "n": size} for bucket in BUCKETS])
        wait_until(lambda: all(node.ask("SET", "k", "v") == "OK" for node in cluster), 3 * SOON, "the strong bucket serves")
        return cluster

    def test_no_state_of_a_connection_outlasts_a_revocation_at_another_node(self):
        n1, n2, _ = self.started()
        with n1.client() as admin:
            self.assertEqual(self.kept(admin, n2.port, REVOCATIONS), set())
            buckets = {"bucket": [("SETUSER", None, "bucket:other")]}
            self.assertEqual(self.kept(admin, n2.port, buckets), {("subscribed", "bucket")}, "channels belong to no bucket")

    def test_other_changes_leave_connections_alone(self):
        n1, n2, _ = self.started()
        # After any change of its rights, a tracking client drops its whole cache, and a queued script has to be sent again.
        affected = {("tracking", "unrelated"), ("with_a_queued_script", "unrelated")}
        with n1.client() as admin:
            self.assertEqual(self.kept(admin, n2.port, HARMLESS), {(x.__name__, way) for x in STATES for way in HARMLESS} - affected)

    def test_redis_agrees_where_it_checks_rights(self):
        if not (binary := newer_server("redis74")):
            self.skipTest("Redis 7.4 is not installed")
        port = self.redis_server(binary)[1]
        with resp.Client(port) as admin:
            self.assertEqual(self.kept(admin, port, HARMLESS), {(x.__name__, way) for x in STATES for way in HARMLESS})
            # Redis looks only at the channels of a subscriber, and at no right of a tracking client.
            lax = {(x, way) for x in ("tracking", "tracking_a_prefix") for way in ("reset", "commands", "patterns")}
            lax.add(("subscribed", "commands"))
            self.assertEqual(self.kept(admin, port, REVOCATIONS) - lax, set())

    def test_http_follows_at_once(self):
        n1, n2, _ = self.started()
        for way, orders in {**REVOCATIONS, "disable": HARMLESS["disable"], "password": [("SETUSER", None, "<old", ">new")]}.items():
            self.assertEqual(n1.ask("ACL", "SETUSER", way, ">old", *EVERYTHING), "OK")
            self.assertEqual(ask(n2, "GET", "/buckets/app/keys/k", Authorization=basic(way, "old")).status, 200)
            for order in orders:
                n1.ask("ACL", *[{None: way, "nopass": ">new"}.get(word, word) for word in order])
            self.assertIn(ask(n2, "GET", "/buckets/app/keys/k", Authorization=basic(way, "old")).status, (401, 403), way)

    def test_a_node_that_missed_both_steps_of_a_replacement_ends_the_old_logins(self):
        n1, _, n3 = self.started()
        self.assertEqual(n1.ask("ACL", "SETUSER", "app", ">leaked", *EVERYTHING), "OK")
        with n3.client() as old:
            self.assertEqual(old.call("AUTH", "app", "leaked"), "OK")
            n3.pause()
            wait_until(lambda: n1.sees("n3", "down"), SOON, "n1 has noticed the pause")
            self.assertEqual([n1.ask("ACL", "DELUSER", "app"), n1.ask("ACL", "SETUSER", "app", ">new", *EVERYTHING)], [1, "OK"])
            n3.resume()
            self.assert_error(old.read_reply(), "NOAUTH", "deleted")

    def test_a_node_that_missed_a_kill_ends_the_logins_with_a_former_password(self):
        n1, _, n3 = self.started()
        with n1.client() as admin, n3.client() as old:
            self.assertEqual([admin.call("ACL", "SETUSER", "default", ">leaked"), old.call("AUTH", "leaked")], ["OK"] * 2)
            n3.pause()
            wait_until(lambda: json.loads(admin.call("KV.STATUS"))["members"][2]["state"] == "down", SOON, "n1 has noticed the pause")
            self.assertEqual(admin.call("ACL", "SETUSER", "default", "resetpass", ">new"), "OK")
            self.assertEqual(admin.call("ACL", "SETUSER", "other"), "OK")
            n3.resume()
            self.assert_error(old.read_reply(), "NOAUTH")

    def test_a_node_on_an_empty_disk_keeps_no_client_that_came_before_it_knew_the_password(self):
        n1, n2, n3 = self.cluster(buckets=[{"name": "default", "db": 0}])
        self.assertEqual(n1.ask("CONFIG", "SET", "requirepass", "secret"), "OK")
        n3.kill()
        shutil.rmtree(n3.entry["data_dir"])
        n1.pause()
        n2.pause()
        n3.start()
        wait_until(lambda: n3.ask("PING") == "PONG", SOON, "n3 takes clients")
        with n3.client() as early:
            self.assertEqual(early.call("ACL", "WHOAMI"), b"default")
            n1.resume()
            n2.resume()
            self.assert_error(early.read_reply(), "NOAUTH")

    def test_the_password_of_a_disabled_user_is_not_said_to_be_accepted(self):
        node = self.cluster(1)["n1"]
        self.assertEqual(node.ask("ACL", "SETUSER", "app", "off"), "OK")
        done = subprocess.run([BINARY, "ctl", "password", "app", "--address", f"{node.host}:{node.port}"], input="new\n", text=True,
                              capture_output=True, check=True)
        self.assertIn("app is disabled", done.stderr)
        self.assertNotIn("accept", done.stdout)

    def test_no_state_of_a_connection_outlasts_a_revocation_during_a_pause_of_its_node(self):
        cluster = self.started()
        n1, n3 = cluster["n1"], cluster["n3"]
        with n1.client(3 * SOON) as admin:
            reader, worker, listener, usurper = (Scene(self, name, admin, n3.port) for name in ("a", "b", "c", "d"))
            worker.client.socket.sendall(resp.encode(("BRPOP", worker.key, 0)))
            wait_until(lambda: b"flags=b" in admin.call("CLIENT", "LIST", "ID", worker.id), SOON, "the client is blocked")
            listener.must(("SUBSCRIBE", listener.key))
            n3.pause()
            wait_until(lambda: n1.sees("n3", "down"), SOON, "n1 has noticed the pause")
            self.assertEqual(admin.call("ACL", "DELUSER", "a", "b", "c", "d"), 4)
            wait_until(lambda: admin.call("SET", reader.key, "private") == "OK", SOON, "the bucket serves")
            admin.pipeline([("LPUSH", worker.key, "private"), ("PUBLISH", listener.key, "private")])
            reader.client.socket.sendall(resp.encode(("GET", reader.key)))
            usurper.client.socket.sendall(resp.encode(("ACL", "SETUSER", "d", "nopass", *EVERYTHING)))
            with concurrent.futures.ThreadPoolExecutor() as pool:
                over_http = pool.submit(ask, n3, "GET", "/buckets/app/keys/k", Authorization=basic("a", "any"))
                n3.resume()
                self.assertEqual([x.name for x in (reader, worker, listener, usurper) if b"private" in x.heard()], [])
                self.assertEqual(over_http.result().status, 401)
            self.assertEqual(admin.call("ACL", "USERS"), [b"default"])
            wait_until(lambda: admin.call("LLEN", worker.key) == 1, SOON, "the job is still there")

    def test_no_write_of_a_deleted_user_lands_after_the_acknowledgement(self):
        n1, n2, _ = self.started()
        with n1.client(3 * SOON) as admin:
            scene = Scene(self, "writer", admin, n2.port)
            script = "for i = 1, 3e7 do end redis.call('INCR', KEYS[1])"
            scene.client.socket.sendall(resp.encode(("EVAL", script, 1, scene.key)) + resp.encode(("INCR", "n")) * 500)
            wait_until(lambda: b"cmd=incr" in n2.ask("CLIENT", "LIST", "ID", scene.id), SOON, "the writes are under way", 0.005)
            wait_until(lambda: not isinstance(admin.call("ACL", "DELUSER", "writer"), Error), 3 * SOON, "the user is deleted")
            self.assertEqual(admin.call("SET", "n", 0), "OK")
            scene.heard()
            self.assertEqual(admin.call("GET", "n"), b"0")

    def test_a_listing_over_http_ends_with_its_user(self):
        n1 = self.started(1)["n1"]
        with n1.client(3 * SOON) as admin:
            admin.pipeline([("ACL", "SETUSER", "app", "nopass", *EVERYTHING), *(("SET", f"{i:02000}", 1) for i in range(12_000))])
            connection = http.client.HTTPConnection("127.0.0.1", n1.entry["http_port"], timeout=SOON)
            self.addCleanup(connection.close)
            connection.request("GET", "/buckets/app/keys", headers={"Authorization": basic("app", "any")})
            listing = connection.getresponse()
            self.assertEqual(admin.call("ACL", "DELUSER", "app"), 1)
            body = json.load(listing)
        self.assertEqual(body["error"]["code"], "not_allowed")
        self.assertLess(len(body["keys"]), 12_000)

    def test_the_last_of_several_settings_in_a_transaction_holds(self):
        n1 = self.started(1)["n1"]
        with n1.client() as admin:
            admin.pipeline([("MULTI",), *(("CONFIG", "SET", "busy-reply-threshold", ms) for ms in (20_000, 30_000, 40_000)), ("EXEC",)])
            wait_until(lambda: admin.call("CONFIG", "GET", "busy-reply-threshold")[1] == b"40000", SOON, "the last value is stored")

    def test_each_node_continues_from_the_change_that_another_has_acknowledged(self):
        clients = [node.client() for node in self.started()]
        library = "#!lua name=lib\nredis.register_function('f', function() return %d end)"
        for i in range(12):
            a, b, c = (clients[(i + k) % 3] for k in range(3))
            self.assertEqual([x.call("ACL", "SETUSER", "guest", word, "nopass") for x, word in ((a, "on"), (b, "off"))], ["OK"] * 2)
            self.assert_error(c.call("AUTH", "guest", "any"), "WRONGPASS")
            self.assertEqual([x.call("CONFIG", "SET", "script-cpu-limit", ms) for x, ms in ((a, 7000), (b, 8000))], ["OK"] * 2)
            self.assertEqual(c.call("CONFIG", "GET", "script-cpu-limit")[1], b"8000")
            self.assertEqual([x.call("FUNCTION", "LOAD", "REPLACE", library % n) for x, n in ((a, 1), (b, 2))], [b"lib"] * 2)
            self.assertEqual(c.call("FCALL", "f", 0), 2)
        for client in clients:
            client.close()

    def test_changes_of_one_user_at_all_nodes_at_once_are_all_kept(self):
        cluster, replies = self.started(), []

        def grant(node):
            with node.client(6 * SOON) as client:
                for i in range(8):
                    replies.append(client.call("ACL", "SETUSER", "app", "on", f"~{node.name}:{i}"))
                    replies.append(client.call("ACL", "SETUSER", f"same{i}", "on", "+get"))
        threads = [threading.Thread(target=grant, args=(node,)) for node in cluster]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(replies, ["OK"] * 48)
        described = cluster["n1"].ask("ACL", "GETUSER", "app")
        self.assertEqual(len(described[described.index(b"keys") + 1].split()), 24)

    def test_changes_of_users_leave_no_copies_behind(self):
        n1 = self.started(1)["n1"]
        rules = "on ~tenant:{0}:* %R~reports:{0}:* &tenant:{0}:* +get +set +del"
        self.assertEqual(n1.ask("KV.ACL", "".join(f"user t{i} {rules.format(i)}\n" for i in range(3000))), "OK")
        with n1.client() as admin:
            def replace(numbers):
                for i in numbers:
                    self.assertEqual(admin.call("ACL", "SETUSER", f"t{i + 3000}", *rules.format(i).split()), "OK")
                    self.assertEqual(admin.call("ACL", "DELUSER", f"t{i}"), 1)
            replace(range(10))
            before = n1.rss_mb()
            replace(range(10, 60))
        # One table takes about 3 MB. Sanitizers keep freed memory.
        if not SANITIZED:
            wait_until(lambda: n1.rss_mb() - before < 100, 3 * SOON, "the memory is level")


class Connections(ClusterCase):
    """Each test runs against Redis too."""

    def ports(self):
        return self.cluster(1, buckets=[{**BUCKETS[0], "n": 1}])["n1"].port, self.redis_server()[1]

    def test_little_is_read_before_a_login(self):
        for port in self.ports():
            with resp.Client(port) as admin:
                self.assertEqual(admin.call("CONFIG", "SET", "requirepass", "secret"), "OK")
            for start, error in (b"*100\r\n", "unauthenticated multibulk length"), (b"*2\r\n$16385\r\n", "unauthenticated bulk length"):
                with resp.Client(port) as client:
                    client.socket.sendall(start)
                    self.assert_error(client.read_reply(), "ERR", error)
            with resp.Client(port) as client:
                self.assertEqual(client.pipeline([("AUTH", "secret"), ("ECHO", "x" * 100000)]), ["OK", b"x" * 100000])

    def test_the_password_of_migrate_is_not_shown(self):
        for port in self.ports():
            with resp.Client(port) as monitor, resp.Client(port) as client:
                self.assertEqual([monitor.call("MONITOR"), client.call("CONFIG", "SET", "slowlog-log-slower-than", 0)], ["OK"] * 2)
                client.call("MIGRATE", "127.0.0.1", port, "missing", 0, 10, "AUTH", "hunter2")
                client.pipeline([("ACL", "SETUSR", "app", ">hunter2"), ("KV.EXPLAIN", "MIGRATE", "AUTH", "hunter2")])
                self.assertNotIn("hunter2", str(client.call("SLOWLOG", "GET", -1)))
                client.call("ECHO", "end")
                self.assertNotIn("hunter2", str(list(iter(lambda monitor=monitor: monitor.read_reply().split("] ")[1], '"ECHO" "end"'))))

    def test_timeout_closes_only_idle_clients(self):
        for port in self.ports():
            with resp.Client(port) as admin, resp.Client(port) as subscriber, resp.Client(port) as worker, resp.Client(port) as quiet:
                wait_until(lambda admin=admin: admin.call("SET", "k", "v") == "OK", 3 * SOON, "the bucket serves")
                subscriber.call("SUBSCRIBE", "news")
                worker.socket.sendall(resp.encode(("BLPOP", "jobs", 0)))
                self.assertEqual(quiet.call("CONFIG", "SET", "timeout", 2), "OK")
                wait_until(lambda admin=admin, quiet=quiet: admin.call("PING") and quiet.at_end(), SOON, "the idle client is closed", 0.05)
                self.assertEqual([admin.call("PUBLISH", "news", "x"), admin.call("LPUSH", "jobs", "x")], [1, 1])
                self.assertEqual(worker.read_reply(), [b"jobs", b"x"])
                self.assertEqual(admin.call("CONFIG", "GET", "timeout"), [b"timeout", b"2"])
                self.assert_error(admin.call("CONFIG", "SET", "timeout", -1), "ERR", "between 0 and")

    def test_maxclients_changes_while_the_server_runs(self):
        for port in self.ports():
            with resp.Client(port) as admin:
                self.assertEqual(admin.call("CONFIG", "SET", "maxclients", 1), "OK")
                with resp.Client(port) as second:
                    self.assert_error(second.call("ECHO", "x"), "ERR", "max number of clients")
                self.assertEqual(admin.call("CONFIG", "SET", "maxclients", 50), "OK")
                with resp.Client(port) as second:
                    self.assertIn(b"maxclients:50", second.call("INFO", "clients"))

    def test_maxclients_stays_within_the_limit_of_open_files(self):
        node = self.cluster(1, buckets=[{"name": "app", "db": 0, "n": 1}])["n1"]
        before = node.ask("CONFIG", "GET", "maxclients")
        self.assert_error(node.ask("CONFIG", "SET", "maxclients", 2 ** 31 - 1), "ERR", "not able to handle")
        self.assertEqual(node.ask("CONFIG", "GET", "maxclients"), before)
