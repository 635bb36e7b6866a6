"""Client-side caching (docs/internals/clients.md): no client keeps a value that has changed."""

import threading

import resp
from harness import SLOWNESS, ClusterCase, newer_server, wait_until
from network import Network
from test_gray_failures import primary_of

SOON = 40 * SLOWNESS
APP = {"name": "app", "db": 0, "mode": "strong", "transactions": "bucket", "durability": "interval"}
PATIENT = {"suspect_after_ms": 20_000}  # A node that seems down on a loaded machine would empty the caches.
KEYS = [f"k{i}".encode() for i in range(8)]
READ = "return redis.call('get', ARGV[1])"


class Cache:
    """A client in RESP3 that caches what it reads. `heard` has the keys of each invalidation, or None for everything."""

    def __init__(self, client, *options):
        self.client, self.values, self.heard = client, {}, []
        client.call("HELLO", 3)
        reply = self.call("CLIENT", "TRACKING", "ON", *options)
        assert reply == "OK", reply

    def fetch(self, key):
        return self.call("GET", key)

    def call(self, *command):
        self.client.socket.sendall(resp.encode(command))
        while isinstance(reply := self.client.read_reply(), resp.Push):
            self.heard.append(reply[1])
            self.values = {key: value for key, value in self.values.items() if reply[1] is not None and key not in reply[1]}
        return reply

    def get(self, key):
        if key not in self.values:
            value = self.fetch(key)
            if isinstance(value, resp.Error):
                return value
            self.values[key] = value
        return self.values[key]

    def news(self):
        self.call("PING")
        heard, self.heard = self.heard, []
        return heard

    def has_dropped(self, key):
        self.call("PING")
        return key not in self.values


class ScriptCache(Cache):
    """Reads through a script that does not declare its key."""

    def fetch(self, key):
        return self.call("EVAL", READ, 0, key)


class Tracking(ClusterCase):
    def cache(self, node, *options):
        return Cache(self.enterContext(node.client(SOON)), *options)

    def write(self, node, *command):
        wait_until(lambda: not isinstance(node.ask(*command), resp.Error), SOON, f"{command} succeeds")

    def any_commands(self):
        key, other = self.random.sample(["a:1", "a:2", "b:1", "c"], 2)
        return self.random.choice([
            [("GET", key)], [("MGET", key, other)], [("TTL", key)], [("INCR", key)], [("DEL", key)], [("MSET", key, 1, other, 2)],
            [("EXPIRE", key, 1000)], [("CLIENT", "CACHING", "yes"), ("GET", key)], [("CLIENT", "CACHING", "no"), ("GET", key)],
            [("CLIENT", "CACHING", "yes"), ("MULTI",), ("PTTL", key), ("GET", key), ("EXEC",)], [("MULTI",), ("INCR", key), ("EXEC",)],
            [("EVAL", READ, 2, key, other if newer_server("redis74") else key, key)],  # Redis 7.0 tracks the declared keys.
            [("EVAL", "return 1", 1, key)]])

    def test_clients_hear_what_redis_tells_them(self):
        node = self.cluster(1, buckets=[{**APP, "n": 1}], limits={"gateway_threads": 2})["n1"]
        _, port = self.redis_server(newer_server("redis74") or "redis-server")
        modes = [(), ("OPTIN",), ("OPTOUT",), ("BCAST",), ("BCAST", "NOLOOP", "PREFIX", "a:", "PREFIX", "b:")]
        pairs = [(self.cache(node, *mode), Cache(self.enterContext(resp.Client(port)), *mode)) for mode in modes]
        history = []
        for _ in range(150):
            who, commands = self.random.randrange(len(pairs)), self.any_commands()
            history.append((modes[who], commands))
            for cache in pairs[who]:
                for command in commands:
                    cache.call(*command)
            for mode, (ours, theirs) in zip(modes, pairs):
                self.assertEqual(sorted(ours.news()), sorted(theirs.news()), (mode, history[-8:]))

    def test_the_keys_that_a_script_reads_are_tracked(self):
        node = self.cluster(1, buckets=[{**APP, "n": 1}])["n1"]
        cache, script = self.cache(node), ("EVAL", READ, 2, "declared", "read", "read")
        cache.call("EVAL", READ, 1, "stand-in", "undeclared")
        node.ask("MSET", "stand-in", 1, "undeclared", 1)
        self.assertEqual(cache.news(), [[b"stand-in"], [b"undeclared"]])
        for commands in ([script], [("MULTI",), ("CLIENT", "ID"), ("INCR", "n"), script, ("EXEC",)]):
            for command in commands:
                cache.call(*command)
            node.ask("MSET", "declared", 1, "read", 1)
            self.assertEqual(cache.news(), [[b"read"]])
        for client, news in [(cache, [[b"read"]]), (self.cache(node, "NOLOOP"), [])]:
            client.call("EVAL", "return {redis.call('get', 'read'), redis.call('incr', 'read')}", 0)
            self.assertEqual(client.heard, [], "the invalidation follows the reply")
            self.assertEqual(client.news(), news)
        cache.call("EVAL", "for i = 1, 200 do redis.call('get', ('k'):rep(10000) .. i) end", 0)
        self.assertEqual(cache.news(), [None], "too many keys to report")

    def test_the_table_is_bounded_and_rights_and_modes_are_checked(self):
        buckets = [{**APP, "n": 1}, {"name": "eventual", "db": 1, "n": 1}]
        node = self.cluster(1, buckets=buckets, limits={"gateway_threads": 1})["n1"]
        cache = self.cache(node)
        node.ask("CONFIG", "SET", "tracking-table-max-keys", 3)
        for key in KEYS:
            cache.get(key)
        wait_until(lambda: cache.call("PING") and len(cache.values) == 3, SOON, "keys beyond the limit are invalidated")
        self.assertIn(b"tracking_total_keys:3\r", node.ask("INFO", "stats"))
        self.assert_error(cache.call("SELECT", 1), "ERR", "strong bucket")
        self.assert_error(node.ask("CLIENT", "TRACKING", "ON", db=1), "ERR", "strong bucket")
        node.ask("ACL", "SETUSER", "app", "on", "nopass", "+@all", "~mine*")
        limited = self.cache(node, "BCAST")
        limited.call("AUTH", "app", "x")
        node.ask("MSET", "mine", 1, "secret", 2)
        self.assertEqual(limited.news(), [[b"mine"]])

    def test_every_node_hears_of_writes_expiries_and_flushes(self):
        nodes = list(self.cluster(3, buckets=[{**APP, "transactions": "slot"}], partitions=8, peers=PATIENT))
        caches = [self.cache(node) for node in nodes]
        for writer, change in zip(nodes, [("INCR", "k"), ("PEXPIRE", "k", 1_000_000), ("FLUSHALL",)]):
            for cache in caches:
                cache.get(b"k")
            self.write(writer, *change)
            self.assertEqual([cache.has_dropped(b"k") for cache in caches], [True] * 3, f"before {change} is acknowledged")
        caches[0].news()
        caches[0].get(b"k")
        self.write(nodes[1], "FLUSHALL")
        self.assertIn(None, caches[0].news(), "the flush of an empty bucket is announced too")
        self.write(nodes[0], "SET", "brief", 1, "PX", 500)
        for cache in caches:
            wait_until(lambda cache=cache: cache.call("PING") and cache.get(b"brief") is None, SOON, "the expiry is announced")
        blocked = caches[0]
        blocked.get(b"k")
        blocked.client.socket.sendall(resp.encode(("BLPOP", "empty", 0)))
        wait_until(lambda: b"blocked_clients:1" in nodes[0].ask("INFO", "clients"), SOON, "the client is blocked")
        self.write(nodes[1], "INCR", "k")
        self.assertEqual(blocked.client.read_reply()[0], b"invalidate")

    def test_invalidations_are_redirected_to_another_node(self):
        n1, n2, n3 = self.cluster(3, buckets=[APP], peers=PATIENT)
        tracker = self.enterContext(n1.client(SOON))
        for end in ("the target leaves", "its node dies"):
            target = self.enterContext(n2.client(SOON))
            identity = target.pipeline([("CLIENT", "ID"), ("SUBSCRIBE", "__redis__:invalidate")])[0]
            self.assert_error(tracker.call("CLIENT", "TRACKING", "ON", "REDIRECT", identity + 1000), "ERR", "does not exist")
            self.assertEqual(tracker.call("CLIENT", "TRACKING", "ON", "REDIRECT", identity), "OK")
            tracker.call("GET", "k")
            self.write(n3, "INCR", "k")
            self.assertIn(target.read_reply(), [[b"message", b"__redis__:invalidate", keys] for keys in ([b"k"], None)])
            if end == "the target leaves":
                target.close()
                wait_until(lambda: b"broken_redirect" in tracker.pipeline([("GET", "k"), ("INCR", "k"), ("CLIENT", "TRACKINGINFO")])[2][1],
                           SOON, "the tracking client learns it")
        n2.kill()
        self.assert_error(tracker.read_reply(), "ERR", "drop the cache")
        self.assertRaises(ConnectionError, tracker.read_reply)

    def check_caches_under_load(self, caches, writer, fault):
        """Reads race with writes before, during and after the fault. Then every cache has to arrive at the last values."""
        def write(stop):
            with writer.client(SOON) as client:
                while not stop.is_set():
                    written.extend(x for x in client.pipeline([("INCR", key) for key in KEYS]) if isinstance(x, int))

        def read():
            for cache in caches:
                cache.call("PING")
                for key in KEYS:
                    cache.get(key)
            return True

        for step in (lambda: None, fault, lambda: None):
            written, stop = [], threading.Event()
            thread = threading.Thread(target=write, args=(stop,))
            thread.start()
            try:
                read()
                step()
                enough = len(written) + 100
                wait_until(lambda enough=enough: read() and len(written) > enough, SOON, "writes succeed", every=0)
            finally:
                stop.set()
                thread.join()
            wait_until(lambda: read() and all([cache.get(key) for key in KEYS] == writer.ask("MGET", *KEYS) for cache in caches), SOON,
                       "no cache is stale")

    def test_no_cache_stays_stale_when_the_primary_dies(self):
        cluster = self.cluster(3, buckets=[APP])
        self.write(cluster["n1"], "SET", "k", 0)
        primary = primary_of(cluster, cluster["n1"])
        one, other = [node for node in cluster if node is not primary]
        caches = [self.cache(one), self.cache(other), self.cache(other, "BCAST"), ScriptCache(self.enterContext(other.client(SOON)))]
        self.check_caches_under_load(caches, one, primary.kill)

    def test_no_cache_stays_stale_when_the_primary_hands_over(self):
        cluster = self.cluster(3, buckets=[APP])
        self.write(cluster["n1"], "SET", "k", 0)
        primary = primary_of(cluster, cluster["n1"])
        one, other = [node for node in cluster if node is not primary]

        def hand_over():
            self.assertEqual(primary.ctl("drain", primary.name).returncode, 0)
            wait_until(lambda: primary_of(cluster, one) is not primary, SOON, "another node is the primary")
        self.check_caches_under_load([self.cache(one), self.cache(other)], one, hand_over)

    def test_no_cache_stays_stale_when_links_break(self):
        network = Network(self, 3)
        cluster = self.cluster(network=network, buckets=[APP], partitions=8)
        self.write(cluster["n1"], "SET", "k", 0)
        nodes, primary = list(cluster), primary_of(cluster, cluster["n1"])
        near, third = [node for node in nodes if node is not primary]
        cache = self.cache(near)
        self.check_caches_under_load([cache], third, lambda: network.drop(nodes.index(near), [nodes.index(primary)]))
        network.cut(nodes.index(near))
        wait_until(lambda: cache.has_dropped(KEYS[0]), SOON, "a node that is cut off empties the caches of its clients")
