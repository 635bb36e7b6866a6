"""Refreshed expiries leave nothing behind, and scans end while keys arrive, in every mode."""

import itertools
import json
import urllib.request
from collections import deque
from functools import partial

import resp
from harness import SLOWNESS, ClusterCase, wait_until

LEADERLESS = [{"name": "plain", "db": 0}, {"name": "carts", "db": 1, "conflict": "siblings"},
              {"name": "counters", "db": 2, "conflict": "crdt"}, {"name": "feed", "db": 3, "mode": "causal"}]
STRONG = [{"name": "whole", "db": 4, "mode": "strong", "transactions": "bucket"}, {"name": "slots", "db": 5, "mode": "strong"}]
SOON = 30 * SLOWNESS


def plain_page(clients, cursor):
    return next(clients).call("SCAN", cursor)


def script_page(client, cursor):
    return client.call("EVAL", "return redis.call('SCAN', ARGV[1])", 0, cursor)


def http_page(node, cursor):
    query = f"&cursor={cursor}" if cursor else ""
    with urllib.request.urlopen(f"http://{node.host}:{node.entry['http_port']}/buckets/plain/keys?limit=10{query}", timeout=SOON) as reply:
        page = json.load(reply)
    return page["next"] or 0, [key.encode() for key in page["keys"]]


class Growth(ClusterCase):
    TIMEOUT = 180

    def check_scan_ends(self, client, page):
        """More jobs arrive after each call than it has returned. They sort between the keys that stay."""
        names = (f"{{a}}job:{i:09}" for i in itertools.count())
        jobs, unseen = deque(itertools.islice(names, 50)), {b"{a}first", b"{a}last"}
        self.assertEqual(set(client.pipeline([("FLUSHDB",)] + [("SET", key, "x") for key in [*jobs, *unseen]])), {"OK"})
        cursor = 0
        for _ in range(100):
            cursor, keys = page(int(cursor))
            unseen -= set(keys)
            if int(cursor) == 0:
                self.assertEqual(unseen, set())
                return
            added = list(itertools.islice(names, len(keys) + 5))
            jobs += added
            client.pipeline([("SET", key, "x") for key in added] + [("DEL", jobs.popleft()) for _ in added])
        self.fail("the scan has not ended")

    def test_a_scan_ends_while_keys_with_rising_names_arrive(self):
        with resp.Client(self.redis_server()[1]) as redis:
            self.check_scan_ends(redis, partial(plain_page, itertools.repeat(redis)))
        cluster = self.cluster(3, buckets=LEADERLESS + STRONG)
        for bucket in LEADERLESS + STRONG:
            clients = [self.enterContext(node.client(db=bucket["db"])) for node in cluster]
            with self.subTest(bucket["name"]):
                self.check_scan_ends(clients[0], partial(plain_page, itertools.cycle(clients)))
                if bucket in STRONG:
                    self.check_scan_ends(clients[0], partial(script_page, clients[0]))
        with cluster["n1"].client() as client:
            self.check_scan_ends(client, partial(http_page, cluster["n1"]))

    def test_owners_drop_old_deadlines_while_a_member_is_away(self):
        cluster = self.cluster(3, buckets=LEADERLESS)
        cluster["n3"].kill()
        keys, rounds, slack = 20, 30, 300

        def pruned():
            return cluster["n2"].status()["counters"]["due_entries_pruned"]
        for bucket in LEADERLESS:
            wanted = pruned() + keys * (rounds - 1) - slack
            with cluster["n1"].client(db=bucket["db"]) as client:
                for turn in range(rounds):
                    self.assertEqual(set(client.pipeline([("SET", f"{{a}}{i}", "x", "EX", 9000 + turn) for i in range(keys)])), {"OK"})
            wait_until(lambda wanted=wanted: pruned() >= wanted, SOON, f"the queue of {bucket['name']} is pruned")
        self.assertLessEqual(pruned(), len(LEADERLESS) * keys * (rounds - 1), "the last deadlines stay")
