"""Every command-line tool, HTTP route and INFO section, against every kind of bucket."""

import hashlib
import json
import re
import subprocess

from harness import SLOWNESS, wait_until
from test_dump import BUCKETS, DumpCase
from test_http import ask

KEYS = 30
SOON = 30 * SLOWNESS

# Words, and a text in the output. {name} is the bucket's.
TOOLS = [
    ("put tool value --bucket {name}", ""),
    ("get tool --bucket {name}", "value"),
    ("del tool --bucket {name}", ""),
    ("dump --bucket {name} --output {name}.jsonl", f"dumped {KEYS} keys"),
    ("load {name}.jsonl", f"loaded {KEYS} keys"),
    ("dump --bucket {name} --format resp --match key:7", "key:7"),
    ("backup backups", f"{KEYS * len(BUCKETS)} keys"),
    ("restore backups --bucket {name} --overwrite", f"restored {KEYS} keys"),
    ("ctl repair --bucket {name}", "0 differed"),
    ("explain key:7 --bucket {name}", "7777777777"),
    ("ctl sync-point", "on the disks"),
    ("ctl bucket list", "{name}"),
    ("ctl bucket set {name} durability={durability}", "agreed"),
    ("ctl status", "{name}"),
    ("ctl ring", "n3"),
    ("ctl jobs", ""),
    ("ctl hints", "no writes are held"),
]
# Method, path, body, status, and a text in the response.
ROUTES = [
    ("PUT", "/buckets/{name}/keys/web?ttl=100", b"value", (200, 201, 204), ""),
    ("GET", "/buckets/{name}/keys/web", None, (200,), "value"),
    ("HEAD", "/buckets/{name}/keys/web", None, (200,), ""),
    ("GET", "/buckets/{name}/keys?match=w*", None, (200,), '"web"'),
    ("DELETE", "/buckets/{name}/keys/web", None, (200, 204), ""),
    ("GET", "/buckets/{name}/keys/web", None, (404,), ""),
    ("POST", "/buckets/{name}/keys", b'[{"op": "get", "key": "key:7"}]', (200,), "7777777777"),
    ("GET", "/buckets/{name}/range?prefix=%7Bweb%7D", None, (200,), '"items"'),
    ("GET", "/buckets/{name}/replicas?key=key:7", None, (200,), "7777777777"),
    ("GET", "/buckets/{name}/largest", None, (200,), '"key:'),
    ("GET", "/buckets/{name}/busiest", None, (200,), '"keys"'),
    ("GET", "/buckets/{name}/changes", None, (400,), "keep_changes_s"),
    ("GET", "/ready?bucket={name}", None, (200,), "ok"),
    *[("GET", path, None, (200,), "{name}") for path in ("/buckets", "/status", "/topology", "/metrics")],
    *[("GET", path, None, (200,), "") for path in ("/", "/health", "/live", "/slow", "/events", "/history", "/openapi.json")],
    *[("GET", path, None, (200, 503), "") for path in ("/ok-to-stop", "/ok-to-stop/node")],  # A new cluster may still be comparing.
]
SECTIONS = "server clients memory persistence stats replication cpu commandstats errorstats latencystats cluster keyspace".split()


class EveryBucket(DumpCase):
    def filled(self):
        cluster = self.cluster(buckets=BUCKETS, partitions=8)
        for bucket in BUCKETS:
            self.fill(cluster["n1"], KEYS, bucket["db"])
        self.assertEqual(cluster["n1"].ctl("sync-point").returncode, 0)
        return cluster

    def test_tools(self):
        cluster = self.filled()
        for bucket in BUCKETS:
            fields = {**bucket, "durability": "interval" if bucket.get("mode") == "strong" else "fsync"}
            for words, expected in TOOLS:
                with self.subTest(words.format(**fields)):
                    out, errors = self.crema(cluster, *words.format(**fields).split())
                    self.assertIn(expected.format(**fields), out.decode() + errors)
            self.check_filled(cluster["n2"], KEYS, bucket["db"])
        for row in re.findall(r"^\w+ +\d +strong .*", cluster["n1"].ctl("status").stdout, re.MULTILINE) or self.fail("no strong bucket"):
            self.assertNotRegex(row, "lww|sloppy|strict")
        rows = {row[0]: row[1:] for row in map(str.split, cluster["n1"].ctl("bucket", "list").stdout.splitlines())}
        self.assertEqual(rows["app"], ["3", "strong", "3", "-", "interval", "-", "-", "one-partition"])
        self.assertEqual([rows[name][-1] for name in ("bucket", "shop", "default")], ["kind", "sharded", "sharded"])

    def test_routes(self):
        node = self.filled()["n1"]
        described = json.loads(ask(node, "GET", "/openapi.json").body)["paths"]
        tried = {re.sub(r"\?.*", "", path).replace("{name}", "{bucket}").replace("/web", "/{key}") for _, path, *_ in ROUTES}
        self.assertEqual(tried, set(described))
        for bucket in BUCKETS:
            for method, path, body, statuses, expected in ROUTES:
                with self.subTest(method=method, path=path.format(**bucket)):
                    answer = ask(node, method, path.format(**bucket), body, Content_Type="application/json")
                    self.assertIn(answer.status, statuses, answer.body)
                    self.assertIn(expected.format(**bucket), answer.body.decode())
            found, cursor = [], ""
            while cursor is not None:
                page = ask(node, "GET", f"/buckets/{bucket['name']}/keys?limit=7{cursor and '&cursor=' + cursor}").json()
                self.assertLessEqual(len(page["keys"]), 7, bucket)
                found, cursor = found + page["keys"], page["next"]
            self.assertEqual(len(found), KEYS, bucket)

    def test_info_and_listings(self):
        cluster = self.filled()
        node = cluster["n1"]
        for bucket in BUCKETS:
            with self.subTest(bucket["name"]), node.client(db=bucket["db"]) as client:
                for section in SECTIONS:
                    self.assertEqual(client.call("INFO", section).splitlines()[0].decode().lower(), f"# {section}")
                wait_until(lambda b=bucket: f"db{b['db']}:keys={KEYS}," in node.ask("INFO", "keyspace").decode(), SOON, "keys are counted")
                line = re.search(f"crema_bucket_{bucket['name']}:.*", client.call("INFO", "cluster").decode())[0]
                self.assertEqual(",r=" in line, bucket.get("mode") != "strong", line)
                self.assertEqual(len(client.call("SCAN", 0, "COUNT", 4)[1]), 4)
                self.assertEqual(client.call("DBSIZE"), KEYS)
        summary = subprocess.run(["redis-cli", "--cluster", "info", f"127.0.0.1:{node.port}"], capture_output=True, text=True, check=True)
        self.assertIn(f"{KEYS} keys in 1 masters", summary.stdout)


class Space(DumpCase):
    def test_an_idle_node_gives_space_back_after_a_flush_or_mass_expiry(self):
        kinds = [(BUCKETS[3], []), (BUCKETS[0], []), (BUCKETS[2], ["PX", 5000])]
        nodes = [self.cluster(1, buckets=[{**bucket, "db": 0}])["n1"] for bucket, _ in kinds]
        for node, (_, expiry) in zip(nodes, kinds):
            with node.client(timeout=SOON) as client:
                self.assertEqual(set(client.pipeline([("SET", i, self.random.randbytes(100_000), *expiry) for i in range(600)])), {"OK"})
                self.assertEqual("OK" if expiry else client.call("FLUSHDB"), "OK")
        for node, kind in zip(nodes, kinds):
            files = node.cluster.directory / "data"
            wait_until(lambda files=files: sum(x.stat().st_size for x in files.rglob("*")) < 20e6, 150, f"{kind} is small", every=1)


class LoadedScripts(DumpCase):
    def test_all_nodes_know_them_also_after_a_restart(self):
        cluster = self.cluster(buckets=[{**BUCKETS[3], "db": 0}])
        n1, n2, n3 = cluster
        n3.kill()
        cluster.wait_down("n3", SOON)
        name = n1.ask("SCRIPT", "LOAD", "return 7")
        wait_until(lambda: n2.ask("SCRIPT", "EXISTS", name) == [1], SOON, "a linked node knows it")
        n3.start().wait_ready()
        wait_until(lambda: n3.ask("EVALSHA", name, 0) == 7, SOON, "a node that was down knows it")
        self.assertEqual(n2.ask("SCRIPT", "FLUSH"), "OK")
        wait_until(lambda: [node.ask("SCRIPT", "EXISTS", name) for node in cluster] == [[0]] * 3, SOON, "all have forgotten it")

    def test_a_primary_gets_the_text_of_a_long_script_only_if_it_lacks_it(self):
        cluster = self.cluster(buckets=[{**BUCKETS[3], "db": 0}])
        wait_until(lambda: cluster["n1"].ask("SET", "begun", 1) == "OK", SOON, "the bucket serves")
        primary = next(node for node in cluster if node.status()["counters"]["strong_primaries"] > 0)
        scripts = [f"return redis.call('incrby', KEYS[1], {step}) --" + "x" * 5000 for step in (1, 10)]
        names = [hashlib.sha1(script.encode()).hexdigest() for script in scripts]
        with next(node for node in cluster if node is not primary).client() as client:
            for script in scripts:  # Only the client's node caches a script whose call is refused.
                self.assertIn("negative", str(client.call("EVAL", script, -1)))
            self.assertEqual(primary.ask("SCRIPT", "EXISTS", *names), [0, 0])
            self.assertEqual(client.call("EVALSHA", names[0], 1, "n"), 1)
            self.assertEqual(client.pipeline([("EVALSHA", name, 1, "n") for name in names * 2]), [2, 12, 13, 23])
            self.assertEqual(primary.ask("SCRIPT", "EXISTS", *names), [1, 1])
            self.assertIn("read-only", str(client.call("EVALSHA_RO", names[1], 1, "n")))

    def test_a_transaction_that_calls_a_long_script_thousands_of_times_carries_it_once(self):
        cluster = self.cluster(buckets=[{**BUCKETS[3], "db": 0}])
        wait_until(lambda: cluster["n1"].ask("SET", "begun", 1) == "OK", SOON, "the bucket serves")
        for step, node in enumerate(cluster, 1):
            script = f"return redis.call('incrby', KEYS[1], {step}) --" + "x" * 20000
            call = ("EVALSHA", hashlib.sha1(script.encode()).hexdigest(), 1, node.name)
            with node.client() as client:
                self.assertIn("negative", str(client.call("EVAL", script, -1)))  # Only this node has the script now.
                replies = client.pipeline([("MULTI",), *[call] * 4000, ("EXEC",)])
                self.assertEqual(replies[-1], list(range(step, 4001 * step, step)))
