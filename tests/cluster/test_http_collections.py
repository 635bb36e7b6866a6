"""Hashes, lists, sets, sorted sets and streams over HTTP: pages of JSON."""

import base64
import json
import math
import threading

from harness import SLOWNESS, ClusterCase, wait_until
from test_http import ask

BUCKETS = [{"name": "app", "db": 0, "mode": "strong", "durability": "interval"}, {"name": "plain", "db": 1}]
KEYS = "/buckets/app/keys"
ONE_OF_EACH = {"hash": ("HSET", "f", "v"), "list": ("RPUSH", "v"), "set": ("SADD", "m"), "zset": ("ZADD", 1, "m"),
               "stream": ("XADD", "1-1", "f", "v")}


def batch(node, *operations, **headers):
    return ask(node, "POST", KEYS, json.dumps(operations), Content_Type="application/json", **headers)


class HttpCollections(ClusterCase):
    def node(self, size=1):
        """Starts a cluster whose bucket has one key of each type, named after the type."""
        node = self.cluster(size, buckets=[{**bucket, "n": size} for bucket in BUCKETS])["n1"]
        wait_until(lambda: node.ask("SADD", "set", "m") in (0, 1), 20 * SLOWNESS, "the bucket takes collections")
        for key, (command, *arguments) in ONE_OF_EACH.items():
            node.ask(command, key, *arguments)
        return node

    def pages(self, nodes, key, limit):
        """Follows `next` to the end, through a random node each time."""
        pages = []
        while not pages or pages[-1]["next"] is not None:
            cursor = f"&cursor={pages[-1]['next']}" if pages else ""
            answer = ask(self.random.choice(nodes), "GET", f"{KEYS}/{key}?limit={limit}{cursor}")
            self.assertEqual((answer.status, answer.headers["Content-Type"]), (200, "application/json"), answer.body[:300])
            pages.append(answer.json())
        return pages

    def test_pages_hold_every_element_once(self):
        node = self.node(3)
        names = [f"e{number}" for number in range(1000)]
        with node.client() as client:
            client.call("HSET", "h", *[x for name in names for x in (name, name.upper())])
            client.call("SADD", "s", *names)
            client.call("RPUSH", "l", *names)
            client.call("ZADD", "z", *[x for pair in enumerate(names) for x in pair])
            client.call("EVAL", "for i = 1, #ARGV do redis.call('XADD', KEYS[1], i .. '-0', 'n', ARGV[i]) end", 1, "x", *names)
        expected = {
            "h": ("hash", [{"field": name, "value": name.upper()} for name in names]),
            "s": ("set", [{"member": name} for name in names]),
            "l": ("list", [{"value": name} for name in names]),
            "z": ("zset", [{"member": name, "score": str(rank)} for rank, name in enumerate(names)]),
            "x": ("stream", [{"id": f"{at}-0", "fields": [{"field": "n", "value": name}]} for at, name in enumerate(names, 1)])}
        for key, (kind, elements) in expected.items():
            for limit in (250, 333):
                with self.subTest(kind=kind, limit=limit):
                    pages = self.pages(list(node.cluster), key, limit)
                    self.assertEqual([(page["type"], page["count"]) for page in pages], [(kind, 1000)] * 4)
                    found = [x for page in pages for x in page["elements"]]
                    if kind in ("hash", "set"):
                        found, elements = sorted(found, key=str), sorted(elements, key=str)
                    self.assertEqual(found, elements)
        self.assertEqual(len(ask(node, "GET", f"{KEYS}/l").json()["elements"]), 100)
        self.assertEqual(ask(node, "GET", f"{KEYS}/l?cursor=5000").json(), {"type": "list", "count": 1000, "elements": [], "next": None})

    def test_bytes_and_scores_survive(self):
        node = self.node()
        node.ask("HSET", "h", b"\xff", b"\x00\xfe")
        node.ask("SADD", "s", b"\xff")
        node.ask("RPUSH", "l", "", "é\"\n", b"\xff")
        node.ask("XADD", "x", "1-1", "f", "1", "f", b"\xff")
        for key, elements in {
                "h": [{"field_base64": "/w==", "value_base64": "AP4="}], "s": [{"member_base64": "/w=="}],
                "l": [{"value": ""}, {"value": "é\"\n"}, {"value_base64": "/w=="}],
                "x": [{"id": "1-1", "fields": [{"field": "f", "value": "1"}, {"field": "f", "value_base64": "/w=="}]}]}.items():
            self.assertEqual(ask(node, "GET", f"{KEYS}/{key}").json()["elements"], elements)
        scores = [-math.inf, -1.7976931348623157e308, 2.2250738585072014e-308, 0.1, 1 / 3, 2.0**53 + 2, math.inf]
        node.ask("ZADD", "z", *[x for rank, score in enumerate(scores) for x in (repr(score), rank)])
        texts = [x["score"] for x in ask(node, "GET", f"{KEYS}/z").json()["elements"]]
        self.assertEqual([float(text) for text in texts], scores)
        self.assertEqual((texts[0], texts[3], texts[-1]), ("-inf", "0.1", "inf"))
        node.ask("XDEL", "x", "1-1")
        self.assertEqual(ask(node, "GET", f"{KEYS}/x").json(), {"type": "stream", "count": 0, "elements": [], "next": None})

    def test_headers_and_writes_are_as_for_strings(self):
        node = self.node()
        node.ask("HSET", "hash", *range(10000))  # Many pages, of which the change below touches one.
        path = f"{KEYS}/hash"
        first = ask(node, "GET", path)
        self.assertIsNone(first.headers["Crema-TTL-Ms"])
        self.assertEqual(ask(node, "GET", path, If_None_Match=first.etag).status, 304)
        head = ask(node, "HEAD", path)
        self.assertEqual((head.status, head.etag, head.headers["Content-Length"]), (200, first.etag, str(len(first.body))))
        node.ask("HSET", "hash", "f", "w")
        self.assertEqual(ask(node, "GET", path, If_None_Match=first.etag).status, 200)
        for method in ("GET", "PUT", "DELETE"):
            self.assertEqual(ask(node, method, path, If_Match=first.etag).status, 412)
        node.ask("EXPIRE", "hash", 5000)
        now = ask(node, "GET", path)
        self.assertTrue(0 < int(now.headers["Crema-TTL-Ms"]) <= 5_000_000)
        self.assertEqual(ask(node, "PUT", path, b"text", If_None_Match="*").status, 412)
        self.assertEqual(ask(node, "PUT", path, b"text", If_Match=now.etag).status, 204)
        self.assertEqual((node.ask("GET", "hash"), ask(node, "GET", path + "?limit=1").body), (b"text", b"text"))
        self.assertEqual(ask(node, "DELETE", f"{KEYS}/list").status, 204)
        self.assertEqual((node.ask("EXISTS", "list"), ask(node, "GET", f"{KEYS}/list").status), (0, 404))

    def test_bad_parameters_are_refused(self):
        node = self.node()
        for query in ("list?limit=0", "list?limit=10001", "list?limit=x", "list?cursor=", "list?cursor=-1", "list?cursor=1-1",
                      "list?cursor=18446744073709551615", "hash?cursor=1-1", "stream?cursor=1-", "stream?cursor=%FF"):
            answer = ask(node, "GET", f"{KEYS}/{query}")
            self.assertEqual((answer.status, answer.json()["code"]), (400, "bad_parameter"), query)
        self.assertEqual(ask(node, "DELETE", f"{KEYS}/list?limit=1").status, 400)
        self.assertEqual(ask(node, "GET", "/buckets/plain/keys/list?limit=1").status, 400)
        for fields in ({"limit": 0}, {"limit": "1"}, {"cursor": 1}, {"cursor": "x"}, {"op": "delete", "limit": 1}):
            self.assertEqual(batch(node, {"op": "get", "key": "list", **fields}).status, 400, fields)

    def test_a_batch_returns_pages(self):
        node = self.node()
        node.ask("RPUSH", "list", "w", "x")
        node.ask("SET", "string", "")
        results = batch(node, *[{"op": "get", "key": key} for key in (*ONE_OF_EACH, "string", "missing")]).json()["results"]
        for key, result in zip(ONE_OF_EACH, results):
            single = ask(node, "GET", f"{KEYS}/{key}")
            self.assertEqual(result, {"status": 200, **single.json(), "etag": single.etag.strip('"')})
        self.assertEqual((results[-2]["value"], results[-1]["status"]), ("", 404))
        page, = batch(node, {"op": "get", "key": "list", "cursor": "1", "limit": 1}).json()["results"]
        self.assertEqual((page["elements"], page["next"]), ([{"value": "w"}], "2"))

    def test_a_listing_selects_a_type(self):
        node = self.node()
        node.ask("SET", "string", "")
        for kind in (*ONE_OF_EACH, "string"):
            self.assertEqual(ask(node, "GET", f"{KEYS}?type={kind}").json()["keys"], [kind])
        self.assertEqual(ask(node, "GET", f"{KEYS}?type=tree").status, 400)

    def test_the_user_needs_the_command_that_reads_the_page(self):
        node = self.node()
        node.ask("SET", "string", "secret")
        readers = {"hash": "hscan", "list": "lrange", "set": "sscan", "zset": "zrange", "stream": "xrange", "string": "get"}
        users = {command: (["~*", f"+{command}"], [key]) for key, command in readers.items()}
        users["some_keys"] = (["~l*", "%W~set", "+@all"], ["list"])
        for user, (rules, readable) in users.items():
            self.assertEqual(node.ask("ACL", "SETUSER", user, "on", ">password", *rules), "OK")
            login = {"Authorization": "Basic " + base64.b64encode(f"{user}:password".encode()).decode()}
            expected = [200 if key in readable else 403 for key in readers]
            self.assertEqual([ask(node, "GET", f"{KEYS}/{key}", **login).status for key in readers], expected, user)
            results = batch(node, *[{"op": "get", "key": key} for key in readers], **login).json()["results"]
            self.assertEqual([result["status"] for result in results], expected, user)

    def test_a_page_of_large_elements_is_shorter(self):
        node = self.node()
        with node.client(60 * SLOWNESS) as client:
            for _ in range(15):
                client.call("RPUSH", "large", b"x" * (4 << 20))  # More than one reply of a primary can hold.
        page = ask(node, "GET", f"{KEYS}/large?limit=16").json()
        self.assertEqual((page["count"], len(page["elements"]), page["next"]), (15, 2, "2"))

    def test_a_key_that_changes_its_type_is_read_as_one_of_them(self):
        node = self.node()
        done = threading.Event()

        def change():
            with node.client() as client:
                while not done.is_set():
                    client.call("COPY", "{k}list", "{k}", "REPLACE")
                    client.call("COPY", "{k}set", "{k}", "REPLACE")
                    client.call("SET", "{k}", "text")
                    client.call("DEL", "{k}")
        node.ask("RPUSH", "{k}list", "v")
        node.ask("SADD", "{k}set", "m")
        possible = [b"text", *(ask(node, "GET", f"{KEYS}/%7Bk%7D{kind}").body for kind in ("list", "set"))]
        writer = threading.Thread(target=change)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(done.set)
        for _ in range(300):
            answer = ask(node, "GET", f"{KEYS}/%7Bk%7D")
            if answer.status == 200:
                self.assertIn(answer.body, possible)
            else:
                self.assertIn(answer.json()["code"], ("not_found", "busy"))
