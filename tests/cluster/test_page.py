"""The page at / in a real browser, in front of real nodes."""

import itertools
import json
import math
import re

import browser
from harness import SLOWNESS, ClusterCase, wait_until
from imports import checked, strong
from serve import Served
from test_http import ask
from test_self_repair import break_database, is_level
from test_sizes import fill_megabyte, http_address

VALUE = '<img src=x onerror="document.title = 1">'
# Two cores cannot run so many nodes, so this changes the page's last answer.
THIRTY_MEMBERS = """
    const members = [...Array(30).keys()].map(i => ({
        ...last.status.members[0], name: `node-${i + 1}`, zone: ["east", "north", "west"][i % 3],
        state: i === 7 ? "down" : "up", down_ms: 5000}));
    const owners = last.topology.owners.map((_, p) => [0, 1 + 3 * (p % 7), 2 + 3 * (p % 9)].map(step => members[(p + step) % 30].name));
    last = {...last, status: {...last.status, members, buckets: last.status.buckets.map(x => ({...x, n: 3}))},
            topology: {...last.topology, members: members.map(x => ({...x, state: "member"})), owners}};
    showMembers(membersOf(last));
    showGraphs();
    showRing();
"""


class Page(ClusterCase):
    TIMEOUT = 180

    def open(self, node, address=None):
        if browser.DRIVER is None:
            self.skipTest("no chromedriver on this machine")
        opened = browser.Browser(self.directory())
        self.addCleanup(opened.stop)
        opened.open(address or f"http://127.0.0.1:{node.entry['http_port']}/")
        return opened

    def test_shows_the_sharding_of_a_bucket(self):
        node = self.cluster(1, buckets=[strong(0)], sync={"mb_per_s_max": 1})["n1"]
        page = self.open(node)
        with node.client() as client:
            checked(client, [("SET", i, self.random.randbytes(10_000)) for i in range(300)])
        self.assertEqual([node.ctl("bucket", "shard", 0, "--yes").returncode, node.ctl("pause").returncode], [0, 0])
        page.wait_text("#findings", "the sharding of bucket db0 is paused")
        self.assertIn("shard bucket db0 into 32 partitions", page.text("#sharding"))
        self.assertTrue(page.run("return document.getElementById('change').hidden"))
        node.ctl("resume")
        page.wait_text("#buckets", "sharded")
        self.assertEqual(page.console(), [])

    def test_shows_members_and_keys_and_notices_a_killed_node(self):
        cluster = self.cluster(each=[{"zone": zone} for zone in ("east", "north", "west")])
        n1 = cluster["n1"]
        page = self.open(n1)
        page.wait_text("#verdict", "all buckets serve")
        for node in cluster:
            self.assertIn(node.name, page.text("#members"))
        self.assertIn("Zone north", page.text("#owners"))

        n1.ask("SET", "user:7", VALUE, "EX", "5000")
        page.run("key.value = 'user:7'; form.requestSubmit()")
        page.wait_text("#found", VALUE)
        self.assertIn("expires in 1 h 23 min", page.text("#found"))
        n1.ask("SET", "binary", b"\x00\xff")
        page.run("key.value = 'binary'; form.requestSubmit()")
        page.wait_text("#found", "00 ff")
        page.run("key.value = '..'; form.requestSubmit()")
        page.wait_text("#found", "there is no value")
        page.wait_text("#commands", "SET")
        n1.ask("CONFIG", "SET", "slowlog-log-slower-than", "1")
        n1.ask("SET", "taken", "its time")
        page.wait_text("#slow", "SET taken its time")  # The page's own lookups may have ended later, and stand above it.
        self.assertRegex(page.run("return document.querySelector('#slow').textContent"), "(?s)SET taken its time.*asked put")
        for width in (375, 1200):
            page.show_as(width, dark=width == 375)
            self.assertEqual(page.run("return document.documentElement.scrollWidth"), width, "nothing sticks out")
        self.assertEqual(page.console(), [])

        cluster["n3"].kill()
        page.wait_text("#findings", "n3 is down")
        page.wait_text("#members", "✕ down")
        n1.ask("KV.PUT", "unwritten", "1", "W", "all")
        page.wait_text("#failed", "NOQUORUM")
        page.run("document.querySelector('#failed details').open = true")
        page.wait_text("#failed pre", "n3 (owner) is down")
        cluster["n2"].kill()
        page.wait_text("#verdict", "requests fail in")
        self.assertEqual(page.console(), [])
        n1.kill()
        page.wait_text("#verdict", "n1 does not answer")
        n1.start()
        page.wait_text("#verdict", "requests fail in")

    def test_tells_the_story_of_a_hint(self):
        cluster = self.cluster(4)
        wait_until(lambda: all(map(is_level, cluster)), 40 * SLOWNESS, "all copies are complete")
        place = json.loads(cluster["n1"].ask("KV.REPLICAS", "k"))
        owner, fallback = cluster[place["preference_list"][0]], cluster[place["fallbacks"][0]]
        page = self.open(fallback)
        page.wait_text("#bucket", "default")
        page.run("key.value = 'k'; document.getElementById('watch').click()")
        page.wait_text("#agreement", "All replicas agree")
        owner.kill()
        page.wait_text("#story", f"{owner.name} cannot be asked")
        fallback.ask("SET", "k", VALUE)
        page.wait_text("#story", f"as a hint for {owner.name}")
        self.assertIn(VALUE, page.text("#replicas"))
        self.assertEqual(page.run("return document.querySelectorAll('#place .hint').length"), 1)
        owner.start()
        page.wait_text("#story", "keeps no hint")
        page.wait_text("#agreement", "All replicas agree")
        self.assertEqual(page.console(), [])

    def test_shows_the_load_and_the_keys_of_other_members_from_before_it_was_opened(self):
        n1, n2, _ = self.cluster()
        n2.ask("SET", "long", "x" * 50_000)
        n2.ask("CONFIG", "SET", "slowlog-log-slower-than", "0")
        wait_until(lambda: n2.ask("GET", "popular") is None and ask(n1, "GET", "/buckets/default/busiest").json()["keys"],
                   40 * SLOWNESS, "n1 has a sample of n2")
        page = self.open(n1)
        page.wait_text("#busiest", "popular")
        page.wait_text("#largest", "long\tstring\t–\t50 kB")
        self.assertRegex(page.text("#slow"), r"n2\t.*GET popular")
        row = re.compile(r"\nn2\t✓ up\t[\d.,]+\t[\d.]+ .s\t[\d.]+ %\t[\d.,]+ .B\t")
        wait_until(lambda: n2.ask("GET", "popular") is None and row.search(page.text("#members")), 40 * SLOWNESS, "n2 has figures", 0.2)
        self.assertIn("h0", page.run("return document.querySelector('#graph-cpu path:last-child').getAttribute('d')"))
        page.run("document.querySelector('#largest button').click()")
        page.wait_text("#replicas", "(50 kB)")
        page.show_as(375)
        self.assertEqual(page.run("return document.documentElement.scrollWidth"), 375, "nothing sticks out")
        self.assertEqual(page.console(), [])

    def test_names_thirty_members_around_the_ring_without_overlaps(self):
        page = self.open(self.cluster(1)["n1"])
        page.wait_text("#members", "n1")
        page.run("look = async () => {}")
        wait_until(lambda: not page.run("return looking"), 20 * SLOWNESS, "the last look has ended")
        page.run(THIRTY_MEMBERS)
        for width in (1200, 375):
            page.show_as(width)
            boxes = page.run("return [...document.querySelectorAll('#circle .label')].map(x => x.getBoundingClientRect().toJSON())")
            middles = [(x["x"] + x["width"] / 2, x["y"] + x["height"] / 2) for x in boxes]
            self.assertEqual(len(middles), 30)
            self.assertGreater(min(math.dist(a, b) for a, b in itertools.combinations(middles, 2)), 15)
            self.assertEqual(page.run("return document.documentElement.scrollWidth"), width, "nothing sticks out")
        self.assertEqual(page.console(), [])

    def test_shows_a_damaged_member_and_its_repair(self):
        n1, n2, n3 = self.cluster()
        page = self.open(n1)
        page.wait_text("#verdict", "all buckets serve")
        self.assertEqual(n1.ctl("sync-point").returncode, 0)
        n3.terminate()
        break_database(n2).start()
        page.wait_text("body", "n2 is damaged")
        n3.start()
        page.wait_text("body", "n2 has replaced damaged data: 1 time")

    def test_shows_the_last_backup(self):
        node = self.cluster(1)["n1"]
        node.ask("KV.EVENTS", "BACKUP", "complete", "EXCEPT", "users")
        page = self.open(node)
        page.wait_text("#findings", "the last backup was complete except for users")
        self.assertIn("all buckets serve", page.text("#verdict"))
        node.ask("KV.EVENTS", "BACKUP", "failed", 1)
        page.wait_text("#findings", "the next one is late")
        self.assertIn("the last backup failed", page.text("#findings"))
        self.assertIn("the backup is late", page.text("#verdict"))
        self.assertEqual(page.console(), [])

    def test_shows_collections_in_pages(self):
        n1 = self.cluster(1, buckets=[{"name": "app", "db": 0, "mode": "strong", "n": 1}])["n1"]
        wait_until(lambda: n1.ask("HSET", "hash", VALUE, b"\x00\xff") in (0, 1), 20 * SLOWNESS, "the bucket takes collections")
        n1.ask("RPUSH", "list", *[f"job {number}" for number in range(150)])
        n1.ask("ZADD", "zset", "-inf", "lowest")
        n1.ask("XADD", "stream", "7-1", "long", "x" * 5000)
        page = self.open(n1)
        page.wait_text("#bucket", "app")
        page.run("key.value = 'list'; form.requestSubmit()")
        page.wait_text("#found", "list · 150 elements · does not expire · 1 to 100 are shown")
        page.run("key.value = 'not submitted'; document.getElementById('next-page').click()")
        page.wait_text("#found", "101 to 150 are shown")
        self.assertIn("job 149", page.text("#elements"))
        self.assertTrue(page.run("return document.getElementById('next-page').hidden"))
        page.run("key.value = 'hash'; form.requestSubmit()")
        page.wait_text("#found", VALUE)
        self.assertIn("00 ff", page.text("#elements"))
        self.assertEqual(page.run("return document.querySelectorAll('#found img').length"), 0)
        page.run("key.value = 'zset'; form.requestSubmit()")
        page.wait_text("#found", "-inf")
        page.run("key.value = 'stream'; form.requestSubmit()")
        page.wait_text("#found", "x … (5 kB)")
        page.show_as(375, dark=False)
        self.assertEqual(page.run("return document.documentElement.scrollWidth"), 375, "nothing sticks out")
        self.assertEqual(page.console(), [])

    def test_shows_the_sizes_of_dbs_and_folds_unused_ones(self):
        node = Served(self).add().start().wait_ready()
        fill_megabyte(node, 7)
        page = self.open(node, http_address(node))
        page.wait_text("#buckets", "7\tdb7\tstrong\t10\t1 MB")
        page.wait_text("#buckets-hint", "14 unused dbs")
        self.assertIn(node.status()["node"], page.text("#buckets"))
        self.assertNotIn("db8", page.text("#buckets"))
        self.assertIn("16 partitions", page.run("return circle.textContent"))
        self.assertEqual(page.console(), [])

    def test_shows_how_far_a_change_is(self):
        cluster = self.cluster()
        n1 = cluster["n1"]
        page = self.open(n1)
        n4 = cluster.newcomer("n4", n1).start()
        wait_until(lambda: n1.ctl("plan", "join", "n4").returncode == 0, 20 * SLOWNESS, "n4 can join", every=0.2)
        n4.pause()  # So that the change waits.
        self.assertEqual(n1.ctl("commit").returncode, 0)
        page.wait_text("#change", "join n4")
        page.wait_text("#change", "to be copied to n4")
        n4.resume()
        wait_until(lambda: page.run("return change.hidden"), 60 * SLOWNESS, "the change is done")
        page.wait_text("#members", "n4")
        page.wait_text("#verdict", "all buckets serve")
        self.assertEqual(page.console(), [])
