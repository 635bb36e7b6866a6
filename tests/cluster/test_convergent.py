"""Buckets with "conflict": "crdt" in a network partition, in the tools and during an upgrade."""

import json
import subprocess

from harness import BINARY, wait_until
from imports import PATIENCE, ImportCase, Redis, checked, content, every_type, strong
from network import Network
from test_applications import APPLICATIONS, PYTHON
from test_http import ask
from test_sloppy import explained

MEMBERS_MAX, BYTES_MAX = 262_144, 32 << 20
MERGED = {"cart": {"milk": "7", "tea": "5"}, "expires": True, "tags": ["new", "sale"], "board": [["ann", 30], ["cem", 20], ["bob", 10]],
          "visits": "40", "stock": "1", "visitors": 3}
SERVED = [x for x in every_type("", large=300) if x[0][0] != "X" and "list" not in x[1]] + [
    ("INCRBY", "number", 20), ("HINCRBY", "small hash", b"\xff", 3), ("ZINCRBY", "scores", 0.25, "tenth"), ("EXPIRE", "small set", 100000),
    ("GEOADD", "places", 13.4, 52.5, "berlin")]


def crdt(db, size=1, **settings):
    return {"name": f"db{db}", "db": db, "n": size, "r": 1, "w": 1, "conflict": "crdt", **settings}


def uses_periods(node):
    return "expiry periods and large keys" in node.log_text()


def wait_for_periods(cluster):
    wait_until(lambda: all(map(uses_periods, cluster)), PATIENCE, "the members have agreed on expiry periods and large keys")
    return cluster


class ConvergentCase(ImportCase):
    def node(self, commands=()):
        node = wait_for_periods(self.cluster(1, buckets=[crdt(0), crdt(1, mode="causal"), strong(2)], partitions=8))["n1"]
        with node.client(timeout=PATIENCE) as client:
            checked(client, commands)
        return node

    def tool(self, node, *words, code=0):
        done = subprocess.run([BINARY, *map(str, words), "--address", f"{node.host}:{node.port}"],
                              capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def assert_holds(self, node, db, wanted):
        found = {(0, key): x for (_, key), x in content(node, [db]).items()}
        self.assertEqual([key for key in wanted.keys() | found.keys() if wanted.get(key) != found.get(key)], [])


class Partition(ConvergentCase):
    def shop(self, node, db, step="read"):
        done = subprocess.run([PYTHON, APPLICATIONS / "shop.py", node.host, str(node.port), str(db), step],
                              capture_output=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def wait_everywhere(self, cluster, db, wanted):
        for node in cluster:
            wait_until(lambda: self.shop(node, db) == wanted, PATIENCE, f"{node.name} shows {wanted} in db {db}", every=0.5)

    def test_a_cart_a_counter_and_a_leaderboard_take_writes_on_both_sides(self):
        if subprocess.run([PYTHON, "-c", "import redis"], capture_output=True).returncode != 0:
            self.skipTest("redis-py is not installed")
        network = Network(self, 4)
        cluster = self.cluster(4, network=network, partitions=8, buckets=[crdt(0, 3, r=2, w=2), crdt(1, 3, mode="causal")])
        for db in (0, 1):
            self.wait_everywhere(cluster, db, self.shop(cluster["n1"], db, "before"))
        network.split([0, 1], [2, 3])
        for name, others in (("n1", ("n3", "n4")), ("n3", ("n1", "n2"))):
            for other in others:
                cluster.wait_down(other, PATIENCE, by=[cluster[name]])
        for db in (0, 1):
            self.assertEqual(self.shop(cluster["n1"], db, "left")["cart"], {"milk": "3"})
            self.assertEqual(self.shop(cluster["n3"], db, "right")["visits"], "20")
        network.heal()
        cluster.wait_ready()
        for db in (0, 1):
            self.wait_everywhere(cluster, db, MERGED)
        code, states = self.repair(cluster["n1"])
        self.assertEqual((code, self.total(states, "differences")), (0, 0))

    def test_a_hash_that_merged_beyond_the_limit_is_restored(self):
        cluster, backups = self.cluster(2, buckets=[crdt(0, 2)], partitions=8), self.directory()
        wait_until(lambda: all(x.status()["counters"]["vnodes_incomplete"] == 0 for x in cluster), PATIENCE, "all copies are complete")
        wait_for_periods(cluster).stop()
        for node in cluster:
            node.start()
            for n in range(17):
                wait_until(lambda: node.ask("HSET", "h", f"{node.name}:{n}", "x" * (BYTES_MAX // 32)) in (0, 1), PATIENCE,
                           "the node takes the write alone")
            node.kill()
        node = cluster.start()["n1"]
        wait_until(lambda: node.ask("HLEN", "h") == 34, PATIENCE, "the hashes have merged")
        self.assert_error(node.ask("HSET", "h", "more", 1), "TOOBIG")
        wanted = content(node)
        self.tool(node, "backup", backups)
        self.assertEqual(node.ask("HDEL", "h", "n2:0"), 1)
        self.tool(node, "restore", backups, "--overwrite")
        self.assert_holds(node, 0, wanted)


class Tools(ConvergentCase):
    def test_backups_and_dumps_bring_every_type_back(self):
        node, directory = self.node(SERVED), self.directory()
        self.tool(node, "backup", directory / "backups")
        with node.client() as client:
            checked(client, [("SREM", "small set", 0), ("INCR", "number"), ("EXPIRE", "scores", 100000), ("DEL", "small zset")])
        self.tool(node, "backup", directory / "backups")
        wanted = content(node)
        self.tool(node, "restore", directory / "backups", "--bucket", "db0", "--into", 7)
        self.assert_holds(node, 7, wanted)
        for form, reader, dbs in (("rdb", "import", [1]), ("json", "load", [0, 1, 2]), ("resp", "load", [1])):
            self.tool(node, "dump", "--bucket", "db0", "--format", form, "--output", directory / form)
            for db in dbs:
                self.tool(node, reader, directory / form, "--bucket", f"db{db}")
                self.assert_holds(node, db, wanted)
            self.assertEqual([node.ask("INCR", "number", db=1), node.ask("SADD", "small set", "extra", db=1)], [10, 1])

    def test_what_does_not_fit_is_reported_before_anything_is_written(self):
        source, node, dump = Redis(self), self.node(), self.directory() / "dump"
        source.run(SERVED)
        wanted = content(source)
        source.run([("RPUSH", "jobs", 1), ("XADD", "log", "*", "f", 1), ("SADD", "many", *range(MEMBERS_MAX + 1)),
                    *(("HSET", "fat", n, "x" * (BYTES_MAX // 4)) for n in range(4))])
        file = source.save()
        told = self.run_import(node, file, code=1)
        for text in ('"jobs": a list', '"log": a stream', '"many": a set of more', '"fat": a hash of more', "nothing was written"):
            self.assertIn(text, told)
        self.assertIn("need a strong bucket", self.run_import(node, source.url, code=1))
        for kind, commands in (("list", [["rpush", "a"]]), ("hash", [["hset", "a", "1"], ["hpexpireat", str(2**45), "fields", "1", "a"]])):
            dump.write_text('{"key": "first", "value": "v"}\n' + json.dumps({"key": "k", "type": kind, "commands": commands}) + "\n")
            self.assertIn("needs a strong bucket", self.tool(node, "load", dump, code=1))
        self.assertEqual(node.ask("KEYS", "*"), [])
        self.run_import(node, file, "--skip-unsupported")
        self.assert_holds(node, 0, wanted)
        self.run_import(node, file, "--skip-unsupported", "--verify")

    def test_http_and_explanations_know_the_types(self):
        node, keys = self.node([*SERVED, ("SADD", "tags", *(f"t{n}" for n in range(700)))]), "/buckets/db0/keys"
        self.assertEqual(ask(node, "GET", f"{keys}/number").body, b"8")
        first = ask(node, "GET", f"{keys}/scores?limit=2&r=all")
        self.assertEqual(first.json(), {"type": "zset", "count": 3, "next": "2",
                                        "elements": [{"member": "bottom", "score": "-inf"}, {"member": "tenth", "score": "0.35"}]})
        cursor, found = "0", []
        while cursor:
            page = ask(node, "GET", f"{keys}/tags?limit=300&cursor={cursor}").json()
            cursor, found = page["next"], found + [x["member"] for x in page["elements"]]
        self.assertCountEqual(found, [f"t{n}" for n in range(700)])
        self.assertEqual(page["count"], 700)
        tag = ask(node, "GET", f"{keys}/tags?limit=1").headers["ETag"]
        self.assertEqual(ask(node, "GET", f"{keys}/tags", If_None_Match=tag).status, 304)
        self.assertEqual([node.ask("SREM", "tags", found[-1]), node.ask("SADD", "tags", "other")], [1, 1])
        self.assertEqual(ask(node, "GET", f"{keys}/tags?limit=1", If_None_Match=tag).status, 200)
        batch = ask(node, "POST", keys, json.dumps([{"op": "get", "key": "small hash"}]), Content_Type="application/json")
        self.assertIn({"field_base64": "/w==", "value": "3"}, batch.json()["results"][0]["elements"])
        self.assertCountEqual(ask(node, "GET", f"{keys}?type=hash").json()["keys"], ["small hash", "large hash"])
        tag = first.headers["ETag"]
        self.assertEqual(ask(node, "GET", f"{keys}/scores", If_None_Match=tag).status, 304)
        reply, told = node.ask("KV.EXPLAIN", "ZREM", "scores", "top")
        self.assertEqual((reply, explained(told)[2][-1]["answer"]), (1, b"given"))
        self.assertEqual(node.ask("KV.EXPLAIN", "ZCARD", "scores")[0], 2)
        self.assertEqual(ask(node, "GET", f"{keys}/scores", If_None_Match=tag).status, 200)
        self.assertEqual(ask(node, "PUT", f"{keys}/scores", "1", If_Match=tag).status, 409)
        self.assertEqual([ask(node, "PUT", f"{keys}/scores", "41").status, ask(node, "DELETE", f"{keys}/tags").status], [204, 204])
        self.assertEqual([node.ask("INCR", "scores"), node.ask("EXISTS", "tags")], [42, 0])
        self.tool(node, "put", "scores", "5")
        self.assertEqual(self.tool(node, "get", "scores"), "5\n")
        self.assertIn("WRONGTYPE", self.tool(node, "get", "places", code=1))


class Upgrade(ConvergentCase):
    def test_a_bucket_is_created_only_when_all_members_are_upgraded(self):
        cluster = self.cluster(2, start=False, partitions=8)
        new, old = cluster
        older = cluster.directory / "older.json"
        older.write_text(json.dumps({**cluster.config, "peers": {"message_version": 29}}))
        new.start()
        old.start(older)
        cluster.wait_ready()
        self.assert_error(new.ask("INCR", "n"), "ERR", "crdt", "strong")
        creation = ("bucket", "create", "counts", "n=2", "conflict=crdt")
        refused = new.ctl(*creation)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("n2", refused.stderr)
        old.terminate()
        old.start()
        wait_until(lambda: new.ctl(*creation).returncode == 0, PATIENCE, "the bucket is created", every=0.3)
        for node in cluster:
            wait_until(lambda: node.ask("GET", "n", db="counts") is None, PATIENCE, "the bucket serves")
        self.assertEqual([node.ask("INCR", "n", db="counts") for node in cluster], [1, 2])
        self.assertNotEqual(new.ctl("bucket", "set", "default", "conflict=crdt").returncode, 0)
