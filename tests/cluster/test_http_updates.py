"""Updates, contexts of missing keys and quorums over HTTP, in buckets of every kind."""

import json
import time

from harness import SLOWNESS, ClusterCase
from test_http import ask

BUCKETS = [{"name": "plain"}, {"name": "carts", "conflict": "siblings"}, {"name": "crdt", "conflict": "crdt"},
           {"name": "strong", "mode": "strong", "durability": "interval"}, {"name": "causal", "mode": "causal", "r": 2, "w": 2},
           {"name": "causal-carts", "mode": "causal", "conflict": "siblings", "r": 2, "w": 2},
           {"name": "causal-crdt", "mode": "causal", "conflict": "crdt", "r": 2, "w": 2}]
NAMES = [bucket["name"] for bucket in BUCKETS]
WITH_COLLECTIONS = ["crdt", "strong", "causal-crdt"]


def post(node, bucket, key, query="", **operation):
    return ask(node, "POST", f"/buckets/{bucket}/keys/{key}{query}", json.dumps(operation), Content_Type="application/json")


def batch(node, bucket, operations, query=""):
    answer = ask(node, "POST", f"/buckets/{bucket}/keys{query}", json.dumps(operations), Content_Type="application/json")
    return answer.json()["results"]


class HttpUpdates(ClusterCase):
    def test_each_bucket_serves_the_updates_of_its_mode(self):
        n1, n2, _ = self.cluster(3, buckets=BUCKETS)
        for bucket in NAMES:
            with self.subTest(bucket):
                self.check_expiry(n1, n2, bucket)
                if bucket in WITH_COLLECTIONS:
                    self.check_collections(n1, n2, bucket)
                else:
                    for refused in post(n1, bucket, "n", op="increment"), post(n1, bucket, "s", op="add", members=["a"]):
                        self.assertEqual((refused.status, refused.json()["code"]), (409, "needs_strong_bucket"))

    def check_expiry(self, n1, n2, bucket):
        path = f"/buckets/{bucket}/keys/session"
        self.assertEqual(post(n1, bucket, "session", op="expire", ttl=100).status, 404)
        self.assertEqual(post(n1, bucket, "session", op="get", ttl=100).status, 404)
        ask(n1, "PUT", path + "?ttl=100", b"ann")
        self.assertEqual(post(n2, bucket, "session", op="expire", ttl=1000).json(), {"result": 1})
        self.assertGreater(int(ask(n1, "GET", path).headers["Crema-TTL-Ms"]), 100_000)
        renewed = post(n2, bucket, "session", op="get", ttl_ms=9_000_000)
        self.assertEqual(renewed.body, b"ann")
        self.assertGreater(int(renewed.headers["Crema-TTL-Ms"]), 1_000_000)
        found, missing = batch(n1, bucket, [{"op": "get", "key": key, "ttl": 500} for key in ("session", "none")])
        self.assertEqual((found["value"], found["ttl_ms"] <= 500_000, missing["status"]), ("ann", True, 404))
        self.assertEqual(post(n2, bucket, "session", op="persist").json(), {"result": 1})
        self.assertIsNone(ask(n1, "GET", path).headers["Crema-TTL-Ms"])

    def check_collections(self, n1, n2, bucket):
        added = batch(n1, bucket, [
            {"op": "increment", "key": "n", "by": 5}, {"op": "increment", "key": "f", "by": 1.5},
            {"op": "add", "key": "s", "members": ["a", "b", {"member_base64": "/w=="}]},
            {"op": "add", "key": "h", "type": "hash", "members": [{"field": "a", "value": "1"}, {"field": "b", "value": "2"}]},
            {"op": "add", "key": "z", "type": "zset", "members": [{"member": "a", "score": 1}, {"member": "b", "score": "inf"}]}])
        self.assertEqual(added, [{"status": 200, "result": x} for x in (5, "1.5", 3, 2, 2)])
        self.assertEqual(post(n2, bucket, "n", op="increment").json(), {"result": 6})
        self.assertEqual(post(n2, bucket, "h", op="increment", field="a", by=-3).json(), {"result": -2})
        self.assertEqual(post(n2, bucket, "z", op="increment", member="a", by=2).json(), {"result": "3"})
        for key, kind in ("s", "set"), ("h", "hash"), ("z", "zset"):
            self.assertEqual(post(n2, bucket, key, op="remove", type=kind, members=["b", "c"]).json(), {"result": 1})
        pages = batch(n1, bucket, [{"op": "get", "key": key, "ttl": 100} for key in "shz"])
        self.assertEqual([(x["count"], "ttl_ms" in x) for x in pages], [(2, True), (1, True), (1, True)])
        for key in "s", "session":
            refused = post(n1, bucket, key, op="increment")
            self.assertEqual((refused.status, refused.json()["code"]), (409, "wrong_value"))

    def test_clients_that_found_no_key_keep_each_others_values(self):
        n1, n2, n3 = self.cluster(3, buckets=BUCKETS)
        for bucket in "carts", "causal-carts":
            path = f"/buckets/{bucket}/keys/new"
            began_us = time.time() * 1e6
            etags = [ask(n1, method, path).etag for method in ("GET", "HEAD")]
            in_batch = batch(n2, bucket, [{"op": "get", "key": "new"}])[0]["etag"]
            self.assertEqual(ask(n1, "PUT", path, b"a", If_Match=etags[0]).status, 204)
            self.assertEqual(batch(n2, bucket, [{"op": "put", "key": "new", "value": "b", "if_match": in_batch}])[0]["status"], 204)
            self.assertEqual(ask(n3, "DELETE", path, If_Match=etags[1]).status, 204)
            siblings = ask(n3, "GET", path).json()["siblings"]
            self.assertEqual({x["value"] for x in siblings}, {"a", "b"})
            times = [x["time_us"] for x in siblings]
            self.assertTrue(began_us - 60e6 < times[1] <= times[0] < time.time() * 1e6 + 60e6, times)
            self.assertEqual(batch(n1, bucket, [{"op": "get", "key": "new"}])[0]["siblings"], siblings)
            self.assertEqual(n1.ask("KV.GET", "new", "TIMES", db=NAMES.index(bucket))[2], times)
            self.assertIn(f"Crema-Time-Us: {times[0]}\r\n".encode(), ask(n1, "GET", path, Accept="multipart/mixed").body)
        create = [{"op": "put", "key": "new", "value": "a", "if_none_match": "*"}]
        self.assertEqual([batch(n1, bucket, create)[0]["status"] for bucket in ("strong", "strong", "carts")], [204, 412, 409])

    def test_the_last_node_takes_every_write_with_a_w_of_one(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        n1 = cluster["n1"]
        leaderless = [name for name in NAMES if name != "strong"]
        for bucket in leaderless:
            self.assertEqual(ask(n1, "PUT", f"/buckets/{bucket}/keys/k?w=all", b"0").status, 204)
        for name in "n2", "n3":
            cluster[name].kill()
            cluster.wait_down(name, 5 * SLOWNESS)
        for bucket in leaderless:
            with self.subTest(bucket):
                path = f"/buckets/{bucket}/keys/k"
                self.assertEqual(ask(n1, "PUT", path, b"1").json()["code"], "no_quorum")
                self.assertEqual(ask(n1, "PUT", path + "?w=1", b"2").status, 204)
                self.assertEqual(post(n1, bucket, "k", "?w=1", op="expire", ttl=100).status, 200)
                done = batch(n1, bucket, [{"op": "get", "key": "k"}, {"op": "delete", "key": "other"}], "?w=1&r=1")
                self.assertEqual((done[0].get("value"), done[1]["status"]), ("2", 204))
                with n1.client(db=NAMES.index(bucket)) as client:
                    client.call("KV.QUORUM", "W", "1")
                    self.assertEqual(client.call("DEL", "k", "other"), 1)
