"""Transactions, scripts and pipelines in strong buckets: nothing happens by half or out of order, and replies are those of Redis."""

import concurrent.futures

import resp
from harness import SLOWNESS, ClusterCase, wait_until

BUCKETS = [{"name": "app", "db": 0, "mode": "strong", "transactions": "bucket", "durability": "interval"},
           {"name": "slots", "db": 1, "mode": "strong", "durability": "interval"}, {"name": "eventual", "db": 2}]
SLOW = "for i = 1, 100000 do end "
MIB = 1 << 20


def codes(reply):
    if isinstance(reply, list):
        return [codes(x) for x in reply]
    return "-" + reply.code if isinstance(reply, resp.Error) else reply


class StrongTransactions(ClusterCase):
    def setUp(self):
        self.nodes = self.cluster(buckets=BUCKETS, timeouts={"write_ms": 60_000})
        self.one, self.other = (self.enterContext(self.nodes[name].client(60 * SLOWNESS)) for name in ("n1", "n2"))
        wait_until(lambda: self.one.call("DEL", "a") == 0, 20 * SLOWNESS, "the bucket serves")

    def executed(self, *commands):
        return codes(self.one.pipeline([("MULTI",), *commands, ("EXEC",)])[-1])

    def test_a_watch_outlasts_a_visit_to_another_db(self):
        visit, write = [("WATCH", "a"), ("SELECT", 1), ("GET", "price"), ("SELECT", 0)], [("SET", "a", 1)]
        self.one.pipeline(visit)
        self.assertEqual(self.executed(*write), ["OK"])
        self.one.pipeline(visit)
        self.other.call("SET", "a", 2)
        self.assertIsNone(self.one.pipeline([("MULTI",), *write, ("EXEC",)])[-1])
        self.assert_error(self.one.pipeline([*visit[:2], ("MULTI",), *write, ("EXEC",)])[-1], "EXECABORT", "own db")

    def any_command(self):
        key, second = self.random.choices("abc", k=2)
        return self.random.choice([
            ("MULTI",), ("MULTI",), ("EXEC",), ("EXEC",), ("EXEC",), ("DISCARD",), ("WATCH", key), ("WATCH", key, second), ("UNWATCH",),
            ("INCR", key), ("SET", key, "word"), ("DEL", key), ("DEL", key, second), ("GET", key), ("MGET", key, second), ("PING",),
            ("GET",), ("NONSENSE",), ("RESET",), ("PUBLISH", "news", key), ("CLIENT", "SETNAME", key), ("CLIENT", "GETNAME"),
            ("DBSIZE",), ("KEYS", key), ("FLUSHDB",), ("EVALSHA", "0" * 40, 0), ("EVAL", "return 1", 5),
            ("EVAL", "return redis.call('append', KEYS[1], 1)", 1, key), ("EVAL", SLOW + "return redis.call('del', KEYS[1])", 1, key),
            ("EVAL", "return redis.call('set', ARGV[1], #redis.call('keys', '*'))", 0, key)])

    def test_two_clients_with_random_pipelines_are_told_what_redis_tells_them(self):
        _, port = self.redis_server()
        pairs = [(client, self.enterContext(resp.Client(port))) for client in (self.one, self.other)]
        history = []
        for _ in range(2000):
            who = self.random.randrange(2)
            commands = [self.any_command() for _ in range(self.random.randrange(1, 6))]
            history.append((who, commands))
            ours, theirs = (codes(client.pipeline(commands)) for client in pairs[who])
            self.assertEqual(ours, theirs, history[-8:])

    def test_watch_knows_keys_that_are_missing_or_expire(self):
        self.one.pipeline([("SET", "there", 1), ("WATCH", "missing", "there")])
        self.assertEqual(self.executed(("PING",)), ["PONG"])
        self.one.call("WATCH", "missing")
        self.other.pipeline([("SET", "missing", 1), ("DEL", "missing")])
        self.assertIsNone(self.executed(("PING",)))
        wait_until(lambda: self.one.pipeline([("UNWATCH",), ("SET", "k", 1, "PX", 200), ("WATCH", "k"), ("EXISTS", "k")])[-1], 30,
                   "it is watched while it lives")
        wait_until(lambda: self.other.call("EXISTS", "k") == 0, 30, "it expires", every=0.001)
        self.assertIsNone(self.executed(("PING",)))

    def test_a_refusal_leaves_nothing_done(self):
        for refused in [("SELECT", 1), ("KV.GET", "a"), ("SET", "b", b"x" * (16 * MIB + 1)), ("SET", "b", b"x" * 40 * MIB), ("KV.STATUS",)]:
            self.assertEqual(self.executed(("SET", "a", 1), refused, ("SET", "c", 1)), "-EXECABORT", refused[0])
        self.assert_error(self.one.call("EVAL", "redis.call('set', 'a', 1) redis.call('set', '', 1)", 0), "TOOBIG")
        self.assertEqual(self.one.pipeline([("DBSIZE",), ("SELECT", 1), ("DBSIZE",)]), [0, "OK", 0])
        self.assert_error(self.one.call("WATCH", "a", ""), "ERR", "empty key")
        self.assertIsNone(self.executed(("SET", "a", 1)))
        self.assert_error(self.one.call("EVAL", "redis.call('mset', 'a', 1, 'b', 1) redis.call('set', '', 1)", 0), "TOOBIG")
        self.assertEqual(self.one.call("EVAL", "return redis.call('keys', '*')", 0), [])

    def test_scripts_and_corners_answer_as_in_redis(self):
        _, port = self.redis_server()
        values = ["{double = 3.5}", "{double = 1 / 0}", "{map = {a = {set = {b = true}}}}", "{big_number = '12'}", "redis.REPL_ALL",
                  "{verbatim_string = {format = 'mkd', string = 'x\\0y'}}", "redis.set_repl(3)", "redis.call('publish', 'news', 1)"]
        commands = [*(("EVAL", f"return {value}", 0) for value in values), ("SCRIPT", "LOAD", "return ("), ("SCRIPT", "LOAD"),
                    ("SCRIPT", "FLUSH", "soon"), ("SCRIPT", "KILL"), ("INCRBYFLOAT", "f", "1e300"), ("INCRBYFLOAT", "f", 1),
                    ("GETBIT", "f", 2**32 - 1), ("GETBIT", "f", 2**32), ("WATCH", "f"), ("RENAME", "f", "f"), ("MULTI",), ("EXEC",),
                    ("WATCH", "gone"), ("EVAL", "redis.call('set', 'gone', 1) redis.call('del', 'gone')", 1, "gone"), ("MULTI",),
                    ("EXEC",), ("MULTI",), ("EXEC", "now"), ("EXEC",)]
        with resp.Client(port) as redis:
            self.assertEqual(self.one.pipeline(commands), redis.pipeline(commands))

    def test_small_requests_take_bounded_memory_and_time(self):
        self.assertEqual(self.one.call("SETBIT", "large", 16 * MIB * 8 - 1, 1), 0)
        self.assert_error(self.one.call("BITOP", "OR", "all", *["large"] * 1000), "TOOBIG")
        self.assertEqual(self.executed(*(("COPY", "large", f"k{i}") for i in range(1000))), "-TOOBIG")
        self.assertEqual(self.one.call("CONFIG", "SET", "script-cpu-limit", 500), "OK")
        self.assert_error(self.one.call("EVAL", "while true do redis.call('incr', 'n') end", 0), "ERR", "nothing was changed")
        self.assertEqual(self.one.call("KEYS", "*"), [b"large"])

    def test_slow_scripts_in_a_pipeline_have_a_moment_each(self):
        slow = "local begun = os.clock() while os.clock() < begun + 0.05 do end return 1"
        self.assertEqual(self.one.pipeline([("SET", "k", 1, "PX", 1), *[("EVAL", slow, 1, "other")] * 3, ("GET", "k")]),
                         ["OK", 1, 1, 1, None])

    def test_a_script_publishes_by_the_rights_of_who_sent_it(self):
        self.one.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "resetchannels", "&allowed")
        with self.nodes["n1"].client() as listener:
            listener.call("PSUBSCRIBE", "*")
            script = "assert(redis.pcall('publish', 'denied', 1).err) return redis.call('publish', 'allowed', 2)"
            self.assertEqual(self.one.pipeline([("AUTH", "app", "secret"), ("EVAL", script, 1, "k"), ("RESET",)]), ["OK", 1, "RESET"])
            self.assertEqual(listener.read_reply(), [b"pmessage", b"*", b"allowed", b"2"])

    def test_all_keys_are_seen_at_one_moment(self):
        self.one.pipeline([("SET", "a", 1), *(("SET", f"k{i}", i) for i in range(3000))])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            renamed = pool.submit(lambda: [self.other.call("RENAME", *names) for names in ["az", "za"] * 100])
            while not renamed.done():
                self.assertEqual(len(self.one.call("KEYS", "?")), 1)
            self.assertEqual(renamed.result(), ["OK"] * 200)

    def test_what_follows_a_flush_in_a_pipeline_stays(self):
        for db in range(len(BUCKETS)):
            self.one.pipeline([("SELECT", db), ("FLUSHDB",), *(("SET", f"k{i}", i) for i in range(100))])
            self.assertEqual(len(self.one.call("KEYS", "*")), 100, db)

    def test_a_script_lists_keys_only_for_a_user_who_may(self):
        self.one.pipeline([("SET", "a", 1), ("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-keys"), ("AUTH", "app", "secret")])
        self.assertEqual(self.one.call("EVAL", "return redis.call('get', 'a')", 0), b"1")
        self.assert_error(self.one.call("EVAL", "return redis.call('keys', '*')", 0), "NOPERM")
        self.assertEqual(self.other.call("EVAL", "return redis.call('scan', 0, 'match', 'a*')", 0), [b"0", [b"a"]])
        self.assert_error(self.other.call("EVAL_RO", "return redis.call('flushdb')", 0), "ERR", "read-only")

    def test_more_than_fits_into_a_message_between_nodes(self):
        keys = [f"k{i}" for i in range(5)]
        self.assertEqual(self.executed(*(("SETRANGE", key, 15 * MIB, "x") for key in keys)), [15 * MIB + 1] * 5)
        wait_until(lambda: not any(bucket["not_in_sync"] for node in self.nodes for bucket in node.status()["strong"]), 60 * SLOWNESS,
                   "all owners have it")
        for client in (self.one, self.other):  # One of them is not at the primary.
            self.assert_error(client.call("MGET", *keys), "TOOBIG")
        self.assertEqual(self.executed(*(("GETDEL", key) for key in keys)), "-TOOBIG")
        self.assertEqual(self.executed(*(("SET", key, b"x" * 15 * MIB) for key in keys)), "-EXECABORT")
        self.assertEqual(self.other.call("STRLEN", keys[0]), 15 * MIB + 1)
