"""Writes that are stranded on a dead node hold up only their own keys, also in sessions that were merged."""

import http.client

from harness import SLOWNESS, ClusterCase, wait_until
from network import Network
from test_http import Answer

RULES = ("lww", "siblings", "crdt")


def get(node, path, *session_headers):
    connection = http.client.HTTPConnection(node.host, node.entry["http_port"], timeout=20 * SLOWNESS)
    try:
        connection.putrequest("GET", path)
        for value in session_headers:
            connection.putheader("Crema-Session", value)
        connection.endheaders()
        return Answer(connection.getresponse())
    finally:
        connection.close()


class StrandedWrites(ClusterCase):
    def test_a_merged_session_waits_only_for_their_keys(self):
        network = Network(self, 3)
        cluster = self.cluster(3, network=network, partitions=32, each=[{"http_host": network.address(i)} for i in range(3)], buckets=[
            {"name": rule, "db": db, "mode": "causal", "conflict": rule} for db, rule in enumerate(RULES)])
        near, far = cluster["n1"], cluster["n3"]
        pages = [f"page:{i}" for i in range(40)]
        for db in range(len(RULES)):
            with near.client(db=db) as client:
                self.assertEqual(client.pipeline([("SET", key, "text") for key in pages]), ["OK"] * len(pages))
        self.assertEqual(near.ctl("sync-point").returncode, 0)
        network.cut(2)
        cluster.wait_down("n3", 10 * SLOWNESS)
        wait_until(lambda: not far.sees("n1", "up") and not far.sees("n2", "up"), 10 * SLOWNESS, "n3 is alone")

        def token_of_votes(db, user):
            with far.client(db=db) as client:
                *replies, token = client.pipeline([*(("SET", f"vote:{user}:{i}", 1) for i in range(100)), ("KV.SESSION", "TOKEN")])
            self.assertEqual(replies, ["OK"] * 100)
            return token.decode()

        tokens = [[token_of_votes(db, user) for user in range(4)] for db in range(len(RULES))]
        far.kill()
        for db, rule in enumerate(RULES):
            with self.subTest(rule), near.client(db=db) as author, near.client(db=db) as visitor:
                self.assertEqual(author.call("KV.SESSION", "MERGE", *tokens[db]), "OK")
                self.assertEqual(author.call("SET", "result", "close"), "OK")
                self.assertEqual(visitor.call("GET", "result"), b"close")
                self.assertLessEqual(len(visitor.call("KV.SESSION", "TOKEN")), 4096)
                self.assertEqual(visitor.call("MGET", *pages), [b"text"] * len(pages))
                self.assertEqual(len(visitor.call("KEYS", "page:*")), len(pages))
                self.assertEqual(visitor.call("KEYS", "vote:9:*"), [])
                self.assert_error(visitor.call("KEYS", "vote:2:*"), "CAUSALWAIT", "list a prefix that they do not have")
                self.assert_error(visitor.call("GET", "vote:3:7"), "CAUSALWAIT")

        first, second, third, _ = tokens[0]
        page = get(near, "/buckets/lww/keys/page:1", f"{first} ,, {second}", third)
        self.assertEqual(page.body, b"text")
        for user, status in enumerate((503, 503, 503, 200)):
            self.assertEqual(get(near, f"/buckets/lww/keys?match=vote:{user}:*", page.session).status, status, user)
        refused = get(near, "/buckets/lww/keys/page:1", first, second[:-5])
        self.assertEqual(refused.status, 400)
        self.assertIn(b"token 2 of 2", refused.body)
