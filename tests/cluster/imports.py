"""What the tests of `crema import` share: Redis servers as sources, the importer, and a comparison that does not use it."""

import os
import signal
import subprocess
import threading

import ports
import resp
from harness import BINARY, SLOWNESS, ClusterCase, child_setup, wait_until

LIBRARY = "#!lua name=%s\nredis.register_function('%s_f', function() return 7 end)"
PATIENCE = 60 * SLOWNESS


def strong(db, size=1, transactions="bucket"):
    return {"name": f"db{db}", "db": db, "mode": "strong", "n": size, "transactions": transactions, "durability": "interval"}


def checked(client, commands):
    replies = client.pipeline(commands)
    errors = [(command, reply) for command, reply in zip(commands, replies) if isinstance(reply, resp.Error)]
    assert not errors, str(errors)[:500]
    return replies


def every_type(prefix, large=0):
    """Commands that create each type, also with `large` elements of 1 KB (300 make two parts), and a stream with groups."""
    commands = [("SET", f"{prefix}text", b"\x00\xff\r\n"), ("SET", f"{prefix}number", -12), ("SET", f"{prefix}empty", ""),
                ("SET", f"{prefix}packed", "ab" * 500, "EX", 100000), ("PFADD", f"{prefix}hll", "a", "b"),
                ("ZADD", f"{prefix}scores", "inf", "top", "-inf", "bottom", 0.1, "tenth"),
                ("XGROUP", "CREATE", f"{prefix}no entries", "g", "$", "MKSTREAM")]
    for name, size, padding in (("small", 5, ""), ("large", large, "x" * 1000)):
        key, items = f"{prefix}{name} ", [f"{n}{padding}" for n in range(size)]
        if size:
            commands += [("RPUSH", key + "list", *items), ("SADD", key + "set", *items), ("EXPIRE", key + "list", 100000),
                         ("HSET", key + "hash", *(x for n, item in enumerate(items) for x in (f"f{n}", item))),
                         ("ZADD", key + "zset", *(x for n, item in enumerate(items) for x in (n / 3, item)))]
    stream = f"{prefix}stream"
    commands += [("XADD", stream, f"{n}-1", "n", n) for n in range(1, 10)]
    return commands + [("XGROUP", "CREATE", stream, "workers", 0), ("XGROUP", "CREATE", stream, "idle", "3-1"),
                       ("XREADGROUP", "GROUP", "workers", "ann", "COUNT", 3, "STREAMS", stream, ">"),
                       ("XREADGROUP", "GROUP", "workers", "bob", "COUNT", 2, "STREAMS", stream, ">"),
                       ("XACK", stream, "workers", "1-1"), ("XDEL", stream, "9-1")]


def value_of(client, key, kind):
    if kind == "string":
        value = client.call("GET", key)
        return client.call("PFCOUNT", key) if value.startswith(b"HYLL") else value
    if kind == "list":
        return client.call("LRANGE", key, 0, -1)
    if kind == "set":
        return sorted(client.call("SMEMBERS", key))
    if kind == "stream":
        groups = [dict(zip(x[::2], x[1::2])) for x in client.call("XINFO", "GROUPS", key)]
        info = client.call("XINFO", "STREAM", key)
        return (client.call("XRANGE", key, "-", "+"), info[info.index(b"last-generated-id") + 1],
                {x[b"name"]: (x[b"last-delivered-id"], [y[:2] for y in client.call("XPENDING", key, x[b"name"], "-", "+", 1000)])
                 for x in groups})
    flat = client.call("HGETALL", key) if kind == "hash" else client.call("ZRANGE", key, 0, -1, "WITHSCORES")
    return dict(zip(flat[::2], flat[1::2] if kind == "hash" else map(float, flat[1::2])))


def content(server, dbs=(0,)):
    """-> {(db, key): (value, expiry)} of a node or a Redis server."""
    found = {}
    for db in dbs:
        with server.client(db=db or None) as client:
            keys = client.call("KEYS", "*")
            kinds = client.pipeline([("TYPE", key) for key in keys])
            times = client.pipeline([("PEXPIRETIME", key) for key in keys])
            texts = client.pipeline([("GET", key) for key in keys])
            for key, kind, time, text in zip(keys, kinds, times, texts):
                is_plain = kind == "string" and not text.startswith(b"HYLL")
                found[db, key] = (text if is_plain else value_of(client, key, kind), time)
    return found


class Redis:
    def __init__(self, case, *options, binary="redis-server", password=None):
        self.port, self.directory, self.password = ports.free_ports(1)[0], case.directory(), password
        self.command = [binary, "--port", str(self.port), "--bind", "127.0.0.1", "--save", "", "--repl-diskless-sync-delay", "0",
                        *map(str, options), *(["--requirepass", password] if password else [])]
        self.url = f"redis://127.0.0.1:{self.port}"
        self.start()
        case.addCleanup(self.kill)

    def start(self):
        self.process = subprocess.Popen(self.command, cwd=self.directory, stdout=subprocess.DEVNULL, preexec_fn=child_setup())
        wait_until(lambda: self.ask("PING") == "PONG", PATIENCE, "redis-server answers")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def client(self, db=None):
        client = resp.Client(self.port, timeout=PATIENCE)
        client.pipeline([("AUTH", self.password)] * bool(self.password) + [("SELECT", db)] * bool(db))
        return client

    def ask(self, *command, db=None):
        with self.client(db) as client:
            return client.call(*command)

    def run(self, commands, db=None):
        with self.client(db) as client:
            return checked(client, commands)

    def info(self, name):
        return dict(line.split(":", 1) for line in self.ask("INFO").decode().splitlines() if ":" in line)[name]

    def save(self):
        assert self.ask("SAVE") == "OK"
        return self.directory / "dump.rdb"


class Importer:
    """`crema import` in the background. Its output goes to one file."""

    def __init__(self, case, node, *arguments, environment=None):
        self.log = case.directory() / "import.log"
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen([BINARY, "import", *map(str, arguments), "--address", f"{node.host}:{node.port}"],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={**os.environ, **(environment or {})},
                                            preexec_fn=child_setup())
        self.read = 0
        case.addCleanup(self.kill)

    def output(self):
        return self.log.read_text(errors="replace")

    def wait_for(self, text):
        """Waits for the next occurrence of the text."""
        def position():
            has_ended = self.process.poll() is not None
            at = self.output().find(text, self.read)
            assert at >= 0 or not has_ended, f"the import has ended without {text!r}:\n{self.output()}"
            return at + 1
        try:
            self.read = wait_until(position, PATIENCE, text)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.output()}") from None
        return self

    def wait(self, code=0):
        assert self.process.wait(PATIENCE) == code, f"exit code {self.process.returncode}:\n{self.output()}"
        return self.output()

    def interrupt(self, code=0):
        self.process.send_signal(signal.SIGINT)
        return self.wait(code)

    def kill(self):
        self.process.kill()
        self.process.wait()


class Writers:
    """Writes that must not be applied twice, in two dbs, until the `with` block ends."""

    def __init__(self, server):
        self.server, self.rounds, self.failure = server, 0, None
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.write)

    def write(self):
        try:
            with self.server.client() as client:
                while not self.stopped.wait(0.01):
                    n = self.rounds
                    checked(client, [("SELECT", 0), ("INCR", "count"), ("RPUSH", "log", n), ("SET", f"key{n % 50}", n, "EX", 100000),
                                     ("XADD", "events", "MAXLEN", "~", 20, "LIMIT", 500, "*", "n", n), ("MULTI",),
                                     ("HINCRBY", "sums", n % 3, n), ("SELECT", 1), ("APPEND", "text", "x"), ("EXEC",)])
                    self.rounds += 1
        except (OSError, AssertionError) as error:
            self.failure = error

    def wait_for_more(self):
        wanted = self.rounds + 20
        wait_until(lambda: self.rounds >= wanted or self.failure, PATIENCE, "more writes")

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()
        assert self.failure is None, self.failure


class ImportCase(ClusterCase):
    def target(self, dbs=(0, 1), size=1, transactions="bucket"):
        return self.cluster(size, buckets=[strong(db, size, transactions) for db in dbs], partitions=8)["n1"]

    def run_import(self, node, *arguments, code=0, environment=None):
        return Importer(self, node, *arguments, environment=environment).wait(code)

    def catch_up(self, source, node, key="mark"):
        mark = os.urandom(8)
        source.run([("SET", key, mark)])
        wait_until(lambda: node.ask("GET", key) == mark, PATIENCE, "the import has caught up")

    def assert_same(self, source, node, dbs=(0, 1)):
        wanted, found = content(source, dbs), content(node, dbs)
        differing = sorted(key for key in wanted.keys() | found.keys() if wanted.get(key) != found.get(key))
        self.assertEqual([(key, str(wanted.get(key))[:300], str(found.get(key))[:300]) for key in differing[:5]], [])
