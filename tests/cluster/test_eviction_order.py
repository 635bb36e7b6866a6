"""Which keys a cache keeps: across the dbs of one budget, and across restarts."""

import json

from harness import wait_until
from serve import SECRET, Served
from test_cache import BUDGET, POLICIES, SOON, VALUE, CacheCase, cache, present, used


def existing(client, prefix, count):
    """Does not count as a use."""
    return sum(client.pipeline([("EXISTS", f"{prefix}{number}") for number in range(count)]))


class AcrossDbs(CacheCase):
    def start(self, nodes, *options):
        node = nodes.add("--maxmemory", BUDGET, "--config", "lanes.json", *options)
        (node.cwd / "lanes.json").write_text(json.dumps({"storage": {"shards": 2}}))
        return node.start().wait_ready()

    def check_old_db_makes_room(self, old, new, policy):
        self.assertEqual([old.call("FLUSHDB"), new.call("FLUSHDB"), old.call("CONFIG", "SET", "maxmemory-policy", policy)], ["OK"] * 3)
        self.fill(old, "old", 80, "EX", 1000)
        for turn in range(17):
            self.fill(new, f"new{turn}-", 10, "EX", 9000)
        self.wait_within(new)
        self.assertGreater(new.call("DBSIZE"), 160)

    def test_every_policy_evicts_from_the_smaller_db_if_that_is_colder(self):
        for options in (), ("--sharded",):
            node = self.start(Served(self), *options)
            for policy in POLICIES:
                with self.subTest(policy=policy, options=options):
                    self.check_old_db_makes_room(self.connect(node, 0), self.connect(node, 1), policy)

    def test_locks_beside_a_backlog_outlast_unread_pages_on_another_node(self):
        nodes, options = Served(self), ("--secret", SECRET, "--maxmemory-policy", "volatile-lru")
        first = self.start(nodes, *options)
        for _ in range(2):
            self.start(nodes, *options, "--join", first.address)
        nodes.wait_safe()
        queue, pages = self.connect(first, 0), self.connect(nodes["host2"], 1)
        self.assertEqual(queue.call("RPUSH", "jobs", *[VALUE] * 100), 100)
        self.fill(pages, "page", 80, "EX", 9000)
        wait_until(lambda: pages.call("OBJECT", "IDLETIME", "page0") >= 1, SOON, "the pages are idle", every=0.1)

        def primaries_differ():
            for client in queue, pages:  # A primary moves to its clients.
                for _ in range(50):
                    client.call("INCR", "count")
            return len({x["primary"] for x in first.status()["buckets"][:2]}) == 2
        wait_until(primaries_differ, SOON, "the dbs have different primaries")
        for turn in range(5):
            self.fill(queue, f"lock{turn}-", 10, "NX", "EX", 900)
        wait_until(lambda: used(queue) <= BUDGET, SOON, "the excess is evicted")
        self.assertEqual([existing(queue, f"lock{turn}-", 10) for turn in range(5)], [10] * 5)


class Uses(CacheCase):
    def test_short_lived_keys_displace_no_reads_and_inspection_is_no_use(self):
        client = self.connect(self.cluster(1, buckets=[cache()])["n1"])
        self.fill(client, "session", 20)
        self.fill(client, "page", 1)
        wait_until(lambda: client.call("OBJECT", "IDLETIME", "page0") >= 2, SOON, "the keys are idle", every=0.1)
        self.assertEqual(present(client, "session", 20), 20)
        client.pipeline([("MEMORY", "USAGE", "page0")] + [x for i in range(1000) for x in (("RPUSH", i, 1), ("LPOP", i))])
        for turn in range(100):
            client.pipeline([("SET", f"{turn}-{i}", 1, "PX", 1) for i in range(10)])
            wait_until(lambda turn=turn: not existing(client, f"{turn}-", 10), SOON, "the keys have expired", every=0.001)
        *sessions, page = client.pipeline([("OBJECT", "IDLETIME", key) for key in [*(f"session{i}" for i in range(20)), "page0"]])
        self.assertLess(max(sessions) + 1, page)


class IncompleteHistory(CacheCase):
    def check_used_keys_stay(self, options, interrupt, resume):
        """The keys "rewritten" were read before the cold ones were written, and are written again after `interrupt`."""
        node = Served(self).add(*options).start().wait_ready()
        client = self.connect(node)
        self.fill(client, "hot", 20)
        self.fill(client, "rewritten", 20)
        self.assertEqual(present(client, "rewritten", 20), 20)
        self.fill(client, "cold", 140)
        wait_until(lambda: client.call("OBJECT", "IDLETIME", "cold0") >= 1, SOON, "the keys are idle", every=0.1)
        self.assertEqual(present(client, "hot", 20), 20)
        interrupt(node)
        self.fill(self.connect(node), "rewritten", 20)
        resume(node)
        client = self.connect(node)
        self.fill(client, "new", 80)
        self.wait_within(client)
        self.assertEqual([existing(client, "hot", 20), existing(client, "rewritten", 20)], [20, 20])

    def test_uses_before_the_first_budget_count(self):
        def set_budget(node):
            self.assertEqual(node.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", BUDGET), "OK")
        self.check_used_keys_stay([], lambda node: None, set_budget)

    def test_uses_before_an_orderly_restart_outlast_a_later_crash(self):
        def restart(node):
            node.terminate(SOON)
            node.start().wait_ready()

        def crash(node):
            node.kill()
            node.start().wait_ready()
        self.check_used_keys_stay(["--maxmemory", BUDGET, "--maxmemory-policy", "allkeys-lru"], restart, crash)


class AcrossRestarts(CacheCase):
    def check_hot_keys_stay(self, size):
        cluster = self.cluster(size, buckets=[cache(), cache("allkeys-lfu"), cache(name="sharded", transactions="slot")], partitions=8)
        for db in range(3):
            client = self.connect(cluster["n1"], db)
            self.fill(client, "hot", 20)
            self.fill(client, "cold", 160)
        wait_until(lambda: client.call("OBJECT", "IDLETIME", "cold0") >= 1, SOON, "the keys are idle", every=0.1)
        for db in range(3):
            self.assertEqual(present(self.connect(cluster["n1"], db), "hot", 20), 20)
        for node in cluster:
            self.assertEqual(node.terminate(SOON)[0], 0)
            node.start().wait_ready()
            wait_until(lambda: not any(x.status()["counters"]["strong_owners_lagging"] for x in cluster), SOON, "all owners are in sync")
        for db in range(3):
            client = self.connect(cluster["n1"], db)
            self.fill(client, "new", 80)
            self.wait_within(client)
            self.assertEqual(existing(client, "hot", 20), 20, db)

    def test_hot_keys_outlast_a_restart(self):
        self.check_hot_keys_stay(1)

    def test_hot_keys_outlast_a_rolling_restart(self):
        self.check_hot_keys_stay(3)
