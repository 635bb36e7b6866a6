"""Commands and options from after Redis 7.0, in every mode and during an upgrade.

tests/commands/collections_test.cpp compares their replies with real servers.
"""

import json

import resp
from harness import SLOWNESS, ClusterCase, wait_until

SOON = 30 * SLOWNESS
STRONG = {"name": "app", "db": 0, "mode": "strong", "transactions": "bucket", "durability": "interval", "n": 1}
BUCKETS = [STRONG, {**STRONG, "name": "sharded", "db": 1, "transactions": "slot"}, {"name": "lww", "db": 2, "n": 1},
           {"name": "siblings", "db": 3, "n": 1, "conflict": "siblings"}, {"name": "causal", "db": 4, "n": 1, "mode": "causal"}]


def fields(words):
    return dict(zip(words[::2], words[1::2]))


class NewerCommands(ClusterCase):
    def single_node(self):
        return self.cluster(1, buckets=BUCKETS, partitions=8)["n1"]

    def test_strings_work_in_every_mode_and_conditions_need_a_strong_one(self):
        node = self.single_node()
        conditional = [("SET {k}a 5 IFEQ 1", None), ("SET {k}a 5 IFEQ 3", "OK"), ("MSETEX 2 {k}a 6 {k}b 6 NX", 0),
                       ("DELEX {k}a IFNE 5", 0), ("DELIFEQ {k}a 5", 1)]
        for bucket in BUCKETS:
            with self.subTest(bucket["name"]), node.client(db=bucket["db"]) as client:
                self.assertEqual(client.call("MSETEX", 3, "{k}a", 2, "{k}b", 1, "{k}a", 3, "EX", 1000), 1)
                self.assertEqual(client.call("MGET", "{k}a", "{k}b"), [b"3", b"1"])
                self.assertGreater(client.call("TTL", "{k}b"), 0)
                self.assertEqual(client.call("EXISTS", "EX"), 0)
                self.assertEqual(client.call("DIGEST", "{k}b"), b"65cd25028f98f158")
                self.assertEqual(client.pipeline([("DELEX", "{k}b")] * 2), [1, 0])
                self.assert_error(client.call("MSETEX", 2, "{k}a", 1), "ERR", "key-value pairs")
                for line, reply in conditional:
                    if bucket.get("mode") == "strong":
                        self.assertEqual(client.call(*line.split()), reply, line)
                    else:
                        self.assert_error(client.call(*line.split()), "ERR", "strong")
        self.assertEqual(node.ask("MSETEX", 2, "a", 1, "b", 2, db=1), 1)

    def test_expiries_are_changed_and_kept_in_every_kind_of_bucket(self):
        kinds = [(mode, rule) for mode in ("eventual", "causal") for rule in ("lww", "siblings", "crdt")]
        node = self.cluster(1, buckets=[{"name": f"b{db}", "db": db, "n": 1, "mode": mode, "conflict": rule}
                                        for db, (mode, rule) in enumerate(kinds)])["n1"]
        steps = [("GETEX k EX 5", None), ("SET k 1 KEEPTTL", "OK"), ("TTL k", -1), ("EXPIREAT k 4000000000 XX", 0),
                 ("EXPIREAT k 4000000000 NX", 1), ("EXPIREAT k 3000000000 GT", 0), ("SET k 2 KEEPTTL", "OK"),
                 ("MSETEX 2 k 3 new 4 KEEPTTL", 1), ("EXPIRETIME k", 4000000000), ("TTL new", -1), ("GETEX k PERSIST", b"3"),
                 ("PERSIST k", 0), ("GETDEL k", b"3"), ("GETDEL k", None), ("EXPIRE new 0", 1), ("EXISTS k new", 0)]
        for db, kind in enumerate(kinds):
            with self.subTest(kind), node.client(db=db) as client:
                self.assertEqual(client.pipeline([line.split() for line, _ in steps]), [reply for _, reply in steps])

    def test_a_value_whose_expiry_is_past_expires_at_once(self):
        node = self.single_node()
        self.assertEqual(node.ask("CONFIG", "SET", "notify-keyspace-events", "KA"), "OK")
        with node.client(SOON) as listener:
            listener.call("SUBSCRIBE", "__keyspace@0__:k")
            for command in [("SET", "k", 1, "PXAT", 1), ("MSETEX", 1, "k", 1, "EXAT", 1)]:
                node.ask(*command)
                self.assertEqual([listener.read_reply()[2] for _ in range(3)], [b"set", b"expire", b"expired"])

    def test_scripts_know_the_name_server_and_never_block(self):
        with self.single_node().client() as client:
            self.assertEqual(client.call("EVAL", "return {server == redis, server.REDIS_VERSION}", 0), [1, b"7.4.0"])
            self.assertEqual(fields(client.call("HELLO"))[b"version"], b"7.4.0")
            library = "#!lua name=lib\nserver.register_function('run', function(_, words) return server.call(unpack(words)) end)"
            self.assertEqual(client.call("FUNCTION", "LOAD", library), b"lib")
            for line, reply in [("RPUSH l a", 1), ("BLPOP l 0", [b"l", b"a"]), ("BLPOP l 0", None), ("BLMOVE l m LEFT LEFT 0", None),
                                ("XREAD BLOCK 0 STREAMS x $", None), ("WAIT 1 0", 0), ("WAITAOF 0 1 0", [0, 0])]:
                self.assertEqual(client.call("FCALL", "run", 0, *line.split()), reply, line)

    def test_waiting_readers_of_a_stream_are_shown_and_served(self):
        node = self.single_node()
        node.ask("XGROUP", "CREATE", "x", "g", "$", "MKSTREAM")
        readers = [self.enterContext(node.client(SOON)) for _ in range(2)]
        for reader, line in zip(readers, ["XREADGROUP GROUP g c BLOCK 0 STREAMS x >", "XREAD BLOCK 0 STREAMS x y + +"]):
            reader.socket.sendall(resp.encode(line.split()))
        wait_until(lambda: b"blocked_clients:2" in node.ask("INFO", "clients"), SOON, "both are blocked")
        self.assertIn(b"total_blocking_keys:2\r\ntotal_blocking_keys_on_nokey:1\r\n", node.ask("INFO", "clients"))
        self.assertEqual(fields(node.ask("XINFO", "CONSUMERS", "x", "g")[0])[b"inactive"], -1)
        node.ask("XADD", "x", "1-1", "f", "v")
        self.assertEqual([reader.read_reply() for reader in readers], [[[b"x", [[b"1-1", [b"f", b"v"]]]]]] * 2)
        self.assertGreaterEqual(fields(node.ask("XINFO", "CONSUMERS", "x", "g")[0])[b"inactive"], 0)

    def test_a_repeated_denial_keeps_its_id(self):
        with self.single_node().client() as client:
            client.pipeline([("AUTH", name, "wrong") for name in ("first", "second", "first")])
            self.assertEqual([(x[b"username"], x[b"entry-id"]) for x in map(fields, client.call("ACL", "LOG"))],
                             [(b"first", 0), (b"second", 1)])

    def test_they_are_refused_until_the_upgrade_is_finished(self):
        cluster = self.cluster(2, start=False, buckets=[{**STRONG, "n": 2}], partitions=8)
        new, old = cluster
        old.file = cluster.directory / "older.json"
        old.file.write_text(json.dumps({**json.loads(cluster.file.read_text()), "peers": {"message_version": 28}}))
        for node in cluster:
            node.start()
        cluster.wait_ready()
        commands = [line.split() for line in ("MSETEX 1 k v", "SET k v IFEQ v", "DELEX k", "DELIFEQ k v", "DIGEST k", "XREAD STREAMS x +",
                                              "ZRANK z m WITHSCORE", "HSCAN h 0 NOVALUES", "EVAL redis.call('delex','k') 0",
                                              "KV.DUMP k REDIS", "ACL SETUSER app -kv.dump")]
        for command in commands:
            wait_until(lambda x=command: "finish the upgrade" in str(new.ask(*x)), SOON, f"{command} is refused")
        self.assertEqual(new.ask("SET", "ifeq", "ifeq", "NX"), "OK")
        old.terminate(seconds=SOON)
        old.file = None
        old.start()
        for command in commands:
            wait_until(lambda x=command: not isinstance(new.ask(*x), resp.Error), SOON, f"{command} works")
