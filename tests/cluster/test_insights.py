"""What each replica holds, the largest and the busiest keys, and the load of all members."""

import base64
import json
import shutil

from feed_case import KINDS, SOON, FeedCase, buckets
from harness import wait_until
from test_http import ask
from test_self_repair import is_level


def replicas(node, key, db=0):
    return json.loads(node.ask("KV.REPLICAS", key, db=db))


class Replicas(FeedCase):
    def explained(self, cluster, *words):
        return self.crema(cluster, "explain", *words)[0].decode()

    def test_every_kind_of_bucket_shows_its_replicas(self):
        cluster = self.feeding(*KINDS)
        n1, n2, _ = cluster
        for db, name in enumerate(KINDS):
            with self.subTest(name):
                self.assertEqual([x["holds"] for x in replicas(n1, "k", db)["replicas"]], ["nothing"] * 3)
                self.write(n2, db, [("SET", "k", "hello")])
                wait_until(lambda db=db: replicas(n1, "k", db)["agreement"] == "agree", SOON, "all have the write")
                self.assertEqual([x["values"][0]["text"] for x in replicas(n1, "k", db)["replicas"]], ["hello"] * 3)
                self.assertRegex(self.explained(cluster, "k", "--bucket", name),
                                 r'(?s)(\nn\d +\w+ +current +\S+ .*"hello".*){3}all replicas agree')
        self.write(n1, 1, [("KV.PUT", "cart", "milk"), ("KV.PUT", "cart", "tea", "W", "all")])
        self.assertRegex(self.explained(cluster, "cart", "--bucket", "carts"), r'n\d:\d+ n\d:\d+ .*"tea" \| "milk"')
        for db, name in (3, "boards"), (4, "one"):
            self.write(n1, db, [("SADD", "few", "a", "b"), ("SADD", "many", *range(5000))])
            self.assertRegex(self.explained(cluster, "many", "--bucket", name), r"set, 5000 elements, about \d\d")
            self.assertIn({"a", "b"}, [set(x["values"][0]["text"].split()) for x in replicas(n1, "few", db)["replicas"] if x["values"]])
        for db, name in (0, next(iter(KINDS))), (3, "boards"), (4, "one"):
            self.write(n1, db, [("SET", "brief", 1, "EX", 7000)])
            self.assertIn('"1" (expires in 1 h ', self.explained(cluster, "brief", "--bucket", name))
        self.write(n1, 4, [("EXPIRE", "many", 7000)])
        self.assertIn("(expires in 1 h ", self.explained(cluster, "many", "--bucket", "one"))
        cluster["n1"].ask("SETRANGE", "paged", 399_999, "x", db=4)
        cluster["n1"].ask("SETRANGE", "paged", 0, "beginning", db=4)
        self.assertIn("beginning", self.explained(cluster, "paged", "--bucket", "one"))
        cluster["n1"].ask("RPUSH", "uneven", *[1] * 500, *["v" * 5000] * 500, db=4)
        self.assertAlmostEqual(cluster["n1"].ask("MEMORY", "USAGE", "uneven", db=4), 2_500_000, delta=250_000)
        cluster["n1"].ask("RPUSH", "outlier", "v" * 1_000_000, *[1] * 1000, db=4)
        self.assertAlmostEqual(cluster["n1"].ask("MEMORY", "USAGE", "outlier", db=4), 1_000_000, delta=10_000)
        self.assertIn("no such bucket", self.crema(cluster, "explain", "k", "--bucket", "none", code=1)[1])

    def test_a_rebuilt_replica_does_not_confirm_a_stale_one(self):
        cluster = self.cluster(partitions=8)
        n1, n2, n3 = cluster
        n2.kill()
        self.write(n1, 0, [("SET", "k", "new")])
        n1.terminate()
        n3.terminate()
        shutil.rmtree(n3.entry["data_dir"])
        n2.start().wait_ready()
        n3.start().wait_ready()

        def rows():
            return {x["node"]: x for x in replicas(n2, "k")["replicas"]}
        wait_until(lambda: "holds" in rows()["n3"], SOON, "the rebuilt node answers")
        self.assertNotIn("behind", rows()["n2"])
        n1.start()
        wait_until(lambda: rows()["n2"].get("behind") is False, SOON, "the replica is current")
        self.assertEqual(rows()["n2"]["values"][0]["text"], "new")

    def test_the_verdict_tells_of_a_pause_of_the_clients(self):
        node = self.cluster(1)["n1"]
        wait_until(lambda: node.status()["verdict"]["level"] == "ok", SOON, "all is well")
        node.ask("CLIENT", "PAUSE", 600_000, "WRITE")
        self.assertEqual(node.status()["verdict"]["summary"], "clients are paused; writes wait")
        node.ask("CLIENT", "PAUSE", 600_000, "ALL")
        self.assertIn("clients are paused", node.ctl("status").stdout)
        node.ask("CLIENT", "UNPAUSE")
        self.assertEqual(node.status()["verdict"]["level"], "ok")

    def test_the_verdict_tells_of_a_busy_script_and_of_maxclients(self):
        node = self.cluster(1, buckets=buckets("one"))["n1"]

        def summary():
            return json.loads(ask(node, "GET", "/status").body)["verdict"]["summary"]

        self.write(node, 0, [("CONFIG", "SET", "busy-reply-threshold", 1)])
        with node.client(SOON) as client:
            client.socket.sendall(b'EVAL "while true do end" 0\r\n')
            wait_until(lambda: "a script runs for too long" in summary(), SOON, "the verdict names the script")
            self.assertEqual(node.ask("SCRIPT", "KILL"), "OK")
            client.read_reply()
            self.assertEqual(client.call("CONFIG", "SET", "maxclients", 1), "OK")
            wait_until(lambda: "n1 has reached maxclients" in summary(), SOON, "the verdict names the limit")
            self.assertEqual(client.call("CONFIG", "SET", "maxclients", 100), "OK")

    def test_a_peer_tells_of_a_member_that_has_reached_maxclients(self):
        n1, n2 = self.cluster(2, buckets=buckets("plain", n=2))
        with n1.client(SOON) as client:
            self.assertEqual(client.call("CONFIG", "SET", "maxclients", 1), "OK")
            wait_until(lambda: b"n1 has reached maxclients" in ask(n2, "GET", "/status").body, SOON, "n2 names the limit")
            self.assertEqual(client.call("CONFIG", "SET", "maxclients", 100), "OK")

    def test_a_hint_is_shown_from_its_fallback_to_its_owner_until_it_is_handed_over(self):
        cluster = self.cluster(4, buckets=buckets("plain", "one"), partitions=16)
        wait_until(lambda: all(map(is_level, cluster)), SOON, "all copies are complete")
        place = replicas(cluster["n1"], "k")
        owner, fallback = cluster[place["preference_list"][0]], cluster[place["fallbacks"][0]]
        owner.kill()
        cluster.wait_down(owner.name, SOON)
        self.write(fallback, 0, [("KV.PUT", "k", "v", "W", 3)])
        told = replicas(fallback, "k")
        self.assertEqual([(x["node"], x["state"], x.get("hint_for")) for x in told["replicas"] if x["state"] != "complete"],
                         [(owner.name, "down", None), (fallback.name, "holds hints", [owner.name])])
        self.assertEqual(told["agreement"], "unknown")
        owner.start()
        wait_until(lambda: [x.get("holds") for x in replicas(fallback, "k")["replicas"]] == ["string"] * 3, SOON, "the hint is gone")

    def test_no_replica_is_current_while_a_silent_one_can_have_acknowledged_a_write(self):
        cluster = self.cluster(buckets=[{"name": "feed", "db": 0, "r": 1, "w": 1}], partitions=8)
        self.write(cluster["n1"], 0, [("KV.PUT", "k", "old", "W", 3)])
        cluster["n3"].kill()
        cluster.wait_down("n3", SOON)
        self.assertEqual([x.get("behind") for x in replicas(cluster["n1"], "k")["replicas"]], [None] * 3)

    def test_a_replica_that_lacks_a_write_is_behind_and_is_not_repaired_by_looking(self):
        """The returning node first has to fetch the large values, at a low rate."""
        cluster = self.cluster(buckets=buckets("plain", "carts", "boards"), partitions=16, sync={"mb_per_s_max": 1})
        n1, _, n3 = cluster
        wait_until(lambda: all(map(is_level, cluster)), SOON, "all copies are complete")
        for db in range(3):
            self.write(n1, db, [("SET", "greeting", "old")])
        self.crema(cluster, "ctl", "sync-point")
        n3.terminate()
        for db in range(3):
            self.write(n1, db, [*(("SET", i, self.random.randbytes(100_000)) for i in range(150)), ("SET", "greeting", "new")])
        n3.start()
        cluster.wait_ready()
        rows = [x for db in range(3) for _ in range(2) for x in replicas(n1, "greeting", db)["replicas"] if "holds" in x]
        self.assertEqual([x["behind"] for x in rows], [x["values"][0]["text"] == "old" for x in rows])
        self.assertTrue(any(x["behind"] for x in rows))
        self.assertEqual(n1.status()["counters"]["repairs"], 0)


class Keys(FeedCase):
    def largest(self, node, bucket, **headers):
        keys, examined, cursor = [], 0, ""
        while cursor is not None:
            page = ask(node, "GET", f"/buckets/{bucket}/largest" + (cursor and "?cursor=" + cursor.replace("+", "%2B")), **headers).json()
            keys, examined, cursor = keys + page["keys"], examined + page["examined"], page["next"]
        return sorted(keys, key=lambda x: -x["bytes"]), examined

    def test_a_silent_client_is_idle_since_it_came_and_pops_count_as_requests(self):
        node = self.feeding("one", size=1)["n1"]
        with node.client():
            rows = [dict(x.split("=") for x in line.split()) for line in node.ask("CLIENT", "LIST").decode().splitlines()]
        self.assertEqual([x for x in rows if int(x["idle"]) > int(x["age"]) + 1], [])
        self.write(node, 0, [("XADD", "stream", "*", "a", 1)])

        def has_rate():
            self.write(node, 0, [("XREAD", "STREAMS", "stream", 0)] * 50)
            return node.status()["buckets"][0].get("requests_per_second", 0) > 10
        wait_until(has_rate, SOON, "the reads are counted")

    def test_the_size_of_a_bucket_includes_the_members_of_a_large_convergent_key(self):
        node = self.feeding("boards", size=1)["n1"]
        self.write(node, 0, [("SADD", "many", *(f"{i:0100}" for i in range(5000)))])
        wait_until(lambda: node.status()["buckets"][0].get("bytes", 0) > 500_000, SOON, "the status has the size")

    def test_the_largest_and_the_busiest_keys_of_every_kind_of_bucket(self):
        cluster = self.feeding(*KINDS)
        n1, n2, n3 = cluster
        for db, name in enumerate(KINDS):
            self.write(n2, db, [("SET", f"k{i}", i) for i in range(6000 if name == "one" else 300)])
            self.write(n2, db, [("SET", "long", "x" * 200_000), ("SET", b"\xff", "x" * 100_000), ("SET", "old", "x" * 300_000, "PX", 1)])
            if name in ("boards", "one", "spread"):
                self.write(n2, db, [("SADD", "many", *(f"{i:0100}" for i in range(5000)))])
        self.crema(cluster, "ctl", "sync-point")
        for name in KINDS:
            with self.subTest(name):
                keys, examined = self.largest(n1, name)
                wanted = ["many"] * (name in ("boards", "one", "spread")) + ["long", "/w=="]
                self.assertEqual([x.get("key") or x["key_base64"] for x in keys[:len(wanted)]], wanted)
                self.assertGreater(examined, 6000 if name == "one" else 300)

        def is_busiest(name):
            return [x["key"] for x in ask(n1, "GET", f"/buckets/{name}/busiest").json()["keys"][:1]] == ["k7"]

        def read_and_look():
            for db in range(len(KINDS)):
                self.write(n3, db, [("GET", "k7" if i % 2 else f"k{i}") for i in range(300)])
            return all(map(is_busiest, KINDS))
        wait_until(read_and_look, SOON, "another node knows the busiest keys", every=0.3)
        for path in "largest?cursor=99999:", "largest?cursor=x", "largest?limit=1", "busiest?x=1", "replicas", "replicas?key=":
            self.assertEqual(ask(n1, "GET", f"/buckets/one/{path}").status, 400, path)

    def test_a_user_sees_only_the_keys_that_it_may_read(self):
        node = self.feeding("one", size=1)["n1"]
        self.write(node, 0, [("ACL", "SETUSER", "ann", "on", ">pw", "~ann:*", "+@read", "(~secret +set)"),
                             ("SET", "secret", "x" * 1000), ("SET", "ann:1", 1)])
        ann = {"Authorization": "Basic " + base64.b64encode(b"ann:pw").decode()}
        self.assertEqual([x["key"] for x in self.largest(node, "one", **ann)[0]], ["ann:1"])
        wait_until(lambda: node.ask("MGET", "secret", "ann:1") and len(ask(node, "GET", "/buckets/one/busiest").json()["keys"]) == 2,
                   SOON, "both keys are busy", every=0.2)
        self.assertEqual([x["key"] for x in ask(node, "GET", "/buckets/one/busiest", **ann).json()["keys"]], ["ann:1"])
        self.assertEqual([ask(node, "GET", path, **ann).status for path in
                          ("/buckets/one/replicas?key=ann:1", "/buckets/one/replicas?key=secret", "/history", "/slow")],
                         [200, 403, 403, 403])
        self.assertEqual([x["key"] for x in ask(node, "GET", "/buckets/one/changes", **ann).json()["changes"]], ["ann:1"])


class Sizes(FeedCase):
    def test_large_elements_at_the_end_of_a_list_count(self):
        node = self.feeding("one", size=1)["n1"]
        self.write(node, 0, [("RPUSH", "queue", *["a"] * 500), ("RPUSH", "queue", *["z" * 100_000] * 50)])
        self.assertGreater(node.ask("MEMORY", "USAGE", "queue"), 2_500_000)


class Load(FeedCase):
    def test_a_node_has_the_history_and_the_slow_requests_of_the_others(self):
        cluster = self.feeding("plain")
        n1, n2, n3 = cluster

        def requests_of(observer, name):
            told = ask(observer, "GET", "/history").json()
            return sum(x[told["fields"].index("requests")] for m in told["members"] if m["name"] == name for x in m["samples"])
        self.write(n2, 0, [("CONFIG", "SET", "slowlog-log-slower-than", 0), *[("SET", "k", i) for i in range(1000)],
                           ("CONFIG", "SET", "slowlog-log-slower-than", -1)])
        for _ in range(50):
            ask(n2, "GET", "/buckets/plain/keys/k")
        wait_until(lambda: requests_of(n1, "n2") == 1050, SOON, "n1 has counted the requests of n2", every=0.3)
        self.assertIn(("n2", "SET k 995"), [(x["node"], x["text"]) for x in ask(n1, "GET", "/slow").json()["of_peers"]])
        slowest = max(x["micros"] for x in ask(n2, "GET", "/slow").json()["requests"])
        self.assertIn(slowest, [x["micros"] for x in ask(n1, "GET", "/slow").json()["of_peers"]])
        n3.kill()
        n3.start()
        cluster.wait_ready()
        wait_until(lambda: requests_of(n3, "n2") == 1050, SOON, "a restarted node gets the history", every=0.3)
        n2.kill()
        self.assertEqual(requests_of(n1, "n2"), 1050)
        self.assertEqual(ask(n1, "GET", "/history?after=x").status, 400)
