#!/usr/bin/env python3
"""Executable specification of causal buckets: tokens, dependency-checked reads, stability, skewed clocks and pipelined writes.

Two partitions have different owners. A write needs one owner. A read is served by any owner that knows what the reader depends on for
that key, and fails if none is in reach. Sessions move between nodes, and nodes lag, are cut off and have skewed clocks.

A token holds (partition, key, timestamp, dot) for what the session has read or written, and for what that depended on.

C1  A write stores the session's token with the value, and adds its own entry to the token.
C2  A replica serves a read if its version of the key is the token's newest entry for that key, or wins over it.
C3  The token takes the entry of the version that was read, and that version's dependencies. A tombstone is a version.
C4  A timestamp is above every timestamp that its session has seen.
C5  An entry that all owners know is dropped, and so is one that loses against another entry of the same key.
C6  A write of a pipeline is sent when all earlier ones have their replies, or as a rider, right behind its predecessor and to the same
    node. The node refuses a rider unless the predecessor is the last pipelined write that it has named. A rider stores its predecessor's
    entry and dependencies. A refused rider is sent again later.

    causal.py            runs seeds, and then checks that leaving out any rule is caught
    causal.py SEED       replays one seed
"""
import os
import random
import sys

from spec import Replica

LEAVE_OUT = {
    "C1": "a write does not store what its session had seen",
    "C1-union": "a token keeps only the last write",
    "C2": "reads are served without looking at the token",
    "C2-dots": "a read waits for every dot of the key, also for those that have lost",
    "C2-time": "a replica serves if its version is as new as the token's, without looking at who wins a tie",
    "C3": "a read does not take over the dependencies of what it read",
    "C3-tombstone": "a deleted key leaves nothing in the token",
    "C4": "timestamps come from the local clock alone",
    "C5": "entries are dropped when two of three owners know them",
    "C6-entries": "a rider stores only what the session had seen before the pipeline",
    "C6-direct": "a rider stores its predecessor's entry without that write's dependencies",
    "C6-refusal": "a node names a rider whatever became of its predecessor",
    "C6-any-node": "a write that goes to another node does not wait for the replies before it",
}


class Session:
    def __init__(self):
        self.token, self.highest = set(), 0
        self.past = set()  # The oracle's causal history.
        self.pipeline = []  # Writes in the order of the client, until all have their replies.


class Write:
    def __init__(self, session, at, key, value):
        self.session, self.at, self.key, self.value = session, at, key, value
        self.state = "waits"  # Then "sent" and "answered".
        self.after = self.entry = None  # The predecessor of a rider, and the write's own entry once it is named.
        self.token, self.highest = set(), 0  # What it was sent with.


class World:
    OWNERS = {"p": "ABC", "q": "BCD"}
    KEYS = {"p1": "p", "p2": "p", "q1": "q", "q2": "q"}
    NODES = "ABCD"

    def __init__(self, seed, without=None):
        self.rng, self.without = random.Random(seed), without
        self.replicas = {(p, n): Replica(n, p, "lww", None) for p, nodes in self.OWNERS.items() for n in nodes}
        self.skew = {n: self.rng.choice((0, 0, -30, 40)) for n in self.NODES}
        self.deps = {}  # The entries that are stored with each dot.
        self.versions = {}  # The oracle: (key, timestamp, value, past) of each dot.
        self.sessions, self.cut, self.flight = [Session() for _ in range(5)], set(), []
        self.inbox = {n: [] for n in self.NODES}
        self.last_named = dict.fromkeys(self.NODES)
        self.time = self.reads = self.riders = 0

    def reach(self, a, b):
        return a == b or frozenset(a + b) not in self.cut

    def near(self, at, key):
        return [n for n in self.OWNERS[self.KEYS[key]] if self.reach(at, n)]

    def stable(self, entry):
        partition, _, _, dot = entry
        know = [dot in self.replicas[partition, n].clock for n in self.OWNERS[partition]]
        return sum(know) >= 2 if self.without == "C5" else all(know)

    def prune(self, entries):
        if self.without != "C2-dots":
            entries = {e for e in entries if not any(x[1] == e[1] and x[2:] > e[2:] for x in entries)}
        return {e for e in entries if not self.stable(e)}

    def send_due(self, session):
        """The coordinator starts the next write and the riders behind it, if none is under way."""
        if any(w.state == "sent" for w in session.pipeline):
            return
        before, node = None, None
        for write in [w for w in session.pipeline if w.state == "waits"]:
            near = self.near(write.at, write.key)
            if not near and before is None:
                write.state = "answered"  # With an error.
                continue
            rides = before is not None and node in near
            if before is not None and not rides and not (near and self.without == "C6-any-node"):
                return
            node = node if rides else self.rng.choice(near)
            write.state, write.after = "sent", before if rides else None
            write.token, write.highest = self.prune(session.token), session.highest
            self.inbox[node].append(write)
            before = write
        if before is None:
            session.pipeline = []

    def serve_write(self, node):
        write = self.inbox[node].pop(0)
        broken = write.after is not None and self.last_named[node] is not write.after and self.without != "C6-refusal"
        if broken or self.rng.random() < .1:  # A node can refuse any write, which is then tried again or fails.
            write.state = "waits" if write.after is not None or self.rng.random() < .7 else "answered"
        else:
            self.name(write, node)
        self.send_due(write.session)

    def name(self, write, node):
        session, partition = write.session, self.KEYS[write.key]
        later = session.pipeline[session.pipeline.index(write) + 1:]
        assert not any(w.entry for w in later), f"{write.key}: named after a later write of its pipeline"
        replica, self.time = self.replicas[partition, node], self.time + 1
        if write.after is not None and write.after.entry is not None:
            self.riders += 1
            write.highest = write.after.entry[2]  # The node's clock does not go back.
            if self.without != "C6-entries":
                write.token = {write.after.entry} | (write.token if self.without == "C6-direct" else write.after.token)
        dot, stamp = replica.next_dot(), self.time + self.skew[node]
        if self.without != "C4":
            stamp = max(stamp, write.highest + 1)
        self.deps[dot] = set() if self.without == "C1" else set(write.token)
        self.versions[dot] = (write.key, stamp, write.value, frozenset(session.past))
        delta = (write.key, dot, stamp, write.value, frozenset(), frozenset())
        replica.apply(delta)
        self.flight += [(node, n, partition, delta) for n in self.OWNERS[partition] if n != node]
        write.entry, write.state, self.last_named[node] = (partition, write.key, stamp, dot), "answered", write
        session.token = {write.entry} | (set() if self.without == "C1-union" else session.token)
        session.highest, session.past = max(session.highest, stamp), session.past | {dot}

    def read(self, session, at, key):
        wanted = {(stamp, dot) for _, k, stamp, dot in session.token if k == key}
        near = [self.replicas[self.KEYS[key], n] for n in self.near(at, key)]
        serving = [r for r in near if self.serves(r, key, wanted)]
        if not serving:
            seen = {(self.versions[dot][1], dot) for dot in session.past if self.versions[dot][0] == key}
            for replica in near:
                has = replica.objects.get(key)
                assert seen and not (has and has[:2] >= max(seen)), f"{key}: refused, though {replica.node} has the winner"
            return
        state = self.rng.choice(serving).objects.get(key)
        self.reads += 1
        self.judge(session, key, state)
        if not state:
            return
        stamp, dot, value = state
        session.highest = max(session.highest, stamp)
        session.past = session.past | {dot} | self.versions[dot][3]
        if value is None and self.without == "C3-tombstone":
            return
        session.token.add((self.KEYS[key], key, stamp, dot))
        if self.without != "C3":
            session.token |= self.prune(self.deps[dot])

    def serves(self, replica, key, wanted):
        has = replica.objects.get(key)
        if self.without == "C2" or not wanted:
            return True
        if self.without == "C2-dots":
            return all(dot in replica.clock for _, dot in wanted)
        if self.without == "C2-time":
            return bool(has) and has[0] >= max(wanted)[0]
        return bool(has) and has[:2] >= max(wanted)

    def judge(self, session, key, state):
        """No version of this key in the session's past may be causally newer than what was read."""
        got = state and state[1]
        for dot in session.past:
            k, stamp, _, past = self.versions[dot]
            if k != key or dot == got:
                continue
            assert got is not None, f"{key}: nothing read, {dot} seen before"
            assert got not in past, f"{key}: {got} read, newer {dot} seen before"
            assert dot in self.versions[got][3] or (stamp, dot) < (state[0], got), f"{key}: {got} read after the winner {dot}"

    def step(self):
        rng, dice = self.rng, self.rng.random()
        session, at = rng.choice(self.sessions), rng.choice(self.NODES)
        if dice < .1 and not session.pipeline:
            keys = rng.sample(list(self.KEYS), rng.choice((1, 1, 2, 4)))
            session.pipeline = [Write(session, at, key, None if rng.random() < .2 else "v") for key in keys]
            self.send_due(session)
        elif dice < .3:
            for node in rng.sample(self.NODES, 2):
                if self.inbox[node]:
                    self.serve_write(node)
        elif dice < .6 and not session.pipeline:
            self.read(session, at, rng.choice(list(self.KEYS)))
        elif dice < .8 and self.flight:
            source, target, partition, delta = self.flight.pop(rng.randrange(len(self.flight)))
            if self.reach(source, target) and rng.random() > .3:
                self.replicas[partition, target].apply(delta)
        elif dice < .87:
            partition = rng.choice("pq")
            a, b = rng.sample(self.OWNERS[partition], 2)
            if self.reach(a, b):
                self.replicas[partition, a].catch_up(self.replicas[partition, b], None)
        elif dice < .93:
            self.cut = {frozenset(a + b) for a in self.NODES for b in self.NODES if a < b and rng.random() < .5}
        elif dice < .96:
            self.cut = set()
        session = rng.choice(self.sessions)
        session.token = self.prune(session.token)

    def check(self):
        for key, stamp, _, past in self.versions.values():
            for older in past:
                assert self.versions[older][0] != key or self.versions[older][1] < stamp, f"{key}: timestamps contradict causality"
        for (partition, _), replica in self.replicas.items():
            for other in self.OWNERS[partition]:
                replica.catch_up(self.replicas[partition, other], None)
        for key, partition in self.KEYS.items():
            states = [self.replicas[partition, n].objects.get(key) for n in self.OWNERS[partition]]
            assert states.count(states[0]) == len(states), f"{key}: owners differ"
        assert not any(self.prune(s.token) for s in self.sessions), "tokens keep entries that everybody knows"


def run(seed, without=None):
    world = World(seed, without)
    for _ in range(300):
        world.step()
    world.check()
    return world


def first_failure(without, seeds):
    for seed in range(seeds):
        try:
            run(seed, without)
        except AssertionError as problem:
            return f"seed {seed}: {problem}"
    return None


def main():
    if len(sys.argv) > 1:
        run(int(sys.argv[1]))
        return
    worlds = [run(seed) for seed in range(int(os.environ.get("SEEDS", 500)))]
    reads, riders = sum(w.reads for w in worlds), sum(w.riders for w in worlds)
    assert reads and riders
    print(f"{len(worlds)} seeds hold, with {reads} reads and {riders} riders")
    for rule, what in LEAVE_OUT.items():
        failure = first_failure(rule, 5000)
        if failure is None:
            sys.exit(f"{rule} was left out and not caught")
        print(f"{rule}, {what}: {failure}")


if __name__ == "__main__":
    if os.environ.get("PYTHONHASHSEED") != "0":  # So that sets of strings iterate alike in every run.
        os.execve(sys.executable, [sys.executable, "-B", *sys.argv], {**os.environ, "PYTHONHASHSEED": "0"})
    main()
