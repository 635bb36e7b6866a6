"""Users, passwords and rights: the same on all nodes, whatever way a client comes."""

import base64
import contextlib
import json

from harness import SLOWNESS, ClusterCase, wait_until
from network import Namespace, Network
from resp import Error
from test_http import ask

BUCKETS = [{"name": "plain", "db": 0}, {"name": "orders", "db": 1, "mode": "strong", "durability": "interval"}]
SOON = 10 * SLOWNESS


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


@contextlib.contextmanager
def within(namespace):
    with Namespace(new=False) as here:
        namespace.enter()
        try:
            yield
        finally:
            here.enter()


class Users(ClusterCase):
    def test_a_user_made_at_one_node_is_known_to_all_and_after_a_restart(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        n1, n2, n3 = cluster
        self.assertEqual(n1.ask("ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+@all", "-@dangerous"), "OK")
        self.assertEqual(n1.ask("AUTH", "app", "secret"), "OK", "the node that was asked knows it at once")
        for node in (n2, n3):
            wait_until(lambda node=node: b"app" in node.ask("ACL", "USERS"), SOON, f"{node.name} knows the user")
            with node.client() as client:
                self.assert_error(client.call("AUTH", "app", "Secret"), "WRONGPASS")
                # What follows waits until the password was looked at.
                self.assertEqual(client.pipeline([("AUTH", "app", "secret"), ("SET", "app:1", "v")]), ["OK", "OK"])
                self.assert_error(client.call("SET", "other", "v"), "NOPERM", "keys")
                self.assert_error(client.call("CONFIG", "GET", "port"), "NOPERM", "config|get")
        n3.terminate()
        n3.start().wait_ready()
        with n3.client() as client:
            self.assertEqual(client.pipeline([("AUTH", "app", "secret"), ("GET", "app:1")]), ["OK", b"v"])
            self.assertEqual(n2.ask("ACL", "DELUSER", "app"), 1)
            wait_until(lambda: b"app" not in n3.ask("ACL", "USERS"), SOON, "n3 has forgotten the user")
            self.assert_error(client.call("PING"), "NOAUTH", "deleted")

    def test_two_who_change_users_at_once_both_succeed(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        with cluster["n1"].client(30) as a, cluster["n2"].client(30) as b:
            for i in range(5):
                for client, name in ((a, f"a{i}"), (b, f"b{i}")):
                    client.socket.sendall(f"ACL SETUSER {name} on nopass +@all ~*\r\n".encode())
                self.assertEqual([client.reader.readline() for client in (a, b)], [b"+OK\r\n"] * 2)
            wait_until(lambda: len(cluster["n3"].ask("ACL", "USERS")) == 11, SOON, "n3 knows all users")

    def test_scripts_keep_to_the_keys_that_somebody_may_use(self):
        n1 = self.cluster(3, buckets=BUCKETS)["n1"]
        self.assertEqual(n1.ask("ACL", "SETUSER", "app", "on", "nopass", "~app:*", "+@all"), "OK")
        with n1.client() as client:
            self.assertEqual(client.pipeline([("AUTH", "app", "x"), ("SELECT", "orders")]), ["OK", "OK"])
            script = "redis.call('SET', KEYS[1], ARGV[1]); return redis.call('GET', KEYS[1])"
            self.assertEqual(client.call("EVAL", script, 1, "app:1", "v"), b"v")
            self.assert_error(client.call("EVAL", script, 1, "other", "v"), "NOPERM")
            for command in ("'GET', 'other{app:1}'", "'DEL', 'other{app:1}'", "'RENAME', KEYS[1], 'other{app:1}'"):
                self.assert_error(client.call("EVAL", f"return redis.call({command})", 1, "app:1"), "NOPERM")
            self.assertEqual(client.call("GET", "app:1"), b"v")

    def test_scripts_need_not_declare_the_keys_that_their_user_may_use(self):
        n1 = self.cluster(3, buckets=BUCKETS)["n1"]
        self.assertEqual(n1.ask("ACL", "SETUSER", "app", "on", "nopass", "~app,1:*", "%R~prices:*", "+@all"), "OK")
        with n1.client() as client:
            self.assertEqual(client.pipeline([("AUTH", "app", "x"), ("SELECT", "orders")]), ["OK", "OK"])
            script = "return redis.call('INCR', ARGV[1])"
            self.assertEqual(client.call("EVAL", script, 0, "app,1:n"), 1)
            for key in ("prices:n", "app", "1:n"):
                self.assert_error(client.call("EVAL", script, 0, key), "NOPERM")
            self.assertIsNone(client.call("EVAL", "return redis.call('GET', 'prices:n')", 0))

    def test_a_script_is_told_that_its_user_may_not_publish(self):
        n1 = self.cluster(3, buckets=BUCKETS)["n1"]
        self.assertEqual(n1.ask("ACL", "SETUSER", "app", "on", "nopass", "~*", "&news:*", "+@all"), "OK")
        with n1.client() as client:
            self.assertEqual(client.pipeline([("AUTH", "app", "x"), ("SELECT", "orders")]), ["OK", "OK"])
            script = "return redis.call('PUBLISH', ARGV[1], 'x')"
            self.assertEqual(client.call("EVAL", script, 0, "news:1"), 0)
            self.assert_error(client.call("EVAL", script, 0, "other"), "NOPERM", "channels")
            self.assertIsNone(client.call("EVAL", "return redis.acl_check_cmd('PUBLISH', 'other', 'x')", 0))
            self.assertEqual(n1.ask("ACL", "SETUSER", "app", "-publish", "-spublish"), "OK")
            self.assert_error(client.call("EVAL", script, 0, "news:1"), "NOPERM")

    def test_scripts_do_not_join_the_commands_of_one_selector_with_the_keys_of_another(self):
        n1 = self.cluster(3, buckets=BUCKETS)["n1"]
        cases = {"reader": (["+get", "~*", "(+@all ~app:*)"], ["redis.call('SET', 'other{app:1}', 1)", 1, "app:1"]),
                 "caller": (["+eval", "~other*", "(+@all ~app:*)"], ["redis.call('SET', KEYS[1], 1)", 1, "other{app:1}"])}
        for name, (rules, script) in cases.items():
            with self.subTest(name), n1.client() as client:
                self.assertEqual(n1.ask("ACL", "SETUSER", name, "on", "nopass", *rules), "OK")
                self.assertEqual(client.pipeline([("AUTH", name, "x"), ("SELECT", "orders")]), ["OK", "OK"])
                self.assert_error(client.call("EVAL", *script), "NOPERM")
                self.assertEqual(client.call("EVAL", "return redis.call('SET', KEYS[1], 1)", 1, "app:1"), "OK")

    def test_who_may_not_run_scripts_is_told_which_right_it_lacks(self):
        n1 = self.cluster(3, buckets=BUCKETS)["n1"]
        self.assertEqual(n1.ask("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@read", "+@write", "+@scripting", "+select"), "OK")
        with n1.client() as client:
            self.assertEqual(client.pipeline([("AUTH", "app", "x"), ("SELECT", "orders"), ("EVAL", "return 1", 0)]), ["OK", "OK", 1])
            self.assertEqual(n1.ask("ACL", "SETUSER", "app", "-getdel"), "OK")
            self.assert_error(client.call("EVAL", "return redis.call('getdel', KEYS[1])", 1, "app:1"), "NOPERM", "'getdel'")
        self.assertEqual(n1.ask("ACL", "DRYRUN", "app", "EVAL", "return 1", 0), "OK")

    def test_rules_that_would_not_read_back_are_refused(self):
        n1 = self.cluster(1, buckets=BUCKETS)["n1"]
        for rules in (["~shop: ~*"], ["resetchannels", "&my channel"], ["bucket:a\tb"], ["(~a) +get)"]):
            self.assert_error(n1.ask("ACL", "SETUSER", "default", "resetkeys", *rules), "ERR", "ACL SETUSER")
        self.assertEqual(n1.ask("ACL", "SETUSER", "default", "resetkeys", "%R~*", "~a", "%W~*"), "OK")
        self.assertEqual(n1.ask("SET", "b", 1), "OK")

    def test_a_listener_that_loses_its_right_hears_no_more(self):
        n1 = self.cluster(1, buckets=BUCKETS)["n1"]
        for command, revocation in ((["SUBSCRIBE", "news"], ["SETUSER", "app", "resetchannels"]),
                                    (["PSUBSCRIBE", "n*"], ["DELUSER", "app"]),
                                    (["MONITOR"], ["SETUSER", "app", "-monitor"])):
            self.assertEqual(n1.ask("ACL", "SETUSER", "app", "reset", "on", "nopass", "&*", "+@all"), "OK")
            with self.subTest(command), n1.client() as client:
                self.assertNotIsInstance(client.pipeline([("AUTH", "app", "x"), command])[1], Error)
                self.assertNotIsInstance(n1.ask("ACL", *revocation), Error)
                n1.ask("PUBLISH", "news", "secret")
                self.assertNotIn(b"secret", b"".join(iter(lambda client=client: client.socket.recv(4096), b"")))

    def test_a_password_counts_for_every_way_in(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        n1, n2, n3 = cluster
        self.assertEqual(n1.ask("CONFIG", "SET", "requirepass", "secret"), "OK")
        wait_until(lambda: all(isinstance(n.ask("PING"), Error) for n in cluster), SOON, "all ask for the password")
        key = "/buckets/plain/keys/a"
        with n3.client() as client:
            self.assertEqual(client.pipeline([("AUTH", "secret"), ("SET", "a", "1")]), ["OK", "OK"])
            refused = ask(n2, "GET", key)
            self.assertEqual((refused.status, refused.json()["code"]), (401, "needs_login"))
            self.assertIn("Basic", refused.headers["WWW-Authenticate"])
            self.assertEqual(ask(n2, "GET", key, Authorization=basic("default", "no")).json()["code"], "wrong_password")
            self.assertEqual(ask(n2, "GET", key, Authorization=basic("default", "secret")).body, b"1")
            self.assertEqual(ask(n2, "GET", "/metrics").status, 401)
            self.assertEqual(ask(n2, "GET", "/ready").status, 200, "load balancers need no password")
            self.assertEqual(client.call("ACL", "SETUSER", "web", "on", ">pw", "%R~a", "+@read", "+@write"), "OK")
        by_web = basic("web", "pw")
        wait_until(lambda: ask(n1, "GET", key, Authorization=by_web).status == 200, SOON, "the user may read a key")
        self.assertEqual(ask(n1, "PUT", key, b"2", Authorization=by_web).json()["code"], "not_allowed")
        self.assertEqual(ask(n1, "GET", "/metrics", Authorization=by_web).status, 403)
        many = json.dumps([{"op": "get", "key": "a"}, {"op": "get", "key": "b"}])
        answer = ask(n1, "POST", "/buckets/plain/keys", many, Authorization=by_web, Content_Type="application/json")
        self.assertEqual([x["status"] for x in answer.json()["results"]], [200, 403])

    def test_tools_take_the_password_from_the_environment(self):
        n1 = self.cluster(1)["n1"]
        self.assertEqual(n1.ask("CONFIG", "SET", "requirepass", "secret"), "OK")
        refused = n1.ctl("status")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("CREMA_PASSWORD", refused.stderr)
        done = n1.ctl("status", environment={"CREMA_PASSWORD": "secret"})
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("does not take the password", n1.ctl("status", environment={"CREMA_PASSWORD": "no"}).stderr)


class ProtectedMode(ClusterCase):
    def test_without_a_password_only_the_own_machine_is_served(self):
        network = Network(self, 1)
        n1 = self.cluster(1, start=False, network=network, protected_mode=True)["n1"]
        n1.start()
        with within(network.namespaces[0]):
            n1.wait_ready()
            self.assertEqual(n1.ask("SET", "a", "1"), "OK")
        self.assert_error(n1.ask("GET", "a"), "DENIED", "protected mode", "requirepass")
        with within(network.namespaces[0]):
            self.assertEqual(n1.ask("CONFIG", "SET", "requirepass", "secret"), "OK")
        with n1.client() as client:
            self.assertEqual(client.pipeline([("AUTH", "secret"), ("GET", "a")]), ["OK", b"1"])

    def test_a_node_that_lets_in_everybody_says_so(self):
        network = Network(self, 1)
        n1 = self.cluster(1, network=network)["n1"]
        self.assertEqual(n1.ask("SET", "a", "1"), "OK", "a file of before means what it meant")
        self.assertIn("protected_mode", n1.log_text())
        self.assertNotIn("protected_mode", self.cluster(1)["n1"].log_text(), "it listens on loopback only")
