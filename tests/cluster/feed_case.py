"""What the tests of the change feed and of its tools share."""

import contextlib
import random
import threading

import resp
from harness import SLOWNESS, wait_until
from test_backup import BackupCase

SOON = 40 * SLOWNESS
KINDS = {
    "plain": {},
    "carts": {"conflict": "siblings"},
    "talks": {"mode": "causal"},
    "boards": {"conflict": "crdt"},
    "one": {"mode": "strong", "transactions": "bucket"},
    "spread": {"mode": "strong", "transactions": "slot"},
}
READS = {"string": ["GET"], "hash": ["HGETALL"], "set": ["SMEMBERS"], "list": ["LRANGE", 0, -1],
         "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "stream": ["XRANGE", "-", "+"]}


def buckets(*names, **settings):
    return [{"name": name, "db": db, "keep_changes_s": 600, **KINDS[name], **settings} for db, name in enumerate(names)]


def contents(port, db=0):
    """Each key with its type and value, in a form that Redis and crema share."""
    with resp.Client(port, db=db, timeout=SOON) as client:
        keys = client.call("KEYS", "*")
        types = client.pipeline([("TYPE", key) for key in keys])
        keys, types = [[x for x, kind in zip(each, types) if kind != "none"] for each in (keys, types)]
        values = client.pipeline([(READS[kind][0], key, *READS[kind][1:]) for key, kind in zip(keys, types)])
    in_order = {"set": sorted, "hash": lambda x: dict(zip(x[::2], x[1::2])),
                "zset": lambda x: list(zip(x[::2], map(float, x[1::2])))}
    return {key: (kind, in_order.get(kind, lambda x: x)(value)) for key, kind, value in zip(keys, types, values)}


class Consumer:
    """Keeps the items of the feed by key."""

    def __init__(self, db, cursor="0", *options):
        self.db, self.cursor, self.options = db, cursor, options
        self.copy, self.items = {}, []

    def poll(self, node, *options):
        reply = node.ask("KV.CHANGES", self.cursor, *self.options, *options, db=self.db, timeout=SOON)
        assert not isinstance(reply, resp.Error), reply
        self.cursor, items, state, self.complete_until, self.now, self.cause, self.unread = reply
        self.items += items
        for kind, *rest in items:
            if kind == b"flush":
                self.copy.clear()
            elif kind == b"gone":
                self.copy.pop(rest[0], None)
            else:
                self.copy[rest[0]] = (kind, *rest[1:])
        return state.decode()

    def drain(self, node, *options):
        """-> the items up to the end."""
        self.items = []
        try:
            wait_until(lambda: self.poll(node, *options) == "end", SOON, "the feed reaches its end", every=0.01)
        except AssertionError as error:
            raise AssertionError(f"db {self.db}: {error}: {self.cause}") from None
        return self.items

    def strings(self):
        return {key: ("string", x[1] if x[0] == b"string" else x[1][0][0]) for key, x in self.copy.items()}


class FeedCase(BackupCase):
    def feeding(self, *names, size=3, **settings):
        cluster = self.cluster(size, buckets=buckets(*names, **settings), partitions=16)
        for db in range(len(names)):
            wait_until(lambda: cluster["n1"].ask("KV.CHANGES", "$", db=db)[2] == b"end", SOON, "the feed can be read")
        return cluster

    def write(self, node, db, commands):
        with node.client(db=db, timeout=SOON) as client:
            replies = client.pipeline(commands)
        self.assertEqual([x for x in replies if isinstance(x, resp.Error)], [])

    @contextlib.contextmanager
    def load(self, nodes, db, commands_of):
        """Sends commands_of(dice) again and again, through any node that answers. Yields the list of the last replies."""
        stop, replies = threading.Event(), []

        def run(dice):
            while not stop.is_set():
                with contextlib.suppress(OSError, EOFError), dice.choice(nodes).client(db=db) as client:
                    for _ in range(20):
                        replies.append(client.pipeline(commands_of(dice))[-1])
                stop.wait(0.01)
        threads = [threading.Thread(target=run, args=(random.Random(i),)) for i in range(2)]
        for thread in threads:
            thread.start()
        try:
            yield replies
        finally:
            stop.set()
            for thread in threads:
                thread.join()

    def wait_for_more(self, replies, count=100):
        before = len(replies)
        wait_until(lambda: sum(not isinstance(x, resp.Error) for x in replies[before:]) >= count, SOON, "the load goes on")

    def wait_until_too_old(self, node, cursor, cause, db=0):
        """Logs are trimmed in batches, so this goes on writing."""
        def is_refused():
            self.write(node, db, [("SET", f"filler:{i}" * 100, 1) for i in range(300)])
            return isinstance(node.ask("KV.CHANGES", cursor, db=db), resp.Error)
        wait_until(is_refused, SOON, "the cursor is too old")
        self.assert_error(node.ask("KV.CHANGES", cursor, db=db), "TOOOLD", cause)
