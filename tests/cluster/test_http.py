"""The data over HTTP, in buckets of every mode, through any node."""

import http.client
import json
import threading

from harness import SLOWNESS, ClusterCase, wait_until

BUCKETS = [{"name": "plain", "db": 0}, {"name": "carts", "db": 1, "conflict": "siblings"},
           {"name": "orders", "db": 2, "mode": "strong", "durability": "interval"}, {"name": "feed", "db": 3, "mode": "causal"}]


class Answer:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()
        self.etag, self.session = self.headers["ETag"], self.headers["Crema-Session"]

    def json(self):
        return json.loads(self.body)


def ask(node, method, path, body=None, **headers):
    """One request; `If_Match` is sent as If-Match."""
    connection = http.client.HTTPConnection(node.entry.get("http_host", "127.0.0.1"), node.entry["http_port"], timeout=20 * SLOWNESS)
    try:
        connection.request(method, path, body, {name.replace("_", "-"): value for name, value in headers.items() if value is not None})
        return Answer(connection.getresponse())
    finally:
        connection.close()


class Http(ClusterCase):
    def test_concurrent_values_stay_until_somebody_has_seen_them(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        n1, n2, n3 = cluster
        cart = "/buckets/carts/keys/c1"
        first = ask(n1, "PUT", cart, b"apples")
        self.assertEqual(first.status, 204)
        # Two go on from the same value.
        self.assertEqual(ask(n2, "PUT", cart, b"apples, pears", If_Match=first.etag).status, 204)
        self.assertEqual(ask(n3, "PUT", cart, b"apples, \xff", If_Match=first.etag).status, 204)
        both = ask(n1, "GET", cart)
        self.assertEqual(both.status, 300)
        self.assertEqual({(x.get("value"), x.get("value_base64")) for x in both.json()["siblings"]},
                         {("apples, pears", None), (None, "YXBwbGVzLCD/")})
        parts = ask(n1, "GET", cart, Accept="multipart/mixed")
        self.assertIn(b"\r\n\r\napples, \xff\r\n", parts.body)
        self.assertEqual(ask(n2, "PUT", cart, b"all", If_Match=both.etag).status, 204)
        merged = ask(n3, "GET", cart)
        self.assertEqual((merged.status, merged.body), (200, b"all"))
        self.assertEqual(ask(n1, "GET", cart, If_None_Match=merged.etag).status, 304)
        self.assertEqual(ask(n1, "PUT", "/buckets/carts/keys/other", b"x", If_Match=merged.etag).status, 400, "the ETag of another key")

    def test_a_strong_bucket_compares_and_sets(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        nodes, counter = list(cluster), "/buckets/orders/keys/counter"
        self.assertEqual(ask(nodes[0], "PUT", counter, b"0", If_Match="*").status, 412)
        self.assertEqual(ask(nodes[0], "PUT", counter, b"0", If_None_Match="*").status, 204)
        self.assertEqual(ask(nodes[1], "PUT", counter, b"7", If_None_Match="*").status, 412)
        faults = []

        def count(node):
            for _ in range(20):
                while True:
                    now = ask(node, "GET", counter)
                    changed = ask(node, "PUT", counter, str(int(now.body) + 1), If_Match=now.etag)
                    if changed.status == 204:
                        break
                    if changed.status != 412:
                        faults.append(changed.body)
                        return
        threads = [threading.Thread(target=count, args=(node,)) for node in nodes]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(faults, [])
        last = ask(nodes[2], "GET", counter)
        self.assertEqual(last.body, b"60")
        written = ask(nodes[0], "PUT", counter, b"x", If_Match=last.etag)
        self.assertEqual(ask(nodes[1], "GET", counter).etag, written.etag, "who wrote need not read")
        self.assertEqual(ask(nodes[1], "DELETE", counter, If_Match=last.etag).status, 412)
        self.assertEqual(ask(nodes[1], "DELETE", counter, If_Match=written.etag).status, 204)
        self.assertEqual(ask(nodes[2], "GET", counter).status, 404)

    def test_a_session_goes_with_the_client(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        n1, n2, n3 = cluster
        session = None
        for i in range(30):
            question = ask(n1, "PUT", f"/buckets/feed/keys/q{i}", b"?", Crema_Session=session)
            answer = ask(n2, "PUT", f"/buckets/feed/keys/a{i}", b"!", Crema_Session=question.session)
            session = answer.session
            operations = [{"op": "get", "key": f"a{i}"}, {"op": "get", "key": f"q{i}"}]
            seen = ask(n3, "POST", "/buckets/feed/keys", json.dumps(operations), Crema_Session=session, Content_Type="application/json")
            self.assertEqual([x["status"] for x in seen.json()["results"]], [200, 200])
            session = seen.session
        listed = ask(n3, "GET", "/buckets/feed/keys", Crema_Session=session).json()
        self.assertEqual(len(listed["keys"]), 60)
        self.assertIn("session", listed)
        self.assertEqual(ask(n1, "GET", "/buckets/feed/keys/q1", Crema_Session="cs1nonsense").status, 400)

    def test_values_expire_in_every_mode(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        for bucket in ("plain", "carts", "orders", "feed"):
            path = f"/buckets/{bucket}/keys/soon"
            self.assertEqual(ask(cluster["n1"], "PUT", path + "?ttl=100", b"x").status, 204)
            left = int(ask(cluster["n2"], "GET", path).headers["Crema-TTL-Ms"])
            self.assertTrue(0 < left <= 100_000, left)
            ask(cluster["n1"], "PUT", path + "?ttl_ms=300", b"x")
            wait_until(lambda: ask(cluster["n3"], "GET", path).status == 404, 20 * SLOWNESS, f"the value in {bucket} is gone")

    def test_too_few_nodes_are_told_with_the_cure(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        n1 = cluster["n1"]
        wait_until(lambda: n1.status()["counters"]["vnodes_incomplete"] == 0, 20 * SLOWNESS, "n1 knows what it has")
        cluster["n2"].kill()
        cluster["n3"].kill()
        refused = wait_until(lambda: (a := ask(n1, "PUT", "/buckets/plain/keys/a", b"x")).status == 503 and a, 20 * SLOWNESS, "a refusal")
        self.assertEqual(refused.json()["code"], "no_quorum")
        self.assertIn("n2 down", refused.json()["message"])
        self.assertEqual(ask(n1, "GET", "/buckets/feed/keys/a").status, 404, "one node is enough there")


class Scan(ClusterCase):
    """SCAN and its like in buckets of every mode."""

    def scan(self, nodes, db, between=None, **options):
        """Asks another node each time."""
        words = [word for name, value in options.items() for word in (name, value)]
        found, cursor, pages = [], 0, 0
        while True:
            cursor, keys = nodes[pages % len(nodes)].ask("SCAN", cursor, *words, db=db)
            found += keys
            pages += 1
            if int(cursor) == 0:
                return found
            if between and pages == 3:
                between()

    def test_every_key_is_found_whichever_node_is_asked(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        nodes = list(cluster)
        for bucket in BUCKETS:
            db = bucket["db"]
            with nodes[0].client(db=db) as client:
                for i in range(300):
                    self.assertEqual(client.call("SET", f"k{i}", "x"), "OK")
                for i in range(200, 300):
                    client.call("DEL", f"k{i}")
            expected = {b"k%d" % i for i in range(200)}
            self.assertEqual(set(self.scan(nodes, db)), expected, bucket)
            self.assertEqual(set(self.scan(nodes[:1], db, COUNT=50)), expected, bucket)
            self.assertEqual(len(self.scan(nodes[:1], db, COUNT=50)), 200, "each once")
            self.assertEqual(set(self.scan(nodes, db, MATCH="k1?")), {b"k%d" % i for i in range(10, 20)}, bucket)
            self.assertEqual(set(nodes[1].ask("KEYS", "*", db=db)), expected, bucket)
            some = {nodes[2].ask("RANDOMKEY", db=db) for _ in range(20)}
            self.assertTrue(some <= expected and len(some) > 5, some)
            self.assertEqual(nodes[1].ask("FLUSHDB", db=db), "OK")
            self.assertEqual(nodes[2].ask("KEYS", "*", db=db), [], bucket)
            self.assertIsNone(nodes[0].ask("RANDOMKEY", db=db))

    def test_a_scan_goes_on_when_a_node_dies(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        n1, n2, n3 = cluster
        for bucket in BUCKETS:
            with n1.client(db=bucket["db"]) as client:
                for i in range(500):
                    client.call("SET", f"k{i}", "x")
        expected = {b"k%d" % i for i in range(500)}
        self.assertEqual(set(self.scan([n1, n2], 0, between=n3.kill, COUNT=20)), expected)
        for db in (1, 2, 3):
            self.assertEqual(set(self.scan([n1, n2], db, COUNT=20)), expected, db)
