"""Range reads over RESP and HTTP in buckets of every kind, and the examples that use the leaderless modes."""

import pathlib
import subprocess
import urllib.parse

from harness import SLOWNESS, ClusterCase, child_setup
from test_applications import PYTHON
from test_http import ask

EXAMPLES = pathlib.Path(__file__).parents[2] / "examples"
BUCKETS = [{"name": "plain"}, {"name": "carts", "conflict": "siblings"}, {"name": "crdt", "conflict": "crdt"},
           {"name": "strong", "mode": "strong", "durability": "interval", "transactions": "bucket"},
           {"name": "sharded", "mode": "strong", "durability": "interval", "transactions": "slot"},
           {"name": "causal", "mode": "causal"}, {"name": "causal-carts", "mode": "causal", "conflict": "siblings"},
           {"name": "causal-crdt", "mode": "causal", "conflict": "crdt"}]
WITH_COLLECTIONS = ["crdt", "strong", "sharded", "causal-crdt"]


def pairs(*numbers):
    return [text.encode() for number in numbers for text in (f"{{s}}:{number:02}", f"v{number}")]


def http_range(node, bucket, **parameters):
    return ask(node, "GET", f"/buckets/{bucket}/range?{urllib.parse.urlencode(parameters)}")


class Ranges(ClusterCase):
    def test_each_bucket_reads_ranges(self):
        n1, n2, _ = self.cluster(3, buckets=BUCKETS)
        for db, bucket in enumerate(x["name"] for x in BUCKETS):
            with self.subTest(bucket), n1.client(db=db) as client:
                self.check_bounds(client)
                self.check_pipeline(client)
                if bucket in WITH_COLLECTIONS:
                    self.check_collections(client, n1, bucket)
                self.check_http(n1, bucket)
        self.check_siblings(n1, n2)
        self.check_refusals(n2)
        self.check_rights(n2)

    def check_bounds(self, client):
        client.call("MSET", *pairs(*range(12)), "{s}", "before", "{s};", "behind", "x{s}:1", "elsewhere")
        client.call("DEL", "{s}:10")
        self.assertEqual(client.call("KV.RANGE", "{s}:"), [b"0", pairs(*range(10), 11)])
        self.assertEqual(client.call("KV.RANGE", "{s}:", "FROM", "{s}:02", "BEFORE", "{s}:04"), [b"0", pairs(2, 3)])
        self.assertEqual(client.call("KV.RANGE", "{s}:", "AFTER", "{s}:02", "TO", "{s}:04", "REV"), [b"0", pairs(4, 3)])
        self.assertEqual(client.call("KV.RANGE", "{s}:", "FROM", "{s}:04", "TO", "{s}:02"), [b"0", []])
        cursor, pages = b"0", []
        while not pages or cursor != b"0":
            cursor, page = client.call("KV.RANGE", "{s}:", "REV", "LIMIT", 4, "CURSOR", cursor)
            pages.append(page)
        self.assertEqual(pages, [pairs(11, 9, 8, 7), pairs(6, 5, 4, 3), pairs(2, 1, 0)])

    def check_pipeline(self, client):
        last = ("KV.RANGE", "{p}", "REV", "LIMIT", 1)
        rounds = [(("SET", f"{{p}}{number:02}", number), last, ("KV.RANGE", "{none}"), last) for number in range(20)]
        replies = client.pipeline([command for commands in rounds for command in commands])
        self.assertEqual([page[1] for _, page in replies[1::2]], [b"%d" % (number // 2) for number in range(40)])

    def check_collections(self, client, node, bucket):
        client.call("SADD", "{c}large", *range(2000))
        client.call("HSET", "{c}small", "field", 1)
        client.call("INCRBY", "{c}number", 5)
        self.assertEqual(client.call("KV.RANGE", "{c}"), [b"0", [b"{c}large", None, b"{c}number", b"5", b"{c}small", None]])
        self.assertEqual([x.get("type") for x in http_range(node, bucket, prefix="{c}").json()["items"]], ["set", None, "hash"])

    def check_http(self, node, bucket):
        ask(node, "PUT", f"/buckets/{bucket}/keys/%7Bs%7D:12?ttl=100", b"\xff")
        first = http_range(node, bucket, prefix="{s}:", reverse="true", limit=2)
        newest, second = first.json()["items"]
        self.assertEqual((newest["value_base64"], newest["ttl_ms"] > 0, second["key"], second["value"]), ("/w==", True, "{s}:11", "v11"))
        self.assertEqual("Crema-Session" in first.headers, bucket.startswith("causal"))
        rest = http_range(node, bucket, prefix="{s}:", reverse="true", after="{s}:07", cursor=first.json()["next"]).json()
        self.assertEqual(([x["value"] for x in rest["items"]], rest["next"]), (["v9", "v8"], None))
        self.assertEqual(http_range(node, bucket, prefix="{s}", limit=0).json()["code"], "bad_parameter")
        self.assertEqual(http_range(node, bucket, prefix="{s}", cursor=0).status, 200)
        for wrong in {}, {"prefix": "s"}, *({"prefix": "{s}", name: "x"} for name in ("limit", "cursor", "reverse", "to", "r", "other")):
            self.assertEqual(http_range(node, bucket, **wrong).json()["code"], "bad_parameter", wrong)

    def check_siblings(self, n1, n2):
        for value in "first", "second":
            n1.ask("KV.PUT", "{cart}1", value, db=1)
        self.assertEqual(n2.ask("KV.RANGE", "{cart}", db=1), [b"0", [b"{cart}1", b"second"]])
        _, (_, (context, values)) = n2.ask("KV.RANGE", "{cart}", "SIBLINGS", "R", "all", db=1)
        self.assertEqual(values, [b"second", b"first"])
        n2.ask("KV.PUT", "{cart}1", "merged", "CONTEXT", context, db=1)
        n1.ask("KV.PUT", "{cart}1", "third", db=1)
        item, = http_range(n2, "carts", prefix="{cart}").json()["items"]
        self.assertEqual([x["value"] for x in item["siblings"]], ["third", "merged"])
        ask(n2, "PUT", "/buckets/carts/keys/%7Bcart%7D1", b"last", If_Match=f'"{item["etag"]}"')
        self.assertEqual(n1.ask("KV.GET", "{cart}1", db=1)[1], [b"last"])

    def check_refusals(self, node):
        self.assert_error(node.ask("KV.RANGE", "s:"), "ERR", "hash tag")
        self.assert_error(node.ask("KV.RANGE", "{s}:", "{s}:9"), "ERR", "syntax error", "FROM")
        self.assert_error(node.ask("KV.RANGE", "{s}:", "LIMIT", 0), "ERR", "LIMIT")
        self.assert_error(node.ask("KV.RANGE", "{s}:", "R", 1, db=3), "ERR", "strong bucket")
        self.assert_error(node.ask("EVAL", "return redis.call('KV.RANGE', '{s}', 'LIMIT', 1, 'CURSOR', 0)", 0, db=3), "ERR", "not allowed")
        self.assert_error(node.ask("KV.SPAN", "x", db=3), "ERR", "unknown command")
        self.assertEqual(node.ask("COMMAND", "GETKEYS", "KV.RANGE", "{s}:", "FROM", "{s}:1"), [b"{s}:"])
        with node.client(db=3) as client:
            self.assert_error(client.pipeline([("MULTI",), ("KV.RANGE", "{s}:")])[1], "ERR", "transaction")

    def check_rights(self, node):
        rules = [r"~{s}:0*", r"~{s}:1", r"~{s}:[1]?", r"~*\*", r"~*[x*", r"%W~{p}*"]
        self.assertEqual(node.ask("ACL", "SETUSER", "reader", "on", "nopass", "+@read", *rules), "OK")
        with node.client() as client:
            client.call("AUTH", "reader", "any")
            self.assertEqual(client.call("KV.RANGE", "{s}:0", "AFTER", "{s}:08"), [b"0", pairs(9)])
            for prefix in "{s}:", "{s}:1", "{s}:11", "{s}*", "{s}x", "{p}":
                self.assert_error(client.call("KV.RANGE", prefix), "NOPERM")
        for prefix, status in ("%7Bs%7D:0", 200), ("%7Bs%7D:1", 403):
            self.assertEqual(ask(node, "GET", f"/buckets/plain/range?prefix={prefix}", Authorization="Basic cmVhZGVyOng=").status, status)


class LeaderlessExamples(ClusterCase):
    def run_example(self, name, node, *arguments):
        done = subprocess.run([PYTHON, "-B", EXAMPLES / name, str(node.port), *arguments], capture_output=True, text=True,
                              timeout=30 * SLOWNESS, preexec_fn=child_setup())
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.splitlines()

    def test_the_cart_and_the_time_series_go_on_while_a_node_is_away(self):
        if subprocess.run([PYTHON, "-c", "import redis"], capture_output=True).returncode != 0:
            self.skipTest("needs redis-py")
        cluster = self.cluster(3, buckets=BUCKETS[:2])
        n1, n2, n3 = cluster
        self.run_example("cart.py", n3, "ann", "milk")
        self.run_example("time_series.py", n3, "7", "1", "2")
        n3.kill()
        cluster.wait_down("n3", 10 * SLOWNESS)
        self.assertEqual(self.run_example("cart.py", n1, "ann", "salt"), ["ann has: milk, salt"])
        expected = ["latest: 5.0 4.0 3.0", "last hour: 5 readings, mean 3.0"]
        self.assertEqual(self.run_example("time_series.py", n2, "7", "3", "4", "5"), expected)
        n3.start()
        n3.wait_ready()
        self.assertEqual(self.run_example("time_series.py", n3, "7"), expected)
        self.assertEqual(self.run_example("cart.py", n3, "ann"), ["ann has: milk, salt"])
