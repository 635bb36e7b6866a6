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

The class Outages adds absent members, the crash of a machine and the vacating of a member.

C7  A value may store a summary (present members, time) for dependencies that all present owners had before their clocks reached that time.
    Those owners are its witnesses. Any other owner serves the reader only with all that a witness reported from that time on. A witness
    that has crashed must first meet another witness, except for the sessions of C8.
C8  After a crash, and until it has met another owner, a replica takes writes. It serves a session that has seen nothing but its
    self-contained versions: those from its disk, and those written by such sessions. It also serves a version newer than the session.
V5  A session carries the last vacating that it has seen, and a node with an older ring neither serves it nor gets newer values.
C11 A summary names a superset of the keys of its writes, and counts only for those.
C12 A merge of two sessions has the entries and summaries of both, and the later timestamp and vacating. It has seen only one replica's
    self-contained versions if both sessions have.

The class Sites adds a link that fails at any moment, and the power failure of a site.

C9  After a cut, a site holds back the pages and deltas of the other one. It applies them when each of its owners has had a report that
    needed no further page. A session that stays at the site then never waits.
C10 After a power failure, a site serves alone only if its disks say that it was cut off before. That mark outlasts the cut
    until the next sync. Meanwhile, sessions forget a write only if it is on those disks.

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
LEAVE_OUT_IN_OUTAGES = {
    "C7": "every owner serves a reader with a summary",
    "C7-time": "a summary has the time of its newest write, although a witness applied that write later",
    "C7-doubt": "a witness stays one through a crash",
    "C8": "a replica serves every session after a crash",
    "C8-contained": "every version of that replica counts as self-contained",
    "C11": "a summary names the key of only one of its writes",
    "C12-entries": "a merge lacks the other session's entries",
    "C12-summaries": "a merge lacks the other session's summaries",
    "C12-time": "a merge keeps the session's own timestamp",
    "C12-epoch": "a merge keeps the session's own vacating",
    "C12-source": "a merge keeps the session's own sole source",
    "V5": "tokens lack the vacating",
    "V5-values": "values reach a node ahead of the ring",
}
LEAVE_OUT_AT_SITES = {
    "C9": "pages are applied as they come",
    "C9-deltas": "deltas are applied as they come",
    "C9-site": "an owner does not wait for the others of its site",
    "C10": "a site serves alone after every power failure",
    "C10-recovering": "a site that still recovers notes the cut on its disks",
    "C10-clearing": "acknowledgements let sessions forget a write while the disks still have the mark",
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


class Member:
    def __init__(self):
        self.log, self.synced = [], 0  # Versions as (timestamp, node, key), and how many are on disk.
        self.time = self.epoch = 0
        self.reports = {}  # The last (time, versions) of each peer, unless that peer had crashed.
        self.contained = None  # Set while it recovers.
        self.has_crashed = False

    def apply(self, version):
        self.time = max(self.time, version[0])
        if version not in self.log:
            self.log.append(version)


class Client(Session):
    def __init__(self):
        super().__init__()
        self.summaries, self.epoch, self.source = set(), 0, "any"


class Outages:
    """Each key is a partition. A run has either one crash, or the vacating of D in epoch 1."""
    OWNERS = ({"p": "ABC", "q": "BCD", "r": "BCD"}, {"p": "ABC", "q": "BCA", "r": "BCA"})

    def __init__(self, seed, without=None):
        self.rng, self.without, self.crashes = random.Random(seed), without, seed % 2 == 0
        self.nodes, self.clients = {n: Member() for n in "ABCD"}, [Client() for _ in range(3)]
        self.absent, self.flight, self.has_failed = "", [], False
        self.acks, self.stored = {}, {}  # Of each version: the clocks of its acknowledgements; its dependencies and true past.
        self.reads = self.summarized = 0
        if seed % 10 < 3:  # Random steps seldom get to these states.
            (self.crash_witness, self.overtake_ring, self.apply_late)[seed % 10](*self.clients)

    def crash_witness(self, author, reader, _):
        self.absent = "B"
        self.write(author, "D", "q")
        self.write(author, "D", "r")
        self.crash("C")
        self.absent = ""
        self.sync("B", "C")
        self.read(reader, "D", "r")
        self.read(reader, "C", "q")

    def overtake_ring(self, author, reader, _):
        self.vacate()
        self.write(author, "B", "q")
        self.write(author, "B", "r")
        self.sync("B", "D", "r")
        self.read(reader, "D", "r")
        self.read(reader, "D", "q")

    def apply_late(self, author, reader, other):
        self.write(author, "B", "q", late="CD")
        self.write(other, "C", "p")
        self.write(other, "C", "p")
        self.sync("C", "D")
        self.absent = "D"
        self.acknowledge(*self.flight.pop(0))
        self.write(author, "B", "r")
        self.read(reader, "B", "r")
        self.read(reader, "D", "q")

    def owners(self, at, key):
        return self.OWNERS[self.nodes[at].epoch][key]

    def passes(self, source, target):
        is_early = self.nodes[source].epoch > self.nodes[target].epoch and self.without != "V5-values"
        return self.absent not in (source, target) and not is_early

    def delivers(self, source, target):
        return self.passes(source, target) and self.nodes[source].epoch >= self.nodes[target].epoch

    def acknowledge(self, name, version):
        self.nodes[name].apply(version)
        self.acks[version].setdefault(name, version[0] if self.without == "C7-time" else self.nodes[name].time)

    def learn(self, client, at, version):
        contained = self.nodes[at].contained
        stays = contained is not None and (version in contained or self.without == "C8-contained") and client.source in ("any", at)
        exact, summaries, past = self.stored[version]
        client.source, client.highest = at if stays else None, max(client.highest, version[0])
        client.token = {v for v in client.token | exact | {version} if not set(self.owners(at, v[2])) <= set(self.acks[v])}
        client.summaries, client.past = client.summaries | summaries, client.past | past | {version}
        client.epoch = 0 if self.without == "V5" else self.nodes[at].epoch

    def write(self, client, at, key, late=""):
        node, exact, summaries = self.nodes[at], set(client.token), set(client.summaries)
        present = frozenset("ABCD") - {self.absent}
        covered = {v for v in exact if at in present and present & set(self.owners(at, v[2])) <= set(self.acks[v])}
        if covered and self.absent:
            self.summarized += 1
            exact -= covered
            keys = sorted(v[2] for v in covered)
            keys = frozenset(keys[:1] if self.without == "C11" else keys)
            summaries.add((present, 1 + max(time for v in covered for time in self.acks[v].values()), keys))
        version = (1 + max(node.time, client.highest, *(time for _, time, _ in summaries)), at, key)
        self.acks[version], self.stored[version] = {}, (exact, summaries, client.past)
        self.acknowledge(at, version)
        if node.contained is not None and client.source in ("any", at):
            node.contained.add(version)
        for other in self.owners(at, key):
            if other in late:
                self.flight.append((other, version))
            elif self.delivers(at, other):
                self.acknowledge(other, version)
        self.learn(client, at, version)

    def merge(self, client, other):
        client.past = client.past | other.past
        if self.without != "C12-entries":
            client.token = client.token | other.token
        if self.without != "C12-summaries":
            client.summaries = client.summaries | other.summaries
        if self.without != "C12-time":
            client.highest = max(client.highest, other.highest)
        if self.without != "C12-epoch":
            client.epoch = max(client.epoch, other.epoch)
        if self.without != "C12-source" and other.source not in ("any", client.source):
            client.source = other.source if client.source == "any" else None

    def vouches(self, client, at, key, present, time):
        node = self.nodes[at]
        is_in_doubt = node.has_crashed and (node.contained is None or client.source != at)
        if self.without == "C7" or at in present and (not is_in_doubt or self.without == "C7-doubt"):
            return True
        reports = [node.reports[n] for n in self.owners(at, key) if n in present and n in node.reports]
        return any((at in present or told >= time) and key in had and had[key] <= set(node.log) for told, had in reports)

    def read(self, client, at, key):
        node = self.nodes[at]
        has = max((v for v in node.log if v[2] == key), default=(0,))
        if any(v[2] == key and v > has for v in client.token):
            return
        if not all(key not in keys or time <= has[0] or self.vouches(client, at, key, present, time)
                   for present, time, keys in client.summaries):
            return
        if node.contained is not None and client.source not in ("any", at) and has[0] <= client.highest and self.without != "C8":
            return
        self.reads += 1
        assert not any(v[2] == key and v > has for v in client.past), f"{key}: {at} goes back to {has}"
        if has[0]:
            self.learn(client, at, has)

    def sync(self, source, target, keys="pqr"):
        if not self.passes(source, target):
            return
        theirs, node = self.nodes[source], self.nodes[target]
        theirs.synced = len(theirs.log)
        had = {key: {v for v in theirs.log if v[2] == key} for key in "pqr" if source in self.owners(source, key)}
        own = {key for key in "pqr" if target in self.owners(target, key)}
        if not theirs.has_crashed:
            node.reports[source] = (theirs.time, had)
        fetched = own & set(keys)
        for version in theirs.log:
            if version[2] in fetched:
                node.apply(version)
        if own <= fetched & set(had):
            node.contained = None

    def crash(self, name):
        node, self.has_failed = self.nodes[name], True
        del node.log[node.synced:]
        node.contained, node.reports, node.has_crashed = set(node.log), {}, True
        self.flight = []  # A boot takes longer than a request.

    def vacate(self):
        """The next owner copies the other old owners, which refuse deltas of the old ring from then on."""
        self.has_failed, self.flight = True, []
        for version in self.nodes["B"].log + self.nodes["C"].log:
            self.acknowledge("A", version)
        for name in "ABC":
            self.nodes[name].epoch = 1

    def step(self):
        rng, dice = self.rng, self.rng.random()
        client, key, (at, other) = rng.choice(self.clients), rng.choice("pqr"), rng.sample("ABCD", 2)
        if dice < .7:
            at = next((n for n, node in self.nodes.items() if node.contained is not None and rng.random() < .7), at)
            if at in self.owners(at, key) and client.epoch <= self.nodes[at].epoch:
                if dice < .2:
                    self.write(client, at, key, other)
                else:
                    self.read(client, at, key)
        elif dice < .72:
            self.merge(client, rng.choice(self.clients))
        elif dice < .78:
            self.clients[self.clients.index(client)] = Client()
        elif dice < .86 and self.flight:
            target, version = self.flight.pop(rng.randrange(len(self.flight)))
            if self.delivers(version[1], target):
                self.acknowledge(target, version)
        elif dice < .94:
            self.sync(at, other, rng.choice(("pqr", key)))
        elif dice < .98:
            self.absent = rng.choice(["", *"BCDD"])
        elif not self.has_failed and self.crashes:
            self.crash(at)
        elif not self.has_failed and self.absent == "D":
            self.vacate()

    def check(self):
        for version, (_, summaries, past) in self.stored.items():
            assert all(older[0] < version[0] for older in past), "timestamps contradict causality"
            assert all(time < version[0] for _, time, _ in summaries), "no clock may ever reach the time of a summary"


class Sites:
    """The far site writes versions 1, 2 and so on, each of which depends on all earlier ones. Each key has its own owner at this site."""
    KEYS = "pqr"

    def __init__(self, seed, without=None):
        self.rng, self.without = random.Random(seed), without
        self.far, self.applied, self.disk, self.everywhere = ({key: set() for key in self.KEYS} for _ in range(4))
        self.held, self.gathered = {}, set()
        self.is_linked, self.is_marked, self.recovers, self.time = True, False, False, 0

    def receive(self, key, versions, rule):
        (self.held if key in self.held and self.without != rule else self.applied)[key] |= versions

    def report(self, key):
        if key in self.held and self.far[key] <= self.applied[key] | self.held[key]:
            self.gathered.add(key)
        if len(self.gathered) == len(self.KEYS) or self.without == "C9-site":
            for owner in self.gathered & set(self.held):
                self.applied[owner] |= self.held.pop(owner)
        self.recovers = self.recovers and bool(self.held)

    def cut(self):
        self.is_linked, self.held, self.gathered = False, {key: set() for key in self.KEYS}, set()

    def step(self):
        dice, key = self.rng.random(), self.rng.choice(self.KEYS)
        if dice < .2:
            self.time += 1
            self.far[key].add(self.time)
            if self.is_linked:
                self.receive(key, {self.time}, "C9-deltas")
        elif dice < .3:
            self.disk = {k: set(versions) for k, versions in self.applied.items()}
            self.is_marked = not self.is_linked and (not self.recovers or self.without == "C10-recovering")
        elif dice < .34:
            self.cut()
        elif dice < .37:
            self.cut()
            self.applied = {k: set(versions) for k, versions in self.disk.items()}
            self.recovers = not self.is_marked and self.without != "C10"
        elif dice < .45:
            self.is_linked = True
        elif dice < .7 and self.is_linked:
            self.receive(key, self.far[key], "C9")
        elif self.is_linked:
            self.report(key)
        self.check()

    def check(self):
        newest = max(max(versions, default=0) for versions in self.applied.values())
        for key, versions in self.applied.items():
            self.everywhere[key] |= self.disk[key] if self.is_marked and self.without != "C10-clearing" else versions
            assert self.recovers or self.everywhere[key] <= versions, f"{key}: served without a write that sessions have forgotten"
            assert all(v in versions for v in self.far[key] if v < newest), f"{key}: a reader of {newest} waits for the other site"


def run(seed, without=None, kind=World):
    world = kind(seed, without)
    for _ in range(300):
        world.step()
    world.check()
    return world


def first_failure(without, seeds):
    for seed in range(seeds):
        try:
            run(seed, without, World if without in LEAVE_OUT else Sites if without in LEAVE_OUT_AT_SITES else Outages)
        except AssertionError as problem:
            return f"seed {seed}: {problem}"
    return None


def main():
    if len(sys.argv) > 1:
        run(int(sys.argv[1]))
        run(int(sys.argv[1]), kind=Outages)
        run(int(sys.argv[1]), kind=Sites)
        return
    worlds = [run(seed) for seed in range(int(os.environ.get("SEEDS", 500)))]
    reads, riders = sum(w.reads for w in worlds), sum(w.riders for w in worlds)
    assert reads and riders
    print(f"{len(worlds)} seeds hold, with {reads} reads and {riders} riders")
    outages = [run(seed, kind=Outages) for seed in range(len(worlds) // 3)]
    print(f"and in outages, with {sum(w.reads for w in outages)} reads and {sum(w.summarized for w in outages)} summaries")
    print(f"and between sites, with {sum(run(seed, kind=Sites).time for seed in range(len(worlds) // 10))} writes")
    for rule, what in {**LEAVE_OUT, **LEAVE_OUT_IN_OUTAGES, **LEAVE_OUT_AT_SITES}.items():
        failure = first_failure(rule, 5000)
        if failure is None:
            sys.exit(f"{rule} was left out and not caught")
        print(f"{rule}, {what}: {failure}")


if __name__ == "__main__":
    if os.environ.get("PYTHONHASHSEED") != "0":  # So that sets of strings iterate alike in every run.
        os.execve(sys.executable, [sys.executable, "-B", *sys.argv], {**os.environ, "PYTHONHASHSEED": "0"})
    main()
