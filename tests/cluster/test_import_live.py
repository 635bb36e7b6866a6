"""`crema import` of a running redis-server."""

import contextlib
import re
import socket
import subprocess
import threading

import ports
import resp
from harness import wait_until
from imports import LIBRARY, PATIENCE, ImportCase, Importer, Redis, Writers, content, every_type


def stallable(case, port):
    """A proxy for a source. -> its URL, and an event. While that is cleared, a replica receives nothing."""
    listener, flows = case.enterContext(socket.create_server(("127.0.0.1", 0))), threading.Event()
    flows.set()
    case.addCleanup(flows.set)

    def carry(source, sink, replicas):
        with contextlib.suppress(OSError), source, sink:
            while data := source.recv(65536):
                if b"PSYNC" in data:
                    replicas.add(sink)
                if source in replicas:
                    flows.wait()
                sink.sendall(data)

    def accept():
        replicas = set()
        with contextlib.suppress(OSError):
            while True:
                ends = listener.accept()[0], socket.create_connection(("127.0.0.1", port))
                for pair in ends, ends[::-1]:
                    threading.Thread(target=carry, args=(*pair, replicas), daemon=True).start()
    threading.Thread(target=accept, daemon=True).start()
    return f"redis://127.0.0.1:{listener.getsockname()[1]}", flows


class Replication(ImportCase):
    TIMEOUT = 240

    def test_safe_to_switch_is_withdrawn_while_writes_are_held_up(self):
        source, node = Redis(self, "--repl-ping-replica-period", "3600", "--repl-timeout", "7200"), self.target()
        url, flows = stallable(self, source.port)
        source.ask("SET", "k", 1)
        importer = Importer(self, node, url).wait_for("safe to switch")
        flows.clear()
        source.ask("SET", "k", 2)
        importer.wait_for("do not switch: what the source has sent does not arrive")
        wait_until(lambda: re.search(r"lag: \d+ bytes, [1-9]", importer.output()), PATIENCE, "the lag counts the seconds")
        flows.set()
        importer.wait_for("safe to switch")
        node.pause()
        source.ask("SET", "k", 3)
        importer.wait_for("do not switch: clients write to the source again")
        node.resume()
        self.assertIn("finished", importer.wait_for("safe to switch").interrupt())
        self.assertEqual(node.ask("GET", "k"), b"3")

    def test_nothing_is_applied_twice_whatever_breaks(self):
        source, node = Redis(self, "--repl-backlog-size", "64mb"), self.target(size=3)
        cluster = node.cluster
        source.run(every_type("before ", 20))

        def wait_for_progress(at):
            wanted = int(source.ask("GET", "count") or 0) + 5
            wait_until(lambda: (count := at.ask("GET", "count")) and isinstance(count, bytes) and int(count) > wanted, PATIENCE,
                       "the import goes on")

        with Writers(source) as writers:
            importer = Importer(self, node, source.url).wait_for("in sync").wait_for("lag: ")
            self.assertEqual(source.ask("CLIENT", "KILL", "TYPE", "replica"), 1)
            importer.wait_for("continuing at replication offset")
            wait_for_progress(node)
            importer.kill()
            writers.wait_for_more()
            importer = Importer(self, node, source.url).wait_for("in sync")
            self.assertIn("clients still write", importer.interrupt(1))
            explained = node.ask("KV.EXPLAIN", "GET", "count")[1]
            primary = cluster[explained[explained.index(b"primary") + 1].decode()]
            other = next(x for x in cluster if x is not primary)
            importer = Importer(self, primary, source.url).wait_for("in sync")
            primary.kill()
            wait_for_progress(other)
        importer.wait_for("safe to switch")
        self.assertIn("finished", importer.interrupt())
        self.assertEqual(source.info("sync_full"), "1")
        self.assert_same(source, other)
        self.assertIn("are the same", self.run_import(other, source.url, "--verify"))

    def test_commands_that_mean_something_else_in_crema(self):
        source, node = Redis(self, "--repl-diskless-sync", "no"), self.target()
        source.run([("SET", "flushed", 1), ("FUNCTION", "LOAD", LIBRARY % ("old", "old"))])
        node.ask("FUNCTION", "LOAD", LIBRARY % ("own", "own"))
        importer = Importer(self, node, source.url).wait_for("in sync")
        source.run([("FLUSHALL",), ("FUNCTION", "FLUSH"), ("FUNCTION", "LOAD", LIBRARY % ("new", "new")), ("PUBLISH", "news", "x"),
                    *every_type("", 300), ("MOVE", "large list", 1), ("COPY", "stream", "copy", "DB", 1)])
        source.run([("RESTORE", "restored", 5000000, source.ask("DUMP", "large hash"))])
        self.catch_up(source, node)
        self.assertEqual(node.ask("HLEN", "restored"), 300)
        self.assertEqual(node.ask("PEXPIRETIME", "packed"), source.ask("PEXPIRETIME", "packed"))
        self.assertIn("are not passed on", importer.interrupt())
        self.assert_same(source, node)
        self.assertEqual(sorted(library[1] for library in node.ask("FUNCTION", "LIST")), [b"new", b"own"])

    def test_a_new_snapshot_replaces_what_was_imported(self):
        source, node = Redis(self, "--repl-backlog-size", "16kb"), self.target()
        source.run([("SET", "deleted", 1), ("SET", "swapped", 1), ("FUNCTION", "LOAD", LIBRARY % ("old", "old"))])
        Importer(self, node, source.url).wait_for("in sync").kill()
        source.run([("DEL", "deleted"), ("FUNCTION", "DELETE", "old")] + [("SET", "filler", "x" * 1000)] * 200)
        importer = Importer(self, node, source.url).wait_for("replacing the imported keys").wait_for("in sync")
        self.assertEqual((node.ask("EXISTS", "deleted"), node.ask("FUNCTION", "LIST")), (0, []))
        source.run([("SWAPDB", 0, 1)])
        importer.wait_for("swapped two dbs").wait_for("in sync")
        source.run([("SETRANGE", "huge", 16 << 20, "x"), ("DEL", "huge")])
        self.assertIn("more than 16 MiB", importer.wait(1))
        importer = Importer(self, node, source.url).wait_for("in sync")
        wanted = content(source, (0, 1))
        source.kill()
        source.start()
        self.assertIn("has no keys", importer.wait(1))
        self.run_import(node, "--finish")
        self.assertEqual(content(node, (0, 1)), wanted)

    def test_keys_expire_only_when_the_source_says_so(self):
        source, node = Redis(self), self.target()
        importer = Importer(self, node, source.url).wait_for("in sync")
        source.run([("SET", "extended", "a", "PX", 60000), ("SET", "far", 1, "EX", 100000)])
        self.catch_up(source, node)
        self.assertGreater(node.ask("PTTL", "extended"), 10**15)
        importer.kill()
        source.run([("MULTI",), ("PEXPIRE", "extended", 200), ("APPEND", "extended", "b"), ("PERSIST", "extended"),
                    ("SET", "over", 1, "PX", 200), ("INCR", "over"), ("SET", "near", 1, "EX", 110), ("EXEC",)])
        wait_until(lambda: source.ask("DBSIZE") == 4, PATIENCE, "the key expires")
        self.assertIn("continuing at", self.run_import(node, source.url, "--once"))
        self.assert_same(source, node)

    def test_an_expiry_is_held_when_it_comes_near_and_a_long_interruption_means_a_new_copy(self):
        source, node = Redis(self, "--enable-debug-command", "yes"), self.target()
        importer = Importer(self, node, source.url, "--hold", 2).wait_for("in sync")
        source.run([("DEBUG", "SET-ACTIVE-EXPIRE", 0), ("SET", "soon", 1, "PX", 2500)])
        wait_until(lambda: node.ask("PTTL", "soon") > 10**15, PATIENCE, "the expiry is held")
        wait_until(lambda: not source.ask("EXISTS", "soon"), PATIENCE, "the key expires")
        source.run([("SET", "saved", 1, "PX", 3000), ("SET", "done", 1)])
        wait_until(lambda: node.ask("EXISTS", "done") and not node.ask("EXISTS", "soon"), PATIENCE, "the deletion and the new keys arrive")
        importer.kill()
        source.run([("PERSIST", "saved")])
        wait_until(lambda: not 0 <= node.ask("PTTL", "saved") < 10**15, PATIENCE, "the key has expired in crema, unless it is held")
        self.run_import(node, source.url, "--once")
        self.assert_same(source, node)


class HarmToTheSource(ImportCase):
    def test_the_import_is_never_promoted_although_it_confirms_writes(self):
        source, node = Redis(self), self.target()
        importer = Importer(self, node, source.url).wait_for("in sync")
        source.run([("FAILOVER",)])  # The offset of the source is still 0.
        importer.wait_for("it was aborted")
        self.catch_up(source, node)
        with source.client() as client:
            self.assertEqual(client.pipeline([("SET", "a", 1), ("WAIT", 1, 0), ("GET", "a")]), ["OK", 1, b"1"])
        self.assertEqual(node.ask("GET", "a"), b"1")
        replica = Redis(self, "--replicaof", "127.0.0.1", source.port)
        wait_until(lambda: replica.ask("GET", "a") == b"1", PATIENCE, "the replica follows")
        replica.run([("CLIENT", "PAUSE", 1000, "ALL")])
        self.catch_up(source, node)
        source.run([("FAILOVER",)])
        wait_until(lambda: replica.info("role") == "master", PATIENCE, "the replica takes over")
        self.catch_up(replica, node)

    def test_the_import_does_not_stand_in_for_a_replica(self):
        source, node = Redis(self), self.target()
        importer = Importer(self, node, source.url).wait_for("in sync")
        source.run([("SET", "a", 1), ("CONFIG", "SET", "min-replicas-to-write", 1)])
        importer.wait_for("too few other replicas")
        self.assertIsInstance(source.ask("SET", "a", 2), resp.Error)
        replica = Redis(self, "--replicaof", "127.0.0.1", source.port)
        wait_until(lambda: source.ask("SET", "a", 3) == "OK", PATIENCE, "the replica counts")
        self.catch_up(source, node)
        replica.kill()
        importer.wait_for("too few other replicas")
        self.assertIsInstance(source.ask("SET", "a", 4), resp.Error)
        self.assertIn("finished", importer.interrupt())
        self.assert_same(source, node)


class OtherSources(ImportCase):
    def test_each_master_of_a_redis_cluster(self):
        node = self.target((0,), transactions="slot")
        buses = ports.free_ports(2)
        masters = [Redis(self, "--cluster-enabled", "yes", "--cluster-port", bus, "--repl-backlog-size", "16kb") for bus in buses]
        masters[0].run([("CLUSTER", "ADDSLOTSRANGE", 0, 8191), ("CLUSTER", "MEET", "127.0.0.1", masters[1].port, buses[1])])
        masters[1].run([("CLUSTER", "ADDSLOTSRANGE", 8192, 16383)])
        wait_until(lambda: all(b"cluster_state:ok" in x.ask("CLUSTER", "INFO") for x in masters), PATIENCE, "the masters agree")
        tags = ("{b}", "{a}")  # Slots 3300 and 15495.
        for master, tag in zip(masters, tags):
            master.run(every_type(tag))
        importer = Importer(self, node, masters[0].url).wait_for("in sync")
        masters[0].run([("FLUSHALL",), ("INCR", "{b}count")])
        self.catch_up(masters[0], node, "{b}mark")
        importer.kill()
        masters[1].run([("DEL", "{a}text")] + [("SET", "{a}filler", "x" * 1000)] * 200)
        self.run_import(node, masters[0].url, "--once")
        self.assertEqual([x.info("sync_full") for x in masters], ["1", "2"])
        self.assertEqual(content(node), {**content(masters[0]), **content(masters[1])})
        self.assertIn("are the same", self.run_import(node, masters[1].url, "--verify"))

    def test_tls_users_and_a_source_that_forbids_replication(self):
        files, port = self.directory(), ports.free_ports(1)[0]
        certificate, key = files / "source.crt", files / "source.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=source",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
        source = Redis(self, "--tls-port", port, "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-auth-clients", "no",
                       password="hunter2")
        source.run(every_type("", 20) + [("ACL", "SETUSER", "replica", "on", ">p@ss", "+psync", "+replconf", "+ping"),
                                         ("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@all", "-psync", "-sync"),
                                         ("FUNCTION", "LOAD", LIBRARY % ("lib", "lib")), ("SELECT", 1), ("SET", "other", 1)])
        node = self.target()
        self.assertIn("needs a password", self.run_import(node, source.url, code=1))
        self.assertNotIn("guess", self.run_import(node, f"redis://:guess@127.0.0.1:{source.port}", code=1))
        self.assertIn("no TLS with", self.run_import(node, f"rediss://:hunter2@127.0.0.1:{port}", code=1))
        self.run_import(node, f"rediss://replica:p%40ss@127.0.0.1:{port}", "--source-cacert", certificate, "--once")
        self.assert_same(source, node)

        node.ask("FUNCTION", "FLUSH")
        source.run([("DEL", "text")])
        output = self.run_import(node, f"rediss://reader:@127.0.0.1:{port}", "--source-cacert", certificate, "--flush",
                                 environment={"CREMA_SOURCE_PASSWORD": "secret"})
        self.assertIn("refuses replication", output)
        self.assertIn("exact only if nothing writes", output)
        self.assert_same(source, node)
        self.assertEqual(node.ask("FCALL", "lib_f", 0), 7)
