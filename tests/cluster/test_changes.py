"""The change feed, over RESP and HTTP."""

import base64
import contextlib
import http.client
import json
import os
import shutil
import subprocess
import urllib.error
import urllib.request

import resp
from feed_case import KINDS, SOON, Consumer, FeedCase, buckets, contents
from harness import wait_until
from test_applications import PYTHON
from test_http import ask
from test_job_queues import ROOT
from test_self_repair import VALUES, flip_bit_of, is_level


def salvaged(node, shows_the_loss):
    """Waits for the end of a salvage, and restarts the node when it has met the damage."""
    def has_ended():
        if node.process.poll() is not None:
            node.kill()
            node.start()
        with contextlib.suppress(OSError, EOFError):
            return shows_the_loss()
    wait_until(has_ended, 2 * SOON, "the node has been salvaged")


def writes(dice):
    key = f"k{dice.randrange(300)}"
    return [("DEL", key) if dice.random() < 0.3 else ("SET", key, dice.random())]


class Items(FeedCase):
    def test_every_kind_of_bucket_gives_its_keys_and_then_only_their_changes(self):
        cluster = self.feeding(*KINDS)
        n1, n2, n3 = cluster
        for db, name in enumerate(KINDS):
            with self.subTest(name):
                self.write(n1, db, [("SET", f"k{i}", i) for i in range(500)])
                consumer = Consumer(db)
                consumer.drain(n2, "COUNT", 50)
                self.assertEqual(consumer.strings(), contents(n1.port, db))
                self.write(n3, db, [("DEL", "k1"), ("SET", "k2", "new", "PXAT", 4_000_000_000_000), ("SET", "big", "x" * 100_000)])
                items = {tuple(x) for x in consumer.drain(n1)}
                self.assertEqual({x[:2] if x[0] == b"large" else x for x in items},
                                 {(b"gone", b"k1"), (b"string", b"k2", b"new", 4_000_000_000_000), (b"large", b"big")})
                self.assertEqual(consumer.drain(n3), [])
                self.assertEqual(consumer.complete_until, consumer.now)
                self.write(n1, db, [("FLUSHDB",), ("SET", "after", 1)])
                consumer.drain(n2)
                self.assertEqual(consumer.strings(), {b"after": ("string", b"1")})

    def test_collections_siblings_and_flushes(self):
        node = self.feeding("one", "carts", "boards", "spread", size=1)["n1"]
        one, carts, boards, spread = (Consumer(db) for db in range(4))
        self.write(node, 0, [("RPUSH", "list", "a", "b"), ("SADD", "many", *range(2000)), ("SET", "brief", 1, "PX", 300)])
        self.write(node, 1, [("KV.PUT", "cart", "milk"), ("KV.PUT", "cart", "tea")])
        self.write(node, 2, [("ZADD", "scores", 1.5, "ann")])
        wait_until(lambda: one.drain(node) is not None and b"brief" not in one.copy, SOON, "the expiry is an item")
        self.assertEqual(one.copy, {b"list": (b"list", [[b"rpush", b"a", b"b"]], -1), b"many": (b"large", None)})
        self.assertEqual(carts.drain(node), [[b"siblings", b"cart", [[b"tea", -1], [b"milk", -1]]]])
        self.assertEqual(boards.drain(node), [[b"zset", b"scores", [[b"zadd", b"1.5", b"ann"]], -1]])
        for consumer in (one, spread):
            self.write(node, consumer.db, [("MSET", *(f"k{i // 2}" for i in range(60_000)))])
            consumer.drain(node, "COUNT", 10_000)
            self.write(node, consumer.db, [("MULTI",), ("FLUSHDB",), ("SET", "kept", 1), ("EXEC",)])
            self.assertEqual(consumer.drain(node)[0], [b"flush"])
            self.assertEqual(list(consumer.copy), [b"kept"])

    def test_an_acknowledged_transaction_is_given_before_the_end(self):
        cluster = self.feeding("spread")
        consumer = Consumer(0)
        for i in range(100):
            self.write(cluster["n1"], 0, [("MSET", "a", i, "b", i, "c", i, "d", i)])
            consumer.drain(cluster["n1"])
            self.assertEqual(list(consumer.strings().values()), [("string", b"%d" % i)] * 4)

    def test_a_blocked_call_ends_with_a_key_that_it_wants_and_may_read(self):
        cluster = self.feeding("plain")
        n1, n2, _ = cluster
        self.write(n1, 0, [("ACL", "SETUSER", "ann", "on", "nopass", "~ann:*", "+@read", "(~bob:* +set)")])
        cursor = n1.ask("KV.CHANGES", "$")[0]
        self.assertEqual(n2.ask("KV.CHANGES", cursor, "BLOCK", 50)[1:3], [[], b"end"])
        with n1.client(timeout=SOON) as ann:
            self.assertEqual(ann.call("AUTH", "ann", "-"), "OK")
            ann.socket.sendall(resp.encode(("KV.CHANGES", cursor, "BLOCK", 0, "MATCH", "*:1")))
            self.write(n2, 0, [("SET", "bob:1", 1), ("SET", "ann:2", 1), ("SET", "ann:1", 1)])
            cursor, items, *_ = ann.read_reply()
            self.assertEqual(items, [[b"string", b"ann:1", b"1", -1]])
            ann.socket.sendall(resp.encode(("KV.CHANGES", cursor, "BLOCK", 0, "MATCH", "none")))
            self.write(n1, 0, [("ACL", "SETUSER", "ann", "-kv.changes")])
            self.assert_error(ann.read_reply(), "NOPERM")
        with n1.client(timeout=SOON) as waiting:
            waiting.socket.sendall(resp.encode(("KV.CHANGES", cursor, "BLOCK", 0, "MATCH", "none")))
            self.crema(cluster, "ctl", "bucket", "set", "plain", "keep_changes_s=0")
            self.assert_error(waiting.read_reply(), "ERR", "has no change feed")

    def test_a_long_poll_tells_nothing_once_its_user_is_locked_out(self):
        node = self.feeding("one", size=1)["n1"]
        for rules in ["off"], ["resetpass", ">new"]:
            self.write(node, 0, [("ACL", "SETUSER", "ann", "reset", "on", ">old", "~*", "+@read")])
            login = {"Authorization": "Basic " + base64.b64encode(b"ann:old").decode()}
            cursor = ask(node, "GET", "/buckets/one/changes?cursor=$", **login).json()["cursor"]
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.entry["http_port"], timeout=SOON)) as poll:
                poll.request("GET", f"/buckets/one/changes?wait_ms=300000&cursor={cursor}", headers=login)
                self.assertEqual(ask(node, "GET", "/buckets/one/changes?cursor=$", **login).status, 200)
                self.write(node, 0, [("ACL", "SETUSER", "ann", *rules), ("SET", "secret", 1)])
                self.assertIn(poll.getresponse().status, (401, 403))

    def test_http_has_the_same_feed(self):
        node = self.feeding("one", size=1)["n1"]

        def get(query):
            url = f"http://127.0.0.1:{node.entry['http_port']}/buckets/one/changes?{query}"
            try:
                with urllib.request.urlopen(url, timeout=SOON) as answer:
                    return json.load(answer)
            except urllib.error.HTTPError as refusal:
                return refusal.code
        self.write(node, 0, [("SET", "a", b"\xff"), ("HSET", "h", "f", "v")])
        first = get("cursor=0")
        self.assertEqual(first["changes"],
                         [{"key": "a", "value_base64": "/w=="}, {"key": "h", "type": "hash", "commands": [["hset", "f", "v"]]}])
        self.assertEqual(get(f"cursor={first['cursor']}&wait_ms=100")["changes"], [])
        self.write(node, 0, [("DEL", "a", "h")])
        self.assertEqual(get(f"cursor={first['cursor']}&wait_ms=9000&match=a")["changes"], [{"key": "a", "gone": True}])
        self.assertEqual([get(x) for x in ("cursor=x", "wait_ms=-1", "count=1")], [400] * 3)
        self.crema(node.cluster, "ctl", "bucket", "set", "one", "keep_changes_bytes=1")
        self.wait_until_too_old(node, first["cursor"], "left the log")
        self.assertEqual(get(f"cursor={first['cursor']}"), 410)

    def test_http_keeps_to_the_dbs_and_keys_of_the_user(self):
        node = self.feeding("plain", "carts", "one", size=1)["n1"]
        self.write(node, 0, [("ACL", "SETUSER", "default", "-select", "+select|1", "resetkeys", "~app:*")])
        paths = ("plain/changes", "carts/changes", "one/changes", "one/keys/app:1", "carts/changes?unfiltered=true",
                 "carts/changes?unfiltered=true&match=app:*")
        self.assertEqual([ask(node, "GET", "/buckets/" + x).status for x in paths], [200, 200, 403, 403, 403, 200])

    def test_a_large_convergent_key_comes_with_its_changed_members_on_request(self):
        node = self.feeding("boards", size=1)["n1"]
        for first in range(0, 20_000, 1000):
            self.write(node, 0, [("SADD", "many", *range(first, first + 1000))])
        cursor = node.ask("KV.CHANGES", "$")[0]
        self.write(node, 0, [("SADD", "many", "new"), ("SREM", "many", 7)])
        self.assertEqual(node.ask("KV.CHANGES", cursor)[1], [[b"large", b"many", b"n1"]])
        self.assertEqual(node.ask("KV.CHANGES", cursor, "MEMBERS")[1], [[b"large", b"many", b"n1", [b"7", b"new"]]])
        self.assertEqual(ask(node, "GET", f"/buckets/boards/changes?members=true&cursor={cursor.decode()}").json()["changes"],
                         [{"key": "many", "large": True, "owner": "n1", "members": ["7", "new"]}])

    def test_the_example_keeps_an_index(self):
        node = self.feeding("one", size=1)["n1"]
        command = [PYTHON, ROOT / "examples/search_index.py", str(node.port), "0",
                   self.directory() / "index.db", "tea"]
        self.write(node, 0, [("SET", "doc:1", "green tea"), ("SET", "doc:2", "milk"), ("SET", "doc:3", "tea " * 20_000)])
        self.assertEqual(subprocess.check_output(command, text=True), "doc:1\ndoc:3\n")
        self.write(node, 0, [("DEL", "doc:1"), ("SET", "doc:2", "tea with milk")])
        self.assertEqual(subprocess.check_output(command, text=True), "doc:2\ndoc:3\n")


class Cursors(FeedCase):
    def test_a_wrong_cursor_or_option_is_refused(self):
        node = self.feeding("plain", "one", size=1)["n1"]
        other = self.feeding("plain", size=1)["n1"]
        cursor = node.ask("KV.CHANGES", "$")[0]
        self.assert_error(node.ask("KV.CHANGES", cursor, db=1), "ERR", "another bucket")
        self.assert_error(other.ask("KV.CHANGES", cursor), "ERR", "another cluster")
        for text in (cursor[:-2], cursor + b"A", b"", b"17"):
            self.assert_error(node.ask("KV.CHANGES", text), "ERR", "invalid cursor")
        for options in (("COUNT", -1), ("BLOCK", "x"), ("MATCH",), ("FAST",)):
            self.assert_error(node.ask("KV.CHANGES", cursor, *options), "ERR")
        with node.client(db=1) as client:
            self.assert_error(client.pipeline([("MULTI",), ("KV.CHANGES", "0"), ("EXEC",)])[-1], "EXECABORT")
        self.crema(node.cluster, "ctl", "bucket", "set", "plain", "keep_changes_s=0")
        self.assert_error(node.ask("KV.CHANGES", cursor), "ERR", "keep_changes_s=3600")
        self.crema(node.cluster, "ctl", "bucket", "set", "plain", "keep_changes_s=60")
        self.assertEqual(node.ask("KV.CHANGES", cursor)[2], b"end")

    def test_a_cursor_is_too_old_after_its_time_its_bytes_or_a_sharding(self):
        cluster = self.feeding("plain", "one", "spread")
        node = cluster["n1"]
        for db, name, limit in ((0, "plain", "keep_changes_bytes=10kb"), (2, "spread", "keep_changes_s=1")):
            cursor = node.ask("KV.CHANGES", "$", db=db)[0]
            self.crema(cluster, "ctl", "bucket", "set", name, limit)
            self.wait_until_too_old(node, cursor, "left the log", db)
        cursor = node.ask("KV.CHANGES", "$", db=1)[0]
        self.crema(cluster, "ctl", "bucket", "shard", "one", "--yes", "--wait")
        self.wait_until_too_old(node, cursor, "sharded", 1)
        Consumer(1).drain(node)

    def test_an_old_cursor_outlives_a_lost_disk_and_a_restart_of_all_nodes(self):
        cluster = self.feeding("plain", "one", "spread")
        n1, n2, n3 = cluster
        consumers = [Consumer(db) for db in range(3)]
        for x in consumers:
            x.drain(n1)
            with self.load([n1], x.db, writes) as replies:
                self.wait_for_more(replies, 1000)
        self.crema(cluster, "ctl", "sync-point")
        n3.kill()
        shutil.rmtree(n3.entry["data_dir"])
        n3.start()
        cluster.wait_ready()
        wait_until(lambda: all(map(is_level, cluster)), 2 * SOON, "n3 is refilled")
        cluster.stop()
        for node in (n1, n3):
            node.start()
        for x in consumers:
            x.drain(n3)
            self.assertEqual(x.strings(), contents(n1.port, x.db))

    def test_the_feed_reaches_its_end_while_a_new_member_is_filled(self):
        cluster = self.cluster(3, buckets=buckets("talks"), partitions=16, sync={"mb_per_s_max": 1})
        n1 = cluster["n1"]
        self.write(n1, 0, [("SET", i, os.urandom(20_000)) for i in range(1000)])
        consumer = Consumer(0, n1.ask("KV.CHANGES", "$")[0])
        cluster.newcomer("n4", n1).start()
        wait_until(lambda: n1.ctl("plan", "join", "n4").returncode == 0, SOON, "the join can be planned")
        self.crema(cluster, "ctl", "commit")
        self.crema(cluster, "ctl", "pause")
        self.write(n1, 0, [("SET", "meanwhile", 1)])
        consumer.drain(n1)
        self.assertIn(b"meanwhile", consumer.copy)
        self.assertEqual((consumer.unread, n1.status()["counters"]["change_moving"]), ([], 1))

    def test_a_salvage_that_gives_up_keys_makes_the_consumer_and_the_backup_begin_again(self):
        for name in "plain", "one":
            with self.subTest(name):
                cluster = self.cluster(1, buckets=buckets(name, n=1), partitions=16, storage={"on_damage": "salvage"})
                node, consumer = cluster["n1"], Consumer(0)
                wait_until(lambda: node.ask("MSET", "{t}", 1) == "OK", SOON, "the bucket serves")
                self.write(node, 0, [("SET", *x) for x in VALUES.items()])
                consumer.drain(node)
                self.crema(cluster, "backup", "saved")
                flip_bit_of(node, "key-150").start()
                salvaged(node, lambda: node.ask("GET", "key-150") is None)
                refusal = wait_until(lambda: isinstance(told := node.ask("KV.CHANGES", consumer.cursor), resp.Error) and told, SOON,
                                     "the consumer is told")
                self.assert_error(refusal, "TOOOLD", "a repair of damaged data")
                self.assertIn("a repair of damaged data", self.crema(cluster, "backup", "saved")[1])
                consumer = Consumer(0)
                consumer.drain(node)
                self.assertEqual(consumer.strings(), contents(node.port))

    def test_a_backup_names_a_collection_that_a_salvage_has_left_broken(self):
        cluster = self.cluster(1, buckets=buckets("one", n=1), partitions=16, storage={"on_damage": "salvage"})
        node = cluster["n1"]
        wait_until(lambda: node.ask("SET", "sound", 1) == "OK", SOON, "the bucket serves")
        self.write(node, 0, [("HSET", "broken", *x) for x in VALUES.items()])
        self.crema(cluster, "backup", "saved")
        flip_bit_of(node, "key-150").start()
        salvaged(node, lambda: isinstance(node.ask("HGET", "broken", "key-150"), resp.Error) and node.ask("SET", "sound", 2) == "OK")
        for folder in "saved", "saved", "fresh":
            self.assertIn('key "broken" of one is not in the backup', self.crema(cluster, "backup", folder, code=1)[1])
        self.crema(cluster, "restore", "fresh", "--bucket", "one", "--into", 1)
        self.assertEqual(contents(node.port, 1), {b"sound": ("string", b"2")})
        node.ask("DEL", "broken")
        self.crema(cluster, "backup", "saved")
        self.crema(cluster, "restore", "saved", "--bucket", "one", "--into", 2)
        self.assertEqual(contents(node.port, 2), contents(node.port))

    def test_a_consumer_follows_through_a_failover(self):
        cluster = self.feeding("carts", "spread")
        n1, n2, n3 = cluster
        consumers = [Consumer(db) for db in range(2)]
        with self.load([n1, n2], 0, writes), self.load([n1, n2], 1, writes) as replies:
            for step in (n3.kill, n3.start):
                for x in consumers:
                    x.poll(n1)
                step()
                self.wait_for_more(replies, 300)
        for x in consumers:
            x.drain(n2)
            self.assertEqual(x.strings(), contents(n1.port, x.db))

    def test_a_listing_begins_only_when_every_partition_can_be_read(self):
        cluster = self.feeding("spread", n=1)
        n1, _, n3 = cluster
        self.write(n1, 0, [("SET", i, 1) for i in range(100)])
        n3.kill()
        cluster.wait_down("n3", SOON)
        consumer = Consumer(0)
        self.assertEqual((consumer.poll(n1), consumer.cursor, consumer.copy), ("waiting", b"0", {}))
        n3.start()
        wait_until(lambda: consumer.poll(n1, "COUNT", 10) == "more", SOON, "the listing begins")
        stored = consumer.cursor
        consumer.drain(n1, "COUNT", 10)
        self.write(n1, 0, [("DEL", i) for i in range(50)])
        consumer.cursor = stored
        consumer.drain(n1)
        self.assertEqual(consumer.strings(), contents(n1.port))

    def test_the_time_stands_still_while_a_member_may_have_acknowledged_writes_alone(self):
        cluster = self.feeding("talks")
        n1, _, n3 = cluster
        consumer = Consumer(0)
        consumer.drain(n1)
        before = consumer.complete_until
        n3.kill()
        cluster.wait_down("n3", SOON)
        self.write(n1, 0, [("SET", "a", 1)])
        self.assertEqual((consumer.poll(n1), consumer.complete_until, consumer.unread), ("waiting", before, [b"n3"]))
        self.assertEqual(list(consumer.copy), [b"a"])
        consumer.drain(n1, "REACHABLE")
        self.assertEqual(consumer.poll(n1), "waiting")
        self.assertLessEqual(consumer.complete_until, before)
