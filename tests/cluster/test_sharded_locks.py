"""Requests that wait in a sharded bucket do not hold up others."""

import resp
from harness import SLOWNESS, ClusterCase, wait_until
from imports import strong

SOON = 30 * SLOWNESS


class ShardedLocks(ClusterCase):
    def setUp(self):
        super().setUp()
        self.node = self.cluster(1, buckets=[strong(0, 1, "slot")], partitions=8)["n1"]  # a, b, c and d are in four partitions.
        wait_until(lambda: self.node.ask("MSET", "c", 0, "d", 0) == "OK", SOON, "requests cross partitions")

    def begin(self, *command):
        client = self.enterContext(self.node.client(SOON))
        client.socket.sendall(resp.encode(command))
        return client

    def wait_until_busy(self, key):
        write = "redis.call('set', KEYS[1], 1) redis.call('del', KEYS[1])"
        wait_until(lambda: str(self.node.ask("EVAL", write, 1, key)).startswith("BUSY"), SOON, "the script runs")

    def restarts(self):
        return self.node.status()["counters"]["strong_transaction_restarts"]

    def test_requests_behind_a_long_script_hold_nothing_elsewhere(self):
        self.assertEqual(self.node.ask("CONFIG", "SET", "busy-reply-threshold", 50, timeout=SOON), "OK")
        for keys, waiting, answer in ((["a"], ["DBSIZE"], 2), (["a", "b"], ["DEL", "d", "b"], 1)):
            script = self.begin("EVAL", "while true do end", len(keys), *keys)
            self.wait_until_busy("a")
            before = self.restarts()
            waiter = self.begin(*waiting)
            wait_until(lambda before=before: self.restarts() > before, SOON, "the request withdraws")
            self.assertEqual(self.node.ask("MSET", "c", 1, "d", 1), "OK")
            wait_until(lambda: self.node.ask("SCRIPT", "KILL") == "OK", SOON, "the script is killed")
            self.assertIn("killed", script.read_reply())
            self.assertEqual(waiter.read_reply(), answer)

    def test_a_long_script_across_partitions_holds_only_its_keys(self):
        self.assertEqual(self.node.ask("CONFIG", "SET", "busy-reply-threshold", 50, timeout=SOON), "OK")
        script = self.begin("EVAL", "for i = 1, 1e15 do redis.call('get', 'b') end", 1, "a")
        self.wait_until_busy("a")
        self.assertEqual(self.node.ask("INCR", "{a}other"), 1)
        self.assertEqual(self.node.ask("MSET", "{a}other", 5, "c", 1), "OK")
        self.assertEqual(self.node.ask("EVAL", "return redis.call('incr', '{a}other') + redis.call('get', 'c')", 1, "a"), 7)
        self.assertRegex(self.node.ask("EVAL", "while true do end", 1, "{a}other"), "^BUSY")
        wait_until(lambda: self.node.ask("SCRIPT", "KILL") == "OK", SOON, "the script is killed")
        self.assertIn("killed", script.read_reply())

    def test_two_scripts_that_walk_a_chain_of_keys_from_one_home_both_end(self):
        self.assertEqual(self.node.ask("MSET", *(x for i in range(2000) for x in (f"link:{i}", i + 1))), "OK")
        walk = "local n = 0 for i = 1, 2000 do n = redis.call('get', 'link:' .. n) end return redis.call('incrby', KEYS[1], n)"
        for walker in [self.begin("EVAL", walk, 1, key) for key in ("{a}1", "{a}2")]:
            self.assertEqual(self.node.ask("MSET", "a", 1, "c", 1, timeout=SOON), "OK")
            self.assertEqual(walker.read_reply(), 2000)

    def test_entangled_keys_do_not_depend_on_a_busy_common_home(self):
        keys = [f"{{{tag}}}{i}" for tag in "abcd" for i in range(2)]  # The common home is the partition of "-".
        count = "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])"
        clients = [self.enterContext(self.node.client(SOON)) for _ in range(20)]

        def count_in_pairs():
            for _ in range(8):
                for client in clients:
                    client.socket.sendall(resp.encode(("EVAL", count, 2, *self.random.sample(keys, 2))))
                for client in clients:
                    self.assertIsInstance(client.read_reply(), int)

        count_in_pairs()
        script = self.begin("EVAL", "while true do end", 1, "-")
        count_in_pairs()
        wait_until(lambda: self.node.ask("SCRIPT", "KILL") == "OK", SOON, "the script is killed")
        self.assertIn("killed", script.read_reply())
        self.assertEqual(sum(map(int, self.node.ask("MGET", *keys))), 2 * 2 * 8 * len(clients))

    def test_idle_workers_time_out_and_are_served_in_order(self):
        before = self.restarts()
        for worker in [self.begin("BRPOP", *self.random.sample("ab", 2), 0.2) for _ in range(100)]:
            self.assertIsNone(worker.read_reply())
        self.assertEqual(self.restarts(), before)
        workers = []
        for _ in range(6):
            workers.append(self.begin("BRPOP", *self.random.sample("ab", 2), 0))
            wait_until(lambda: b"blocked_clients:%d\r" % len(workers) in self.node.ask("INFO", "clients"), SOON, "the worker blocks")
        for number, worker in enumerate(workers):
            self.assertEqual(self.node.ask("LPUSH", "ab"[number % 2], number), 1)
            self.assertEqual(int(worker.read_reply()[1]), number)
