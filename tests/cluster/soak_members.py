"""Strong and causal buckets while members and numbers of copies change, and nodes die in the middle of it. No test of the normal run.

    CREMA_BINARY=build/release/crema python3 -B tests/cluster/soak_members.py --minutes 10 [--seed N]

Beside the clients of soak_faults.py, tellers move money by transactions and scripts. Exit code 1 if anything was wrong.
"""
from __future__ import annotations

import argparse
import itertools
import random
import sys
import threading
import time

import resp
from harness import Cluster, Node, wait_until
from test_causal import Author, Reader
from test_strong import BUCKETS, Clients

FEED = 3
ACCOUNTS = [f"{{bank}}{number}" for number in range(5)]
MOVE = "redis.call('decrby', KEYS[1], ARGV[1]) redis.call('incrby', KEYS[2], ARGV[1]) return redis.call('incr', KEYS[3])"
CHANGE_SECONDS = 180


class Teller:
    """Moves money between accounts whose sum is 0, and counts his moves with each of them: none is lost, or happens twice or by half."""

    def __init__(self, nodes: list[Node], db: int, seed: int) -> None:
        self.nodes, self.db, self.random = nodes, db, random.Random(seed)
        self.counter = f"{{bank}}moves of {seed}"
        self.moves = self.unknown = 0  # The count that he was told last; moves since then of which he did not hear.
        self.faults: list[str] = []
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self) -> None:
        while not self.stopped.is_set():
            try:
                with self.random.choice(self.nodes).client(15, self.db) as client:
                    for _ in range(20):
                        self.move(client)
                        self.audit(client)
            except (OSError, ValueError):
                self.stopped.wait(0.01)  # It has died, or stands still: the next one is asked.

    def move(self, client: resp.Client) -> None:
        giver, taker = self.random.sample(ACCOUNTS, 2)
        amount = self.random.randrange(1, 100)
        commands = [("EVAL", MOVE, 3, giver, taker, self.counter, amount)]
        if self.random.randrange(2):
            had = client.pipeline([("UNWATCH",), ("WATCH", giver, taker), ("MGET", giver, taker)])[-1]
            if isinstance(had, resp.Error):
                return
            commands = [("MULTI",), ("SET", giver, int(had[0] or 0) - amount), ("SET", taker, int(had[1] or 0) + amount),
                        ("INCR", self.counter), ("EXEC",)]
        self.unknown += 1
        reply = client.pipeline(commands)[-1]
        if reply is None or (isinstance(reply, resp.Error) and "nothing was done" in reply):
            self.unknown -= 1
        elif not isinstance(reply, resp.Error):
            count = reply[-1] if isinstance(reply, list) else reply
            if not self.moves < count <= self.moves + self.unknown:
                self.faults.append(f"db {self.db}: move number {count} after {self.moves}, and {self.unknown} tries")
            self.moves, self.unknown = count, self.unknown - (count - self.moves)

    def audit(self, client: resp.Client) -> None:
        reply = client.call("MGET", self.counter, *ACCOUNTS)
        if isinstance(reply, resp.Error):
            return
        count, *balances = (int(x or 0) for x in reply)
        if sum(balances) != 0 or count < self.moves:
            self.faults.append(f"db {self.db}: {balances} at move {count}, after move {self.moves}")

    def stop(self) -> None:
        self.stopped.set()
        self.thread.join()


class Soak:
    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.cluster, self.random = cluster, random.Random(seed)
        self.members = list(cluster)  # Clients choose among them.
        self.names = (f"n{number}" for number in itertools.count(len(self.members) + 1))
        self.copies = dict.fromkeys(("locks", "app", "feed"), 3)
        self.changes = 0

    def strike(self, node: Node) -> str:
        fault = self.random.choice(["kill", "kill", "stop", "pause"])
        {"kill": node.kill, "stop": lambda: node.terminate(30), "pause": node.pause}[fault]()
        time.sleep(self.random.uniform(0, 4))  # So long it lasts.
        if fault == "pause":
            node.resume()
        else:
            node.start()
        return f"{fault} {node.name}"

    def one_change(self) -> None:
        asked, *others = self.random.sample(self.members, len(self.members))
        kinds = ["replace", "copies"] + ["join"] * (len(self.members) < 6) + ["leave"] * (len(self.members) > max(3, *self.copies.values()))
        kind = self.random.choice(kinds)
        leaves = [others.pop()] if kind in ("replace", "leave") else []
        joins = [self.cluster.newcomer(next(self.names), asked).start()] if kind in ("replace", "join") else []
        words = [kind, *(node.name for node in leaves + joins)]
        if kind == "copies":
            bucket = self.random.choice(sorted(self.copies))
            self.copies[bucket] = self.random.choice([n for n in range(2, len(self.members) + 1) if n != self.copies[bucket]])
            words = ["set-bucket", bucket, f"n={self.copies[bucket]}"]
        begun = time.monotonic()
        wait_until(lambda: asked.ctl("plan", *words).returncode == 0 and asked.ctl("commit").returncode == 0, CHANGE_SECONDS,
                   f"{words} is agreed", every=0.2)
        struck = self.strike(self.random.choice(others + joins))
        done = asked.ctl("jobs", "--watch", timeout=CHANGE_SECONDS)
        assert done.returncode == 0, done.stdout + done.stderr
        self.members[:] = [asked, *others, *joins]
        for node in leaves:
            node.process.wait(CHANGE_SECONDS)  # It stops by itself.
            node.process = None
        self.cluster.wait_ready(CHANGE_SECONDS)
        self.changes += 1
        print(f"{' '.join(words)}, {struck}: {time.monotonic() - begun:.1f} s", flush=True)

    def run(self, seconds: float) -> list[str]:
        """-> what was wrong."""
        Reader.db = FEED
        lists = Clients(self.members, 1, count=2)
        tellers = [Teller(self.members, 1 + seed % 2, seed) for seed in range(4)]
        authors = [Author(self.members, author) for author in range(2)]
        readers = [Reader(self.members, 2, seed) for seed in range(2)]
        users = [lists, *tellers, *authors, *readers]

        def progress() -> list[int]:
            return [lists.acknowledged, *(x.moves for x in tellers), *(x.posts for x in authors), *(x.requests for x in readers)]
        ends = time.monotonic() + seconds
        try:
            while time.monotonic() < ends and not any(user.faults for user in users):
                self.one_change()
                before = progress()
                wait_until(lambda: all(now > then for now, then in zip(progress(), before)), CHANGE_SECONDS, "every client is served")
        finally:
            for user in users:
                user.stop()
        wrong = [fault for user in users for fault in user.faults]
        print(f"{self.changes} changes, each with a fault; {lists.acknowledged:,} appends, {sum(x.moves for x in tellers):,} moves, "
              f"{sum(x.posts for x in authors):,} posts, {sum(x.requests for x in readers):,} visits; {len(wrong)} wrong")
        return wrong


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--minutes", type=float, default=10.0)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    cluster = Cluster(4, buckets=[*BUCKETS, {"name": "feed", "db": FEED, "mode": "causal"}])
    try:
        wrong = Soak(cluster.start(), options.seed).run(60 * options.minutes)
    finally:
        cluster.stop()
        cluster.remove()
    for text in wrong[:10]:
        print("WRONG:", text)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
