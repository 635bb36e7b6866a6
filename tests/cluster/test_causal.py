"""Causal buckets: whoever has seen an answer sees the question, whichever node he asks, and whoever is cut off or dies."""

import concurrent.futures
import itertools
import random
import shutil
import threading
import time
import uuid

import resp
from harness import SLOWNESS, ClusterCase, long, wait_until
from network import Network

BUCKETS = [{"name": "eventual", "db": 0, "n": 3, "r": 1, "w": 1, "sloppy": False}, {"name": "feed", "db": 1, "mode": "causal"}]
FEED = 1


def carry(session, to):
    """Moves what one connection has seen to another one."""
    return to.call("KV.SESSION", "RESUME", session.call("KV.SESSION", "TOKEN"))


class Reader:
    """A user behind a web server: each request asks any node, with the token that the last one left in his cookie. He follows threads:
    `last` names the newest post of an author, which must be there, and is never older than what he has seen."""

    db = FEED
    # Values of `last` whose authors never heard of them. Such a write may happen much later: it is a new one then, with an old number.
    given_up = set()

    def __init__(self, nodes, authors, seed):
        self.nodes, self.authors, self.random = nodes, authors, random.Random(seed)
        self.stopped = threading.Event()
        self.cookie = None
        self.seen = [0] * authors
        self.requests, self.waits, self.faults = 0, 0, []
        self.late = 0  # Writes that were given up, and seen after later ones.
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        while not self.stopped.is_set():
            node = self.random.choice(self.nodes)
            try:
                with resp.Client(node.port, node.host, 2 * SLOWNESS, self.db) as client:
                    self.request(client)
            except (OSError, ValueError):
                time.sleep(0.01)  # It has died, or stands still: the next one is asked.

    def request(self, client):
        if self.cookie is not None and client.call("KV.SESSION", "RESUME", self.cookie) != "OK":
            self.faults.append("a token was refused")
        author = self.random.randrange(self.authors)
        newest = client.call("GET", f"last:{author}")
        if isinstance(newest, resp.Error):
            self.waits += 1
            return
        was_given_up = newest in self.given_up
        newest = int((newest or b"0").split()[0])
        if newest < self.seen[author] and was_given_up:
            self.late += 1
        elif newest < self.seen[author]:
            self.faults.append(f"the newest post of {author} was {self.seen[author]}, and is {newest}")
        post = client.call("GET", f"post:{author}:{newest}") if newest else b"none"
        if post is None:
            self.faults.append(f"post {newest} of {author} is missing")
        if isinstance(post, resp.Error):
            self.waits += 1
        self.cookie = client.call("KV.SESSION", "TOKEN")  # Without it he has seen nothing.
        self.seen[author] = max(self.seen[author], newest)
        self.requests += 1

    def stop(self):
        self.stopped.set()
        self.thread.join()


class Author(Reader):
    """Writes a post, and then says that it is his newest, through another node."""

    def __init__(self, nodes, author):
        self.author, self.posts, self.tried = author, 0, 0
        super().__init__(nodes, 1, author)

    def request(self, client):
        if self.cookie is not None:
            client.call("KV.SESSION", "RESUME", self.cookie)
        told = self.tried > self.posts  # Then it is written.
        last = f"{self.tried} {uuid.uuid4()}".encode()
        self.given_up.add(last)
        what = (f"last:{self.author}", last) if told else (f"post:{self.author}:{self.posts + 1}", "text")
        done = client.call("SET", *what) == "OK"
        self.cookie = client.call("KV.SESSION", "TOKEN")  # Without it nothing was done, and it is done again.
        if done:
            self.given_up.remove(last)
        if done and told:
            self.posts = self.tried
        elif done:
            self.tried += 1


class Causal(ClusterCase):
    TIMEOUT = 300

    def test_who_has_seen_the_answer_never_misses_the_question(self):
        network = Network(self, 3)
        cluster = self.cluster(3, network=network, buckets=BUCKETS)
        for db in (0, FEED):
            self.assertEqual(cluster["n1"].ask("SET", "question", "an old one", db=db), "OK")
        wait_until(lambda: cluster["n3"].ask("GET", "question", db=FEED) == b"an old one", 10 * SLOWNESS, "n3 has the first question")
        wait_until(lambda: not any(x.status()["counters"]["vnodes_incomplete"] for x in cluster), 60 * SLOWNESS, "all nodes are filled")
        network.cut(2)
        cluster.wait_down("n3", 10 * SLOWNESS)
        wait_until(lambda: not cluster["n3"].sees("n1", "up") and not cluster["n3"].sees("n2", "up"), 10 * SLOWNESS, "n3 is alone")
        alice, bob, there = (cluster[name].client(db=FEED) for name in ("n1", "n2", "n3"))
        self.assertEqual(alice.call("SET", "question", "why?"), "OK")
        wait_until(lambda: bob.call("GET", "question") == b"why?", 5 * SLOWNESS, "Bob sees the question")
        self.assertEqual(bob.call("SET", "answer", "42"), "OK")
        self.assertEqual(carry(bob, there), "OK")
        self.assert_error(there.call("GET", "question"), "CAUSALWAIT", "n3 lacks it", "n1 down", "n2 down")
        wait_until(lambda: cluster["n1"].status()["sessions"]["lacking"] == "n3", 10 * SLOWNESS, "the status says who lacks a write")
        self.assertEqual(cluster["n1"].status()["sessions"]["bucket"], "feed")
        self.assertEqual(cluster["n3"].ask("GET", "question", db=0), b"an old one", "an eventual bucket says what it has")
        self.assertEqual(there.call("SET", "note", "written alone"), "OK")
        self.assertEqual(there.call("GET", "note"), b"written alone")
        self.assertEqual(cluster["n3"].ask("GET", "question", db=FEED), b"an old one", "who has seen nothing newer is served")
        network.heal()
        healed = time.monotonic()
        wait_until(lambda: there.call("GET", "question") == b"why?", 10 * SLOWNESS, "the question is there")
        wait_until(lambda: alice.call("GET", "note") == b"written alone", 10 * SLOWNESS, "the note is everywhere")
        self.say(f"{time.monotonic() - healed:.2f} s after the cut")
        wait_until(lambda: len(there.call("KV.SESSION", "TOKEN")) < 40, 20 * SLOWNESS, "nothing is left to remember")

    def test_who_has_seen_a_pipelined_write_never_misses_the_ones_before(self):
        network = Network(self, 3)
        cluster = self.cluster(3, network=network, storage={"shards": 2}, buckets=[
            {"name": rule, "db": db, "mode": "causal", "conflict": rule} for db, rule in enumerate(("lww", "siblings"))])
        keys = [f"{{one lane}}{i}" for i in range(4)] + [f"any{i}" for i in range(4)]
        network.cut(2)
        cluster.wait_down("n3", 10 * SLOWNESS)
        wait_until(lambda: not cluster["n3"].sees("n1", "up") and not cluster["n3"].sees("n2", "up"), 10 * SLOWNESS, "n3 is alone")
        sessions = []
        for db in (0, 1):
            with cluster["n1"].client(db=db) as writer:
                self.assertEqual(writer.pipeline([("SET", key, "new") for key in [*keys, "last"]]), ["OK"] * (len(keys) + 1))
            with cluster["n2"].client(db=db) as reader:
                wait_until(lambda: reader.call("GET", "last") == b"new", 10 * SLOWNESS, "n2 has the last write")
                sessions.append(cluster["n3"].client(db=db))
                self.assertEqual(carry(reader, sessions[-1]), "OK")
            for reply in sessions[-1].pipeline([("GET", key) for key in keys]):
                self.assert_error(reply, "CAUSALWAIT")
        network.heal()
        for there in sessions:
            wait_until(lambda: there.call("MGET", *keys) == [b"new"] * len(keys), 20 * SLOWNESS, "n3 has all writes")
            replies = there.pipeline([command for i in range(40) for command in (("SET", f"k{i % 7}", i), ("DEL", f"k{(i + 3) % 7}"))])
            self.assertEqual(replies[1::2], [0] * 4 + [1] * 36)

    def test_what_is_gone_stays_gone_and_no_write_waits(self):
        network = Network(self, 3)
        cluster = self.cluster(3, network=network, buckets=[
            {"name": rule, "db": db, "mode": "causal", "conflict": rule, "w": 1} for db, rule in enumerate(("lww", "siblings"))])
        for db in (0, 1):
            self.assertEqual(cluster["n1"].ask("MSET", "gone", "old", "k", "old", db=db), "OK")
            wait_until(lambda: cluster["n3"].ask("MGET", "gone", "k", db=db) == [b"old"] * 2, 10 * SLOWNESS, "n3 has them")
        network.cut(2)
        cluster.wait_down("n3", 10 * SLOWNESS)
        wait_until(lambda: not cluster["n3"].sees("n1", "up") and not cluster["n3"].sees("n2", "up"), 10 * SLOWNESS, "n3 is alone")
        for db in (0, 1):
            with cluster["n1"].client(db=db) as here, cluster["n3"].client(db=db) as there:
                self.assertEqual(cluster["n1"].ask("DEL", "gone", db=db), 1)
                self.assertEqual(here.call("KEYS", "*"), [b"k"])
                self.assertEqual(here.call("MSET", "k", "seen", "new", "seen"), "OK")
                self.assertEqual(carry(here, there), "OK")
                self.assert_error(there.call("GET", "gone"), "CAUSALWAIT")
                self.assert_error(there.call("KEYS", "*"), "CAUSALWAIT", "n3")
                self.assertEqual(there.pipeline([("SET", "k", "last"), ("DEL", "new")]), ["OK", 1])
        with cluster["n1"].client(db=1) as here, cluster["n3"].client(db=1) as there:
            here.pipeline([("SET", f"{{many}}{i}", i) for i in range(400)])  # The token drops their keys.
            self.assertEqual(carry(here, there), "OK")
            self.assert_error(there.call("DEL", "{many}1"), "CAUSALWAIT")  # It would stay.
        network.heal()
        for db, node in itertools.product((0, 1), cluster):
            wait_until(lambda: node.ask("KV.GET", "k", "R", "all", db=db)[1] == [b"last"], 20 * SLOWNESS, "the last write is the only one")
            self.assertEqual(node.ask("KV.GET", "new", "R", "all", db=db)[1], [])

    def test_writes_go_on_from_the_moment_of_a_cut_at_a_node_that_is_no_owner(self):
        network = Network(self, 4)
        cluster = self.cluster(4, network=network, buckets=BUCKETS)
        clients = [cluster["n1"].client(db=FEED) for _ in range(100)]
        self.assertEqual(clients[0].pipeline([("GET", key) for key in range(len(clients))]), [None] * len(clients))
        network.drop(0, [2, 3])
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:  # All are under way before anybody counts as down.
            replies = list(pool.map(lambda client, key: client.call("SET", key, "v"), clients, itertools.count()))
        self.assertEqual(replies, ["OK"] * len(clients))

    def test_tokens_stay_small(self):
        cluster = self.cluster(5, buckets=BUCKETS, partitions=256)
        cluster["n5"].kill()  # So time does not tell any more what all owners have.
        cluster.wait_down("n5", 10 * SLOWNESS)
        with cluster["n1"].client(db=FEED) as writer:
            settled = []
            for key in range(30):
                writer.pipeline([("KV.SESSION", "RESET"), ("SET", key, "v")])
                if len(writer.call("KV.SESSION", "TOKEN")) < 40:
                    settled.append(key)
            self.assertTrue(settled)
            with cluster["n2"].client(db=FEED) as reader:
                for key in settled:
                    self.assertEqual(writer.pipeline([("KV.SESSION", "RESET"), ("SET", key, "w")]), ["OK", "OK"])
                    reader.call("GET", key)
                    wait_until(lambda: len(reader.call("KV.SESSION", "TOKEN")) < 40, 10 * SLOWNESS, "also who is no owner has heard")
            for first in range(0, 1500, 100):
                writer.pipeline([("SET", f"k{i}", "v") for i in range(first, first + 100)])
                self.assertLessEqual(len(writer.call("KV.SESSION", "TOKEN")), 4096)

    @long(covered_by="test_nobody_misses_what_he_saw_while_nodes_are_killed")
    def test_web_users_see_what_they_saw_while_nodes_die_and_stand_still(self):
        cluster = self.cluster(5, buckets=BUCKETS)
        nodes = list(cluster)
        authors = [Author(nodes, author) for author in range(3)]
        readers = [Reader(nodes, 3, seed) for seed in range(4)]
        try:
            for turn in range(4):
                node = nodes[(2 * turn + 1) % 5]
                before = [reader.requests for reader in readers]
                if turn % 2 == 0:
                    node.kill()
                else:
                    node.pause()
                wait_until(lambda: all(reader.requests > count + 50 for reader, count in zip(readers, before)), 60 * SLOWNESS,
                           "the others serve")
                if turn % 2 == 0:
                    node.start()
                    node.wait_ready()
                else:
                    node.resume()
        finally:
            for user in readers + authors:
                user.stop()
        self.say(f"{sum(reader.requests for reader in readers)} requests, {sum(reader.waits for reader in readers)} waits, "
                 f"{[author.posts for author in authors]} posts")
        self.assertEqual([fault for reader in readers for fault in reader.faults], [])
        self.assertGreater(min(author.posts for author in authors), 10)

    def test_sessions_notice_nothing_of_members_that_come_and_go(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        nodes, stays = list(cluster), cluster["n3"]
        authors = [Author(nodes, author) for author in range(3)]
        readers = [Reader(nodes, 3, seed) for seed in range(4)]

        def change(*words):
            wait_until(lambda: stays.ctl("plan", *words).returncode == 0 and stays.ctl("commit").returncode == 0, 30 * SLOWNESS,
                       "the change is agreed")
            self.assertEqual(stays.ctl("jobs", "--watch", timeout=120).returncode, 0)
            before = [list(reader.seen) for reader in readers]
            wait_until(lambda: all(now > then + 5 for reader, seen in zip(readers, before) for now, then in zip(reader.seen, seen)),
                       30 * SLOWNESS, "all read new posts of all")
        try:
            newcomers = [cluster.newcomer(name, stays).start() for name in ("n4", "n5")]
            change("join", "n4", "+", "join", "n5")
            nodes[:2] = newcomers
            change("leave", "n1", "+", "leave", "n2")
        finally:
            for user in readers + authors:
                user.stop()
        self.assertEqual([fault for reader in readers for fault in reader.faults], [])
        self.assertEqual(sum(reader.waits for reader in readers), 0)

    def test_clusters_of_one_file_refuse_each_others_tokens_and_lost_disks_make_no_other_cluster(self):
        cluster, twin = (self.cluster(3, buckets=BUCKETS) for _ in range(2))

        def token():
            with cluster["n1"].client(db=FEED) as client:
                self.assertEqual(client.call("SET", "k", "v"), "OK")
                return client.call("KV.SESSION", "TOKEN")

        def refused_by(node, text):
            return "made by another cluster" in node.ask("KV.SESSION", "RESUME", text, db=FEED)
        wait_until(lambda: all(refused_by(node, token()) for node in twin), 10 * SLOWNESS, "the twin refuses it")
        old = wait_until(lambda: (text := token()) and refused_by(twin["n1"], text) and text, 10 * SLOWNESS, "and this one")
        twin["n2"].kill()
        twin["n1"].terminate()
        twin["n1"].start().wait_ready()
        self.assertTrue(refused_by(twin["n1"], old), "also while a member is away")
        twin.stop()
        for node in list(cluster) * 2:  # Then nobody remembers any of the first disks.
            node.kill()
            shutil.rmtree(node.entry["data_dir"])
            node.start()
            cluster.wait_ready()
            wait_until(lambda: node.status()["counters"]["vnodes_incomplete"] == 0, 30 * SLOWNESS, "it is filled")
            self.assertEqual([other.ask("KV.SESSION", "RESUME", old, db=FEED) for other in cluster], ["OK"] * 3)
        cluster.stop()
        shutil.rmtree(cluster.directory / "data")
        cluster.start()
        wait_until(lambda: all(refused_by(node, old) for node in cluster), 10 * SLOWNESS, "who begins anew refuses it")

    def test_a_token_that_knows_more_than_restored_data_is_told_so(self):
        cluster = self.cluster(3, buckets=BUCKETS)
        self.assertEqual(cluster["n1"].ask("SET", "k", "before", db=FEED), "OK")
        cluster.stop()
        data, copy = cluster.directory / "data", cluster.directory / "copy"
        shutil.copytree(data, copy)
        cluster.start()
        with cluster["n1"].client(db=FEED) as client:
            old = client.call("KV.SESSION", "TOKEN")
            self.assertEqual(client.call("SET", "k", "after"), "OK")
            token = client.call("KV.SESSION", "TOKEN")
        cluster.stop()
        shutil.rmtree(data)
        copy.rename(data)
        cluster.start()
        with cluster["n2"].client(db=FEED) as client:
            wait_until(lambda: str(client.call("KV.SESSION", "RESUME", token)).startswith("CAUSALLOST"), 20 * SLOWNESS, "it is told")
            self.assertEqual(client.call("KV.SESSION", "RESUME", old), "OK")
            self.assertEqual(client.call("GET", "k"), b"before")
            self.assertEqual(client.call("SET", "k", "again"), "OK")
            self.assertEqual(client.call("KV.SESSION", "RESUME", client.call("KV.SESSION", "TOKEN")), "OK")
        cluster["n3"].kill()
        cluster["n2"].terminate()
        cluster["n2"].start()
        cluster["n2"].wait_ready()
        self.assert_error(cluster["n2"].ask("KV.SESSION", "RESUME", token, db=FEED), "CAUSALLOST")
