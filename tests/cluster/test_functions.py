"""FUNCTION and FCALL: libraries belong to the whole cluster, and replies are those of Redis."""

import concurrent.futures

import resp
from harness import SLOWNESS, ClusterCase, wait_until

BUCKETS = [{"name": "app", "db": 0, "mode": "strong", "transactions": "bucket"}, {"name": "eventual", "db": 1}]
COUNTER = """#!lua name=counter
local function add(keys, args) return redis.call('incrby', keys[1], args[1]) end
redis.register_function('add', add)
"""
READER = """#!lua name=reader
redis.register_function{function_name = 'Read', description = 'any command', flags = {'allow-oom', 'no-writes'},
                        callback = function(keys, args) return redis.call(unpack(args)) end}
""" + "-- Redis compresses a dump that repeats itself.\n" * 500


def library(body, name="other"):
    return f"#!lua name={name}\n{body}"


def checksum(data):
    crc = 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return crc.to_bytes(8, "little")


def payload(body):
    return body + b"\x0a\0" + checksum(body + b"\x0a\0")


class Functions(ClusterCase):
    def setUp(self):
        self.nodes = self.cluster(buckets=BUCKETS)
        self.client = self.enterContext(self.nodes["n1"].client())
        wait_until(lambda: self.client.call("DEL", "k") == 0, 20 * SLOWNESS, "the bucket serves")

    def wait_for_count(self, node, count):
        wait_until(lambda: node.ask("FCALL", "add", 1, "k", 0) == count, 30 * SLOWNESS, f"{node.name} calls the function")

    def test_a_library_keeps_nothing_from_a_run_on_guessed_values(self):
        node = self.nodes["n1"]
        self.assertEqual(node.ctl("bucket", "create", "spread", "db=2", "mode=strong").returncode, 0)
        wait_until(lambda: node.ask("SET", "fee", 25, db=2) == "OK", 20 * SLOWNESS, "the bucket serves")
        body = """local fee
            redis.register_function('bill', function(keys)
                fee = fee or tonumber(redis.call('GET', 'fee')) or 0
                return redis.call('INCRBY', keys[1], fee)
            end)"""
        self.assertEqual(node.ask("FUNCTION", "LOAD", library(body)), b"other")
        self.assertEqual([node.ask("FCALL", "bill", 1, f"bill:{i}", db=2) for i in range(20)], [25] * 20)

    def test_old_variables_of_a_library_do_not_return_with_a_primary(self):
        body = """local last
            redis.register_function('next', function(keys)
                last = (last or tonumber(redis.call('GET', keys[1])) or 0) + 1
                redis.call('SET', keys[1], last)
                return last
            end)"""
        self.assertEqual(self.client.call("FUNCTION", "LOAD", library(body)), b"other")
        ids = []
        for node in [*self.nodes] * 2:
            other = next(x for x in self.nodes if x is not node)
            self.assertEqual(other.ctl("drain", node.name).returncode, 0)
            ids += [other.ask("FCALL", "next", 1, "id") for _ in range(3)]
            self.assertEqual([other.ctl("undrain", node.name).returncode, other.ctl("ok-to-stop", "--wait", "25").returncode], [0, 0])
        self.assertEqual(ids, list(range(1, 19)))

    def test_a_library_reaches_all_nodes_and_survives_a_failover_and_a_restart(self):
        self.assertEqual(self.nodes["n1"].ask("FUNCTION", "LOAD", COUNTER, db=1), b"counter")
        self.assert_error(self.nodes["n1"].ask("FCALL", "add", 1, "k", 1, db=1), "ERR", "strong bucket")
        self.assertEqual(self.client.call("FCALL", "add", 1, "k", 5), 5)
        for node in self.nodes:
            self.wait_for_count(node, 5)
        for node in self.nodes:  # One of them is the primary.
            node.kill()
            for other in self.nodes.running():
                self.wait_for_count(other, 5)
            node.start()
            self.nodes.wait_ready()
            wait_until(lambda: not any(x.status()["strong"][0]["not_in_sync"] for x in self.nodes), 30 * SLOWNESS, "all are in sync")
        for node in self.nodes:
            node.kill()
        self.nodes.start()
        for node in self.nodes:
            self.wait_for_count(node, 5)

    def test_loads_at_several_nodes_at_once_agree(self):
        def load_everywhere(code_for):
            with concurrent.futures.ThreadPoolExecutor(3) as pool:
                return list(pool.map(lambda node: node.ask("FUNCTION", "LOAD", "REPLACE", code_for(node)), self.nodes))
        self.assertEqual(load_everywhere(lambda node: COUNTER), [b"counter"] * 3)
        replies = load_everywhere(lambda node: library("redis.register_function('contested', function() end)", node.name))
        self.assertEqual(replies.count("ERR Function contested already exists"), 2, replies)

    def test_replies_are_those_of_redis(self):
        redis = self.enterContext(resp.Client(self.redis_server()[1]))
        faulty = ["return 1", "#!lua name=x", "#!lua\n", "#!js name=x\n", "#!lua name=a-b\n", "#!lua name=x y\n", *map(library, [
            "return 1", "no Lua", "x = 1", "redis.call('ping')", "while true do end", "redis.register_function('ADD', function() end)",
            "redis.register_function('f')", "redis.register_function{function_name = 'f', flags = {'fast'}}"])]
        typed = "redis.setresp(3) local x = redis.call(unpack(ARGV)) return {cjson.encode(x), x}"
        for command in [
                ("FUNCTION", "LOAD", COUNTER), ("FUNCTION", "LOAD", COUNTER), ("FUNCTION", "LOAD", "REPLACE", COUNTER),
                ("FUNCTION", "LOAD", READER), *(("FUNCTION", "LOAD", code) for code in faulty), ("FUNCTION", "STATS"),
                ("FUNCTION", "LIST", "WITHCODE", "LIBRARYNAME", "R*"), ("FUNCTION", "LIST", "LIBRARYNAME", "counter"),
                ("FCALL", "ADD", 1, "k", 2), ("FCALL", "add", 1, "k", "word"), ("FCALL", "add", "x"), ("FCALL", "add", 2, "k"),
                ("FCALL", "missing", 0), ("FCALL_RO", "add", 1, "k", 1), ("FCALL_RO", "read", 0, "get", "k"),
                ("FCALL", "read", 0, "del", "k"), ("MULTI",), ("FCALL", "add", 1, "k", 1), ("FCALL", "missing", 0),
                ("FUNCTION", "STATS"), ("EXEC",), ("FUNCTION", "DELETE", "counter"), ("FUNCTION", "DELETE", "counter"),
                ("FUNCTION", "LOAD", "REPLACE", COUNTER.replace("counter", "reader")), ("FCALL", "read", 0), ("FCALL", "add", 1, "k", 1),
                ("FUNCTION", "FLUSH"), ("FUNCTION", "LIST"), ("FUNCTION", "DUMP"),
                ("HSET", "h", "f", "v"), ("SADD", "s", "m"), ("ZADD", "z", 1.5, "m"), ("XADD", "x", "1-1", "f", "v"),
                *(("EVAL", typed, 0, *words.split()) for words in
                  ["get missing", "hgetall h", "smembers s", "zscore z m", "zrange z 0 -1 withscores", "xread streams x 0"])]:
            self.assertEqual(self.client.call(*command), redis.call(*command), str(command)[:200])

    def test_dumps_move_between_crema_and_redis(self):
        redis = self.enterContext(resp.Client(self.redis_server()[1]))
        self.assertEqual(self.client.pipeline([("FUNCTION", "LOAD", COUNTER), ("FUNCTION", "LOAD", READER)]), [b"counter", b"reader"])
        libraries = self.client.call("FUNCTION", "LIST", "WITHCODE")
        self.assertEqual(redis.call("FUNCTION", "RESTORE", self.client.call("FUNCTION", "DUMP")), "OK")
        dump = redis.call("FUNCTION", "DUMP")
        self.assertLess(len(dump), len(READER))
        self.assert_error(self.client.call("FUNCTION", "RESTORE", dump), "ERR", "already exists")
        self.assertEqual(self.client.pipeline([("FUNCTION", "FLUSH"), ("FUNCTION", "RESTORE", dump)]), ["OK", "OK"])
        for policy in "REPLACE", "FLUSH":
            self.assertEqual(self.client.call("FUNCTION", "RESTORE", dump, policy), "OK")
        damaged = [b"", dump[1:], *map(payload, [b"\0", b"\xf5", b"\xf5\x80\xff\xff\xff\xff", b"\xf5\xc3\x02\x03\x20\x05",
                                                 b"\xf5\xc3\x02\x80\xff\xff\xff\xff\0x", b"\xf5\xc3\x01\x09\x1f"])]
        for one in damaged:
            self.assert_error(self.client.call("FUNCTION", "RESTORE", one, "FLUSH"), "ERR")
        self.assertEqual(self.client.call("FUNCTION", "LIST", "WITHCODE"), libraries)

    def test_libraries_have_one_mebibyte_together(self):
        padding = "-" * 600_000
        self.assertEqual(self.client.call("FUNCTION", "LOAD", COUNTER + padding), b"counter")
        self.assert_error(self.client.call("FUNCTION", "LOAD", READER + padding), "ERR", "1 MiB")
        self.assertEqual(self.client.call("FCALL", "add", 1, "k", 1), 1)

    def test_many_functions_are_stored_as_patches_and_survive_a_crash(self):
        for name in range(10):
            many = library(f"for i = 1, 101 do redis.register_function('f{name}_' .. i, function() return i end) end", name)
            self.assertEqual(self.client.call("FUNCTION", "LOAD", many), b"%d" % name)
        wait_until(lambda: "stores ring patches" in self.nodes["n1"].log_text(), 20 * SLOWNESS, "the format is enabled")
        self.assertEqual(self.client.call("FUNCTION", "DELETE", 3), "OK")
        self.assertEqual(self.client.call("FUNCTION", "LOAD", COUNTER), b"counter")
        libraries = self.client.call("FUNCTION", "DUMP")
        for node in self.nodes:
            node.kill()
        self.nodes.start()
        for node in self.nodes:
            self.wait_for_count(node, 0)
            self.assertEqual(node.ask("FUNCTION", "DUMP"), libraries)
