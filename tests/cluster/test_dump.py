"""`crema dump` and `crema load`: what goes out comes in again, in buckets of every mode, whatever breaks on the way."""

import json
import signal
import subprocess
import time
import unittest

import resp
from harness import BINARY, SLOWNESS, ClusterCase, child_setup, wait_until

BUCKETS = [
    {"name": "default", "db": 0},
    {"name": "carts", "db": 1, "conflict": "siblings"},
    {"name": "shop", "db": 2, "mode": "strong"},
    {"name": "app", "db": 3, "mode": "strong", "transactions": "bucket"},
    {"name": "feed", "db": 4, "mode": "causal"},
]
MARK = "crema:dump-mark"
ODD_KEYS = [b"\x00", b"\xff\xfe", "grün".encode(), b"with space", b'"quoted"\\', b"line\r\nend", b"k" * 1000]


class DumpCase(ClusterCase):
    TIMEOUT = 240

    def words(self, cluster, *words):
        nodes = ",".join(f"127.0.0.1:{node.port}" for node in cluster)
        return [BINARY, *map(str, words), "--address", nodes]

    def crema(self, cluster, *words, code=0, given=None):
        """-> what it has written to standard output, and to standard error."""
        done = subprocess.run(self.words(cluster, *words), cwd=cluster.directory, input=given, capture_output=True,
                              timeout=100 * SLOWNESS, check=False)
        self.assertEqual(done.returncode, code, done.stderr.decode())
        return done.stdout, done.stderr.decode()

    def start(self, cluster, *words, environment=None, directory=None):
        """Runs a tool in the background."""
        process = subprocess.Popen(self.words(cluster, *words), cwd=directory or cluster.directory, env=environment, text=True,
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, preexec_fn=child_setup())
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, code=0):
        """-> all that the tool has printed."""
        said = process.communicate(timeout=120 * SLOWNESS)[0]
        self.assertEqual(process.returncode, code, said)
        return said

    def fill(self, node, count, db=0, size=10):
        with node.client(db=db) as client:
            self.assertEqual(set(client.pipeline([("SET", f"key:{i}", str(i) * size) for i in range(count)])), {"OK"})

    def check_filled(self, node, count, db=0, size=10):
        with node.client(db=db) as client:
            values = client.pipeline([("GET", f"key:{i}") for i in range(count)])
        self.assertEqual([i for i, value in enumerate(values) if value != str(i).encode() * size], [])

    def keys_in(self, lines):
        return {json.loads(line)["key"] for line in lines.splitlines()} - {MARK}

    def serving(self, **options):
        """A strong bucket may need a moment to find its primaries."""
        cluster = self.cluster(buckets=BUCKETS, **options)
        with cluster["n1"].client(timeout=30 * SLOWNESS) as client:
            for bucket in BUCKETS:
                client.call("SELECT", bucket["name"])
                wait_until(lambda: client.call("DBSIZE") == 0, 20 * SLOWNESS, f"{bucket['name']} serves")
        return cluster


class RoundTrip(DumpCase):
    def test_all_buckets_with_odd_bytes_expiries_and_siblings(self):
        source, target = self.serving(), self.serving()
        for bucket in BUCKETS:
            with source["n1"].client(db=bucket["db"]) as client:
                odd = [("SET", key, bytes(reversed(key))) for key in ODD_KEYS]
                plain = [("SET", f"k{i}", bucket["name"]) for i in range(300)]
                self.assertEqual(set(client.pipeline([*odd, *plain, ("SET", "brief", "x", "PX", 1_000_000)])), {"OK"})
        with source["n2"].client(db=1) as client:
            client.pipeline([("KV.PUT", "cart", "milk"), ("KV.PUT", "cart", b"\xff"), ("KV.PUT", "cart", "tea", "PX", 500_000)])

        file = source.directory / "all.jsonl"
        self.crema(source, "dump", "--output", file)
        for _ in range(2):  # To load it twice does no harm.
            self.crema(target, "load", file)
        for bucket in BUCKETS:
            with target["n3"].client(db=bucket["db"]) as client:
                self.assertEqual(client.pipeline([("GET", key) for key in ODD_KEYS]), [bytes(reversed(key)) for key in ODD_KEYS])
                self.assertEqual(set(client.pipeline([("GET", f"k{i}") for i in range(300)])), {bucket["name"].encode()})
                self.assertTrue(800_000 < client.call("PTTL", "brief") <= 1_000_000)
                self.assertEqual(client.call("PTTL", "k1"), -1)
                self.assertEqual(client.call("DBSIZE"), len(ODD_KEYS) + 301 + (bucket["name"] == "carts"))
        _, values, expiries = target["n2"].ask("KV.GET", "cart", "TTL", db=1)
        self.assertEqual(values, [b"tea", b"\xff", b"milk"])
        self.assertTrue(300_000 < expiries[0] <= 500_000 and expiries[1:] == [-1, -1], expiries)

    def test_commands_of_redis(self):
        cluster = self.serving()
        self.fill(cluster["n1"], 500)
        cluster["n1"].ask("SET", b"\r\n\xff", b"\x00", "EX", 1000, db=2)
        commands, _ = self.crema(cluster, "dump", "--format", "resp")
        _, port = self.redis_server()
        piped = subprocess.run(["redis-cli", "-p", str(port), "--pipe"], input=commands, capture_output=True, check=True)
        self.assertIn(b"errors: 0", piped.stdout)
        with resp.Client(port, db=2) as client:
            self.assertEqual(client.call("GET", b"\r\n\xff"), b"\x00")
            self.assertTrue(0 < client.call("TTL", b"\r\n\xff") <= 1000)
        for db in (0, 2):
            cluster["n1"].ask("FLUSHDB", db=db)
        self.crema(cluster, "load", "-", given=commands)
        self.check_filled(cluster["n2"], 500)
        self.assertEqual(cluster["n2"].ask("GET", b"\r\n\xff", db=2), b"\x00")

    def test_none_is_faster_than_it_may_be(self):
        cluster = self.cluster()
        self.fill(cluster["n1"], 40)
        file = cluster.directory / "all.jsonl"
        for words in (("dump", "--output", file), ("load", file), ("backup", "all"), ("restore", "all", "--overwrite")):
            begun = time.monotonic()
            self.crema(cluster, *words, "--rate", 40)
            self.assertGreater(time.monotonic() - begun, 0.9, words)
        self.check_filled(cluster["n2"], 40)

    def test_one_bucket_and_a_pattern_into_another_bucket(self):
        cluster = self.serving()
        self.fill(cluster["n1"], 100, db=1)
        lines, told = self.crema(cluster, "dump", "--bucket", "carts", "--match", "key:?", "--quiet")
        self.assertEqual((self.keys_in(lines), told), ({f"key:{i}" for i in range(10)}, ""))
        self.crema(cluster, "load", "-", "--bucket", "shop", given=lines)
        self.check_filled(cluster["n1"], 10, db=2)
        self.assertEqual(cluster["n1"].ask("DBSIZE", db=2), 10)


class Errors(DumpCase):
    def test_malformed_lines_are_named_and_the_others_loaded(self):
        cluster = self.cluster()
        given = (b'{"key": "a", "value": "1"}\n\n{"key": "b", "ttl": 3, "value": "2"}\nSETEX c 100 "3 \\x00"\nHSET d e f\n'
                 b'{"key": "e"}\n{"key": "f", "value": "\xff"}\n' + b'{"key": "g", "value": "%s"}\n' % (b"x" * (16 << 20 | 1)) +
                 b'{"key": "h", "value": "8"}\n{"key": "i", "va')
        _, told = self.crema(cluster, "load", "-", given=given, code=1)
        for expected in ('line 3: unknown field "ttl" (allowed: {"bucket"', 'line 5: cannot load "HSET"', "line 6: no value",
                         "line 7: column ", "line 8: ", "line 10: the file ends within this line"):
            self.assertIn(expected, told)
        self.assertEqual(told.count("crema: line"), 6, told)
        self.assertEqual(cluster["n1"].ask("MGET", "a", "c", "h"), [b"1", b"3 \0", b"8"])
        _, told = self.crema(cluster, "load", "-", given=b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n2\r\n*3\r\n$x", code=1)
        self.assertIn("command 2: invalid bulk length", told)
        self.assertEqual(cluster["n1"].ask("GET", "a"), b"2")

    def test_what_cannot_be_written_or_is_not_there(self):
        cluster = self.cluster()
        self.fill(cluster["n1"], 100)
        with open("/dev/full", "wb") as full:
            done = subprocess.run(self.words(cluster, "dump"), stdout=full, stderr=subprocess.PIPE, text=True, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("cannot write to standard output: No space left on device", done.stderr)
        with subprocess.Popen(self.words(cluster, "dump"), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as dump:
            dump.stdout.close()
            self.assertIn("cannot write to standard output: Broken pipe", dump.stderr.read())
        self.assertEqual(dump.returncode, 1)
        for words in (("dump", "--bucket", "nix"), ("load", "-", "--bucket", "nix")):
            _, told = self.crema(cluster, *words, given=b"SET a 1\n", code=1)
            self.assertIn('there is no bucket "nix" (there are: default, carts)', told)
        _, told = self.crema(cluster, "load", "nix", code=1)
        self.assertIn("cannot open nix: No such file", told)
        self.crema(cluster, "dump", "--cursor", "5", code=2)
        self.crema(cluster, "dump", "--append", code=2)


class Marks(DumpCase):
    def test_load_shows_what_the_dump_may_lack(self):
        cluster = self.cluster(buckets=[{"name": "feed", "db": 0, "mode": "causal"}], partitions=8)
        self.fill(cluster["n1"], 10)
        cluster["n3"].kill()
        cluster.wait_down("n3", 20 * SLOWNESS)
        mark = "bucket feed: the last writes of n3"
        dumps = {form: self.crema(cluster, "dump", "--format", form)[0] for form in ("json", "resp", "rdb")}
        for form in "json", "resp":
            told = self.crema(cluster, "load", "-", "--quiet", given=dumps[form])[1]
            self.assertRegex(told, f"^warning: the dump is marked: {mark}.*\n$")
        self.assertEqual(len(cluster["n1"].ask("KEYS", "*")), 10)
        _, port = self.redis_server()
        subprocess.run(["redis-cli", "-p", str(port), "--pipe"], input=dumps["resp"], capture_output=True, check=True)
        with resp.Client(port) as redis:
            self.assertEqual(len(redis.call("KEYS", "*")), 10)
        self.assertIn(mark.encode(), dumps["rdb"])
        self.crema(cluster, "import", "-", "--flush", given=dumps["rdb"])

    def test_load_notices_a_dump_that_was_cut_between_two_keys(self):
        cluster = self.cluster(1)
        file = cluster.directory / "dump"
        self.assertIn("warning: the input is empty", self.crema(cluster, "load", "-", given=b"")[1])
        for count in range(3):
            for form, key_begins in ("json", b'{"bucket"'), ("resp", b"*3\r\n"):
                self.crema(cluster, "dump", "--format", form, "--output", file)
                whole = file.read_bytes()
                self.assertEqual(self.crema(cluster, "dump", "--format", form)[0], whole)
                self.assertEqual(self.crema(cluster, "load", "-", "--quiet", given=whole * 2)[1], "")
                for short in (whole[:whole.rindex(key_begins)], whole[:whole.rindex(key_begins)] + whole) if count > 1 else ():
                    file.write_bytes(short)
                    self.assertIn("warning: the dump lacks its end", self.crema(cluster, "load", file)[1])
                    self.assertIn("warning: the dump lacks its end", self.crema(cluster, "load", "-", given=short)[1])
            self.assertEqual(cluster["n1"].ask("SET", count, "v"), "OK")


class Resuming(DumpCase):
    COUNT = 30_000

    def flush(self, node):
        """An eventual bucket deletes its keys one by one, which can outlast the usual timeout."""
        wait_until(lambda: node.ask("FLUSHDB", timeout=100 * SLOWNESS) == "OK", 100 * SLOWNESS, "the bucket is empty")

    def go_on(self, cluster, told):
        """Does what the command has said."""
        words = told.split("to go on", 1)[1].split(": crema ", 1)[1].split()
        done = subprocess.run([BINARY, *words], cwd=cluster.directory, capture_output=True, text=True, timeout=100 * SLOWNESS, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def interrupt(self, cluster, words, begun):
        """Ctrl-C once `begun`. -> what it has said"""
        with subprocess.Popen(self.words(cluster, *words), cwd=cluster.directory, stderr=subprocess.PIPE, text=True) as command:
            wait_until(begun, 30 * SLOWNESS, f"{words[0]} has begun", every=0.001)
            command.send_signal(signal.SIGINT)
            told = command.stderr.read()
        self.assertEqual(command.returncode, 1, told)
        self.assertIn("interrupted", told)
        return told

    def test_after_an_interruption_both_go_on_where_they_were(self):
        cluster = self.cluster()
        self.fill(cluster["n1"], self.COUNT)
        file = cluster.directory / "all.jsonl"
        told = self.interrupt(cluster, ("dump", "--output", file), lambda: file.stat().st_size > 0)
        self.assertLess(len(file.read_bytes().splitlines()), self.COUNT)
        self.crema(cluster, "dump", "--output", file, "--cursor", "default:0", code=2)  # It would be lost.
        with open(file, "ab") as lines:
            lines.write(b'{"bucket": "default", "key": "ke')  # As a crash leaves it.
        self.go_on(cluster, told)
        self.assertEqual(self.keys_in(file.read_bytes()), {f"key:{i}" for i in range(self.COUNT)})

        self.flush(cluster["n1"])
        told = self.interrupt(cluster, ("load", file), lambda: cluster["n1"].ask("RANDOMKEY") is not None)
        self.assertGreater(int(told.split("--skip ")[1]), 0)
        self.go_on(cluster, told)
        self.check_filled(cluster["n2"], self.COUNT)

    def test_a_node_is_killed_in_the_middle(self):
        cluster = self.cluster()
        self.fill(cluster["n1"], self.COUNT)
        file = cluster.directory / "all.jsonl"
        with subprocess.Popen(self.words(cluster, "dump", "--output", file), stderr=subprocess.PIPE, text=True) as dump:
            wait_until(lambda: file.stat().st_size > 0, 30 * SLOWNESS, "the dump has begun", every=0.001)
            cluster["n1"].kill()
            self.assertIn("dumped", dump.stderr.read())
        self.assertEqual(dump.returncode, 0)
        self.assertEqual(self.keys_in(file.read_bytes()), {f"key:{i}" for i in range(self.COUNT)})
        cluster["n1"].start()
        cluster.wait_ready()

        self.flush(cluster["n1"])
        with subprocess.Popen(self.words(cluster, "load", file), stderr=subprocess.PIPE, text=True) as load:
            wait_until(lambda: cluster["n2"].ask("RANDOMKEY") is not None, 30 * SLOWNESS, "the load has begun", every=0.001)
            cluster["n1"].kill()
            self.assertIn("loaded", load.stderr.read())
        self.assertEqual(load.returncode, 0)
        self.check_filled(cluster["n2"], self.COUNT)

    def test_without_a_quorum_a_load_gives_up_and_goes_on_later(self):
        cluster = self.cluster()
        self.fill(cluster["n1"], 1000)
        lines, _ = self.crema(cluster, "dump")
        (cluster.directory / "all.jsonl").write_bytes(lines)
        for name in ("n2", "n3"):
            cluster[name].kill()
        cluster.wait_down("n2", 20 * SLOWNESS)
        cluster.wait_down("n3", 20 * SLOWNESS)
        _, told = self.crema(cluster, "load", "all.jsonl", "--timeout", 1, code=1)
        self.assertIn("gave up after line 0: ", told)
        for name in ("n2", "n3"):
            cluster[name].start()
        cluster.wait_ready()
        self.go_on(cluster, told)


if __name__ == "__main__":
    unittest.main()
