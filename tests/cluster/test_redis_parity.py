"""Habits of Redis users, each tried on redis-server first and then on `crema serve`."""

import signal
import subprocess

from harness import BINARY, SLOWNESS, ClusterCase, wait_until
from imports import Redis
from serve import SECRET, Served

SOON = 30 * SLOWNESS


class RedisParity(ClusterCase):
    TIMEOUT = 180

    def test_a_hangup_is_ignored_and_a_rotated_log_goes_on(self):
        self.addCleanup(signal.signal, signal.SIGHUP, signal.signal(signal.SIGHUP, lambda *_: None))  # Children inherit an ignored one.
        redis, node = Redis(self, "--logfile", "log"), Served(self).add("--logfile", "log").start().wait_ready()
        for server, log in (redis, redis.directory / "log"), (node, node.cwd / "log"):
            log.rename(log.with_suffix(".1"))
            server.process.send_signal(signal.SIGHUP)
            self.assertEqual(server.ask("SET", "k", "v"), "OK")
            server.process.terminate()
            self.assertEqual(server.process.wait(SOON), 0)
            self.assertIn("SIGTERM", log.read_text())
        node.process = None

    def test_the_list_of_modules_is_empty(self):
        for server in Redis(self), Served(self).add().start().wait_ready():
            with server.client() as client:
                self.assertEqual(client.pipeline([("MODULE", "LIST"), ("MULTI",), ("MODULE", "LIST"), ("EXEC",)]),
                                 [[], "OK", "QUEUED", [[]]])
                self.assert_error(client.call("MODULE", "LIST", "x"), "ERR", "wrong number of arguments")

    def test_databases_gives_so_many_dbs(self):
        redis = Redis(self, "--databases", 32)
        redis.ask("SET", "tenant", "twenty", db=20)
        redis.save()
        node = Served(self).add("--databases", 32, "--dir", redis.directory).start().wait_ready()
        for server in redis, node:
            self.assertEqual([server.ask("GET", "tenant", db=20), server.ask("INCR", "visits", db=31)], [b"twenty", 1])
            self.assert_error(server.ask("SELECT", 32), "ERR", "out of range")
            self.assertEqual(server.ask("CONFIG", "GET", "databases"), [b"databases", b"32"])
            self.assertEqual([server.ask("FLUSHALL", db=31), server.ask("DBSIZE", db=20)], ["OK", 0])

    def test_a_restore_brings_the_number_of_dbs(self):
        saved, fresh = (Served(self).add(*options).start().wait_ready() for options in (["--databases", 18], []))
        self.assertEqual(saved.ask("SET", "k", "v", db=17), "OK")
        for node, tool in (saved, "backup"), (fresh, "restore"):
            subprocess.run([BINARY, tool, saved.cwd / "backups", "--address", node.address], check=True, capture_output=True)
        self.assertEqual([fresh.ask("GET", "k", db=17), fresh.ask("FLUSHALL"), fresh.ask("GET", "k", db=17)], [b"v", "OK", None])

    def test_a_raised_line_adds_dbs_to_a_cluster_and_spares_other_buckets(self):
        nodes = Served(self)
        first = nodes.add("--secret", SECRET).start().wait_ready()
        others = [nodes.add("--secret", SECRET, "--join", first.address).start() for _ in range(2)]
        nodes.wait_safe()
        self.assertEqual(first.ctl("bucket", "create", "orders", "mode=strong", "db=17").returncode, 0)
        wait_until(lambda: first.ask("SET", "k", "kept", db=17) == "OK", SOON, "the bucket serves")
        others[0].terminate()
        others[0].options += ["--databases", "20"]
        self.assertEqual(others[0].start().wait_ready().ask("SET", "k", "v", db=19), "OK")
        self.assertEqual(others[0].ask("FLUSHALL"), "OK")
        self.assertEqual([first.ask("GET", "k", db=db) for db in (17, 19)], [b"kept", None])

    def test_a_watch_of_many_missing_keys_fails_only_by_a_change(self):
        servers = [Redis(self), *(Served(self).add(*options).start().wait_ready() for options in ([], ["--sharded"]))]
        for server in servers:
            for pattern, count in ("{{seats}}:{}", 1000), ("{{rows}}:{}", 5000), ("spread:{}", 4000):
                keys = [pattern.format(i) for i in range(count)]
                for meanwhile, outcome in ((keys[count // 2], None), (pattern.format("other"), ["OK"])):
                    with self.subTest(server=servers.index(server), pattern=pattern), server.client() as client, server.client() as other:
                        self.assertEqual(client.call("WATCH", *keys), "OK")
                        self.assertEqual(other.pipeline([("WATCH", f"{keys[0]}:more"), ("SET", meanwhile, 1), ("DEL", meanwhile)]),
                                         ["OK", "OK", 1])
                        self.assertEqual(client.pipeline([("MULTI",), ("SET", keys[0], "taken"), ("EXEC",)])[-1], outcome)
