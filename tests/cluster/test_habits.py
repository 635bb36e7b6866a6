"""What operators of Redis type out of habit works, or names crema's way."""

import re
import time
import unittest
import urllib.parse

import resp
from harness import SLOWNESS, ClusterCase, wait_until
from test_tls import crema

SOON = 30 * SLOWNESS
BUCKETS = [{"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}, {"name": "cache", "db": 1},
           {"name": "carts", "db": 2, "conflict": "siblings"}]


def info_number(node, field):
    return int(re.search(rf"^{field}:(\d+)", node.ask("INFO").decode(), re.MULTILINE)[1])


class Habits(ClusterCase):
    TIMEOUT = 120

    def one_node(self):
        node = self.cluster(1, buckets=[{**bucket, "n": 1} for bucket in BUCKETS])["n1"]
        wait_until(lambda: node.ask("SET", "k", "v") == "OK", SOON, "the strong bucket serves")
        return node

    def test_commands_work_or_name_another_way(self):
        node = self.one_node()
        for command, way in (("SAVE", "crema backup"), ("BGSAVE SCHEDULE", "--format rdb"), ("BGREWRITEAOF", "crema backup"),
                             ("REPLICAOF host 6379", "crema import"), ("SLAVEOF host 6379", "--join"), ("MOVE k 1", "RESTORE"),
                             ("SWAPDB 0 1", "crema load"), ("SHUTDOWN SOON", "syntax"), ("SHUTDOWN ABORT", "No shutdown")):
            self.assert_error(node.ask(*command.split()), "ERR", way)
        self.assertEqual(node.ask("REPLICAOF", "no", "one"), "OK")
        began = int(time.time())
        self.assertGreaterEqual(node.ask("LASTSAVE"), began)
        self.assertEqual(node.ask("CONFIG", "GET", "append*"), [b"appendonly", b"yes", b"appendfsync", b"always"])
        self.assertEqual(node.ask("CONFIG", "GET", "appendfsync", db=1)[1], b"everysec")
        self.assertEqual([node.ask("CONFIG", "SET", "lua-time-limit", 60000), node.ask("CONFIG", "GET", "busy-reply-threshold")[1]],
                         ["OK", b"60000"])
        with node.client() as client:
            for refused in (("MOVE", "k", 1), ("SHUTDOWN",)):
                self.assert_error(client.pipeline([("MULTI",), ("DEL", "k"), refused, ("EXEC",)])[-1], "EXECABORT")
            with self.assertRaises(ConnectionError):
                client.call("SHUTDOWN", "NOSAVE")
        self.assertEqual(node.process.wait(SOON), 0)
        node.process = None
        node.start().wait_ready()
        wait_until(lambda: [node.ask("GET", "k", db=db) for db in (0, 1)] == [b"v", None], SOON, "the key is where it was")

    def test_an_unsupported_command_is_logged_once_without_its_arguments(self):
        node = self.one_node()
        with node.client() as client:
            client.pipeline(2 * [("JSON.SET", "secret"), ("MEMORY", "PURGE", "secret"), ("BGSAVE",), ("secret",), ("MULTI",),
                                 ("LOLWUT", "secret"), ("EXEC",), ("EVAL", "redis.pcall('debug', 'secret')", 0),
                                 ("CONFIG", "SET", "masterauth", "secret"), ("SELECT", 1), ("INCR", "secret"), ("SELECT", 0)])
            client.pipeline([("ft." + "".join(self.random.choices("abcdefgh", k=12)),) for _ in range(1000)] + [("PFSELFTEST",)])
        wait_until(lambda: "PFSELFTEST is not supported" in node.log_text(), SOON, "commands of Redis are logged beyond the limit")
        log = node.log_text()
        for name in ("JSON.SET", "MEMORY PURGE", "BGSAVE", "LOLWUT", "DEBUG", "CONFIG SET MASTERAUTH", "INCR"):
            self.assertEqual(log.count(f" {name} is not supported"), 1, name)
        self.assertEqual(log.count("UNKNOWN command"), 1)
        self.assertNotIn("secret", log.lower())
        self.assertLess(log.count("is not supported"), 300)

    def test_every_name_that_redis_has_is_valid_in_a_rule(self):
        node = self.one_node()
        with resp.Client(self.redis_server()[1]) as redis:
            names = redis.call("COMMAND", "LIST") + [b"@" + name for name in redis.call("ACL", "CAT")]
            redis.call(*"ACL SETUSER app on >pw ~app:* &* +@all -debug -module -script|flush -cluster|reset".split())
            line = redis.call("ACL", "LIST")[0]
        self.assertEqual(node.ask("ACL", "SETUSER", "nobody", *(b"-" + name for name in names)), "OK")
        self.assert_error(node.ask("ACL", "SETUSER", "nobody", "-debgu"), "ERR", "Unknown command")
        self.assertEqual(node.ask("ACL", "SETUSER", *line.split()[1:]), "OK")
        with node.client() as client:
            self.assertEqual(client.pipeline([("AUTH", "app", "pw"), ("SET", "app:1", 1), ("SCRIPT", "EXISTS", "x")]), ["OK", "OK", [0]])
            self.assert_error(client.call("SCRIPT", "FLUSH"), "NOPERM")

    def test_every_node_counts_each_expired_key_of_the_cluster_once(self):
        cluster = self.cluster(buckets=BUCKETS, peers={"suspect_after_ms": 20_000})  # A failover could lose a count.
        node = cluster["n1"]
        for db in range(3):
            wait_until(lambda: node.ask("SET", "deleted", 1, "EX", 1000, db=db) == "OK", SOON, "the bucket serves")
            with node.client(db=db) as client:
                self.assertEqual(client.pipeline([("DEL", "deleted"), *(("SET", key, 1, "PX", 200) for key in range(5))]), [1] + 5 * ["OK"])
        wait_until(lambda: [info_number(x, "expired_keys") for x in cluster] == [15] * 3, SOON, "15 keys have expired", every=0.2)
        self.assertEqual(node.ask("CONFIG", "RESETSTAT"), "OK")
        self.assertEqual(info_number(node, "expired_keys"), 0)

    def test_tools_take_a_url(self):
        node = self.one_node()
        password = "p@ss:w/rd,%"
        self.assertEqual(node.ask("ACL", "SETUSER", "ops", "on", f">{password}", "~*", "&*", "+@all"), "OK")
        self.assertEqual(node.ask("CONFIG", "SET", "requirepass", "a,b"), "OK")
        there = f"{node.host}:{node.port}"
        url = f"redis://ops:{urllib.parse.quote(password, safe='')}@{there}"

        def output(*words, **options):
            done = crema(*words, **options)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout

        output("put", "k", "cached", "--address", f"{url}/1")
        self.assertEqual(output("get", "k", "--address", f"redis://:a,b@{there}/1,redis://:a,b@[::1]:{node.port}/1"), "cached\n")
        self.assertEqual(output("get", "k", "--address", f"{url}/1", "--bucket", "app"), "v\n")
        self.assertIn("n1", output("ctl", "status", "--address", url))
        self.assertEqual(len(output("dump", "--address", f"{url}/1").splitlines()), 1)
        output("load", "-", "--address", f"{url}/2", input=resp.encode(("SET", "k", "loaded")).decode())
        self.assertEqual(output("get", "k", "--address", f"redis://a,b@{there}?db=2"), "loaded\n")
        for bad, code, why in ((f"redis://:hidden@{there}", 1, "password in the URL"), (f"http://:hidden@{there}", 2, "redis://"),
                               (f"redis://:hidden%zz@{there}", 2, "%25"), (f"redis://:hidden@{there}/x", 2, "db"),
                               ("redis://:hidden@:1", 2, "host"), (f"{url},redis://:hidden@{there}", 2, "differ")):
            done = crema("get", "k", "--address", bad)
            self.assertEqual((done.returncode, why in done.stderr, "hidden" in done.stderr), (code, True, False), done.stderr)


if __name__ == "__main__":
    unittest.main()
