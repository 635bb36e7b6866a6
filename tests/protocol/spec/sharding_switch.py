"""A model of sharding a db online: a strong bucket (the source) is copied into a hidden sharded bucket (the target) while it serves.
One epoch then switches the db to the target. The search visits every state of each scenario. The rules must hold, and each must be needed.

The source's primary:   open ──▶ draining ──▶ fenced ──▶ proposed ──▶ retired
                         ▲◀───timer───┴─────────┘           │
                         └──a newer epoch without the switch┘

Checked: the history of increments, pops and reads is strictly serializable, and a last read of the bucket that the ring names would fit it.
So no acknowledged write is lost, and none runs twice. Each key has a target partition of its own. A sent message may arrive at any time,
any number of times, or never. Replication and the target's own transactions are taken as correct. Progress is left to the simulator.
"""
import collections
import functools
import sys

OPEN, DRAINING, FENCED, PROPOSED, RETIRED, RESTARTED = "open", "draining", "fenced", "proposed", "retired", "restarted"
UNSENT, AT_SOURCE, AT_TARGET, ANSWERED = "unsent", "at source", "at target", "answered"
ABSENT = 0

# An increment returns the new value. A pop is an awaited request that removes the key and returns its value.
Write = collections.namedtuple("Write", "key is_pop")
# Each of the `faults` happens at most once, at any time. A "pause" stands for any epoch that keeps the target and the terms.
Scenario = collections.namedtuple("Scenario", "keys writes faults")
INCREMENT, POP = Write(0, False), Write(0, True)
SCENARIOS = [Scenario(2, (INCREMENT, Write(1, False)), ("pause",)),
             Scenario(1, (INCREMENT, INCREMENT), ("restart", "source failover")),
             Scenario(1, (INCREMENT,), ("target failover", "target failover")),
             Scenario(1, (POP, INCREMENT), ("source failover", "target failover")),
             Scenario(1, (POP, INCREMENT), ("cancel", "pause"))]

BUGS = {  # Each omits one rule. One pop and these faults suffice to show the harm.
    "reads pass the fence": (),
    "writes pass the fence": (),
    "permits are not awaited": (),
    "the predecessor's lease is not awaited": ("source failover",),
    "the retired source grants permits": (),
    "the log is not awaited": (),
    "a timer lifts the fence after the proposal": (),
    "a restarted primary serves": ("restart", "source failover"),
    "a proposal outlives its epoch": ("pause",),
    "the switch ignores the term": ("source failover",),
    "the switch ignores the target's id": ("cancel",),
    "a new term keeps the target": ("source failover",),
    "a new term drops the target after the switch": ("source failover",),
    "a retry skips the source": (),
    "a removal is lost": (),
    "an acknowledgement cleans a dirty key": (),
    "a batch reads the committed value": (),
    "a resent batch has newer values": (),
    "batches are not tagged with the term": ("target failover",),
    "old batch numbers are applied": (),
    "batches are applied after the switch": ("target failover",),
    "the target serves before it knows the epoch": ("target failover",),
    "acknowledgement before the commit": ("target failover",),
    "the source is dropped while a pop is unsettled": (),
}

# `target` is an id, or None without a job. `terms` has the term of each target partition.
Ring = collections.namedtuple("Ring", "target terms switched dropped")
# `sealed` has the uncommitted entries, and `kept` the pairs of request and reply. Only `values` and `kept` survive a failover.
Source = collections.namedtuple("Source", "values kept sealed phase senders")
Entry = collections.namedtuple("Entry", "request reply values")
# `in_flight` is the value in the batch with this number, or None after its acknowledgement.
Sender = collections.namedtuple("Sender", "dirty number in_flight")
Batch = collections.namedtuple("Batch", "number term value")
# `uncommitted` has the values of applied batches. `batches` and `acks` are the network to and from the partition.
Partition = collections.namedtuple("Partition", "value uncommitted highest knows_switch batches acks")
EMPTY = Partition(ABSENT, (), 0, False, frozenset(), frozenset())
# `rings` runs from the epoch that the source's primary knows to the newest one. `proposal`: the switch can be the next epoch.
# `permit`: a backup may serve reads. `lease`: a former primary or its backups may. `orders`: see `linearize`.
State = collections.namedtuple("State", "rings proposal source permit lease target requests orders faults")


def replaced(items, index, value):
    return (*items[:index], value, *items[index + 1:])


def run(write, values):
    """Returns the reply and the new values."""
    old = values[write.key]
    return old if write.is_pop else old + 1, replaced(values, write.key, ABSENT if write.is_pop else old + 1)


# -- The checker knows only what clients send and receive ----------------------------------------------------------------------------

@functools.cache
def linearize(orders, writes, sent):
    """Extends the serial orders that explain the history by any of the first `sent` writes.

    An order is given by the values that it leaves and its reply to each write, or None if it lacks that write.
    """
    longer = set(orders)
    for values, replies in orders:
        for request in range(sent):
            if replies[request] is None:
                reply, after = run(writes[request], values)
                longer.add((after, replaced(replies, request, reply)))
    return orders if longer == orders else linearize(frozenset(longer), writes, sent)


@functools.cache
def after_read(orders, seen):
    """Keeps the orders that explain a read. `seen` has None for a key that was not read."""
    return frozenset(x for x in orders if all(value in (None, expected) for value, expected in zip(seen, x[0])))


def answer(s, request, reply):
    return s._replace(requests=replaced(s.requests, request, ANSWERED), orders=frozenset(x for x in s.orders if x[1][request] == reply))


def holds(s):
    """The last read comes after the target has committed what it has applied."""
    return bool(after_read(s.orders, tuple(map(newest, s.target)) if s.rings[-1].switched else s.source.values))


# -- The protocol --------------------------------------------------------------------------------------------------------------------

def with_source(s, **fields):
    return s._replace(source=s.source._replace(**fields))


def with_partition(s, key, **fields):
    return s._replace(target=replaced(s.target, key, s.target[key]._replace(**fields)))


def with_sender(s, key, **fields):
    return with_source(s, senders=replaced(s.source.senders, key, s.source.senders[key]._replace(**fields)))


def present(source):
    return source.sealed[-1].values if source.sealed else source.values


def newest(partition):
    return partition.uncommitted[-1] if partition.uncommitted else partition.value


def scan(values):
    return tuple(Sender(value != ABSENT, 0, None) for value in values)


class Model:
    def __init__(self, scenario, bug):
        self.keys, self.writes, self.bug = range(scenario.keys), scenario.writes, bug
        values = (1,) * scenario.keys
        self.start = State((Ring(0, (0,) * scenario.keys, False, False),), False, Source(values, frozenset(), (), OPEN, scan(values)),
                           True, False, (EMPTY,) * scenario.keys, (UNSENT,) * len(self.writes),
                           frozenset({(values, (None,) * len(self.writes))}), scenario.faults)

    def serves(self, s, bug_of_fence):
        return not s.lease and (s.source.phase in (OPEN, DRAINING) or (s.source.phase in (FENCED, PROPOSED) and self.bug == bug_of_fence))

    def target_serves(self, s, key):
        return s.rings[-1].switched and (s.target[key].knows_switch or self.bug == "the target serves before it knows the epoch")

    def read_everywhere(self, s):
        """Reads change nothing, so clients make every possible read in every state. A read that takes longer is easier to explain."""
        orders = linearize(s.orders, self.writes, len(self.writes) - s.requests.count(UNSENT))
        if s.permit or s.lease or self.serves(s, "reads pass the fence"):
            orders = after_read(orders, s.source.values)
        if s.rings[-1].switched:
            seen = tuple(x.value if self.target_serves(s, key) and not x.uncommitted else None for key, x in enumerate(s.target))
            orders = after_read(orders, seen)
        orders = linearize(orders, self.writes, len(self.writes) - s.requests.count(UNSENT))
        return s if orders == s.orders else s._replace(orders=orders)

    def coordinators(self, s):
        """A coordinator may know any epoch, so a request can go to the source at any time."""
        ring, kept = s.rings[-1], dict(s.source.kept)
        for request, (write, place) in enumerate(zip(self.writes, s.requests)):
            if place == UNSENT:
                for place in (AT_SOURCE, AT_TARGET) if ring.switched else (AT_SOURCE,):
                    yield f"request {request} is {place}", s._replace(requests=replaced(s.requests, request, place))
                break
            if place == AT_TARGET and self.target_serves(s, write.key):
                reply, values = run(write, tuple(map(newest, s.target)))
                done = with_partition(s, write.key, value=values[write.key], uncommitted=())
                yield f"the target answers request {request} with {reply}", answer(done, request, reply)
            if place != AT_SOURCE:
                continue
            if request in kept and not ring.dropped:
                yield f"the source answers request {request} with {kept[request]}", answer(s, request, kept[request])
            # A request that is not awaited has timed out before the drop, and its outcome stays unknown.
            not_run = write.is_pop if ring.dropped else s.source.phase == RETIRED and request not in kept
            if not_run or (ring.switched and self.bug == "a retry skips the source"):
                yield f"request {request} moves to the target", s._replace(requests=replaced(s.requests, request, AT_TARGET))

    def log(self, s):
        source = s.source
        if self.serves(s, "writes pass the fence"):
            has_run = {*dict(source.kept), *(x.request for x in source.sealed)}
            for request, write in enumerate(self.writes):
                if s.requests[request] != UNSENT and request not in has_run:
                    sealed = with_source(s, sealed=(*source.sealed, Entry(request, *run(write, present(source)))))
                    yield f"the source seals request {request}", with_sender(sealed, write.key, dirty=True)
        if source.sealed:
            entry = source.sealed[0]
            yield "the source commits", with_source(s, values=entry.values, kept=source.kept | {entry[:2]}, sealed=source.sealed[1:])

    def send(self, s, key):
        """Sends the batch in flight. Resending adds nothing to the network unless the tag has changed."""
        sender = s.source.senders[key]
        if sender.in_flight is None or s.rings[0].target != s.rings[-1].target:
            return s
        return with_partition(s, key, batches=s.target[key].batches | {Batch(sender.number, s.rings[0].terms[key], sender.in_flight)})

    def copy(self, s, key):
        sender = s.source.senders[key]
        if s.source.phase in (RETIRED, RESTARTED) or s.rings[0].target is None:
            return
        if sender.dirty and (sender.in_flight is None or self.bug == "a resent batch has newer values"):
            value = (s.source.values if self.bug == "a batch reads the committed value" else present(s.source))[key]
            number = sender.number + (sender.in_flight is None)
            if value == ABSENT and self.bug == "a removal is lost":
                yield f"key {key} is skipped", with_sender(s, key, dirty=False)
            else:
                yield f"batch {key}.{number} is sent", self.send(with_sender(s, key, dirty=False, number=number, in_flight=value), key)
        # A dropped target may still acknowledge anything, because its primaries learn of the drop late.
        if sender.in_flight is not None and (sender.number in s.target[key].acks or s.rings[0].target != s.rings[-1].target):
            dirty = sender.dirty and self.bug != "an acknowledgement cleans a dirty key"
            yield f"the acknowledgement of batch {key}.{sender.number} arrives", with_sender(s, key, dirty=dirty, in_flight=None)

    def partition(self, s, key):
        x, ring = s.target[key], s.rings[-1]
        if ring.switched and not x.knows_switch:
            yield f"partition {key} learns the switch", with_partition(s, key, knows_switch=True)
        if x.uncommitted:
            yield f"partition {key} commits", with_partition(s, key, value=x.uncommitted[0], uncommitted=x.uncommitted[1:])
        if x.knows_switch and self.bug != "batches are applied after the switch":
            return
        for batch in x.batches:
            if batch.term != ring.terms[key] and self.bug != "batches are not tagged with the term":
                continue
            if batch.number > x.highest or (self.bug == "old batch numbers are applied" and not x.uncommitted):
                applied = with_partition(s, key, uncommitted=(*x.uncommitted, batch.value), highest=max(x.highest, batch.number))
                yield f"batch {key}.{batch.number} with tag {batch.term} is applied", applied
            # An earlier batch was acknowledged before this one was made, so only the sender's newest number matters.
            is_safe = not x.uncommitted or self.bug == "acknowledgement before the commit"
            if is_safe and x.highest >= batch.number == s.source.senders[key].number and batch.number not in x.acks:
                yield f"batch {key}.{batch.number} is acknowledged", with_partition(s, key, acks=frozenset({batch.number}))

    def is_ready(self, s):
        return (s.source.phase == FENCED and (not s.source.sealed or self.bug == "the log is not awaited")
                and all(not x.dirty and x.in_flight is None for x in s.source.senders))

    def fence(self, s):
        """An open primary renews permits all the time, which is the worst case."""
        phase = s.source.phase
        if s.lease:
            yield "the predecessor's lease ends", s._replace(lease=False)
        if s.permit and phase != OPEN:
            yield "the permits end", s._replace(permit=False)
        if phase == RETIRED and self.bug == "the retired source grants permits":
            yield "a permit is granted", s._replace(permit=True)
        if phase == OPEN and s.rings[0].target is not None and (not s.lease or self.bug == "the predecessor's lease is not awaited"):
            yield "the source stops granting permits", with_source(s, phase=DRAINING)
        if phase == DRAINING and (not s.permit or self.bug == "permits are not awaited"):
            yield "the source is fenced", with_source(s, phase=FENCED)
        if self.is_ready(s):
            yield "the switch is proposed", with_source(s, phase=PROPOSED)._replace(proposal=s.proposal or len(s.rings) == 1)
        if phase in (DRAINING, FENCED) or (phase == PROPOSED and self.bug == "a timer lifts the fence after the proposal"):
            yield "a timer lifts the fence", with_source(s, phase=OPEN)._replace(permit=True)

    def learn(self, s, epochs):
        """The source's primary adopts a ring, and may skip those before it."""
        known, ring, source = s.rings[0], s.rings[epochs], s.source
        s = s._replace(rings=s.rings[epochs:])
        if source.phase == RESTARTED:
            return s
        if ring.switched:
            return with_source(s, phase=RETIRED)
        is_new_job = ring.target != known.target and self.bug != "the switch ignores the target's id"
        if is_new_job:
            s = with_source(s, senders=scan(present(source)))
        if is_new_job or ring.target is None or source.phase == PROPOSED:
            s = with_source(s, phase=OPEN)._replace(permit=True)
        return functools.reduce(self.send, self.keys, s)

    def decide(self, s, **fields):
        """Adds an epoch. Messages name their target's id, so those of a dropped target are gone with it."""
        proposal = s.proposal and self.bug == "a proposal outlives its epoch"
        s = s._replace(rings=(*s.rings, s.rings[-1]._replace(**fields)), proposal=proposal)
        return s._replace(target=(EMPTY,) * len(self.keys)) if "target" in fields else s

    def epochs(self, s):
        ring = s.rings[-1]
        if s.proposal and not ring.switched:
            yield "the switch is decided", self.decide(s, switched=True)
        for epochs in range(1, len(s.rings)):
            yield f"the source learns {s.rings[epochs]}", self.learn(s, epochs)
        unsettled = any(self.writes[request].is_pop and s.requests[request] != ANSWERED for request, _ in s.source.kept)
        may_drop = not unsettled or self.bug == "the source is dropped while a pop is unsettled"
        if s.source.phase == RETIRED and not ring.dropped and may_drop:
            yield "the source is dropped", self.learn(self.decide(s, dropped=True), len(s.rings))

    def new_source_term(self, s):
        """A surviving entry counts as committed before the failover. The new primary knows the epoch that names it."""
        ring = s.rings[-1]
        if ring.switched:
            keeps_target = self.bug != "a new term drops the target after the switch"
        else:
            keeps_target = self.bug == "a new term keeps the target"
        after = self.decide(s) if keeps_target else self.decide(s, target=ring.target + 1)
        source = Source(s.source.values, s.source.kept, (), RETIRED if ring.switched else OPEN, scan(s.source.values))
        # With the bug, the former primary proposes from the epoch that has deposed it.
        proposal = after.proposal or (self.is_ready(s) and self.bug == "the switch ignores the term")
        reads = not ring.switched
        return after._replace(rings=after.rings[-1:], proposal=proposal, source=source, permit=s.permit or reads, lease=s.lease or reads)

    def faults(self, s):
        ring = s.rings[-1]
        for at, fault in enumerate(() if ring.dropped else s.faults):
            t = s._replace(faults=s.faults[:at] + s.faults[at + 1:])
            if fault == "pause" and not ring.switched:
                yield "the job is paused or resumed", self.decide(t)
            elif fault == "cancel" and not ring.switched:
                yield "the job is cancelled and begun again", self.decide(self.decide(t, target=None), target=ring.target + 1)
            elif fault == "restart" and self.bug == "a restarted primary serves":
                yield "the source's primary restarts", with_source(t, phase=OPEN)
            elif fault == "restart":
                yield "the source's primary restarts", with_source(t, phase=RESTARTED, senders=scan(s.source.values))
            elif fault == "source failover":
                yield "the source gets a new term", self.new_source_term(t)
            elif fault == "target failover":
                for key in self.keys:
                    failed = with_partition(t, key, uncommitted=(), highest=0, knows_switch=ring.switched)
                    yield f"partition {key} gets a new term", self.decide(failed, terms=replaced(ring.terms, key, ring.terms[key] + 1))

    def steps(self, s):
        for actor in (self.coordinators, self.log, self.fence, self.epochs, self.faults):
            yield from actor(s)
        for key in self.keys:
            yield from self.copy(s, key)
            yield from self.partition(s, key)

    def search(self):
        """Returns the visited states, and a shortest trace to a violation or None."""
        queue, came_from = collections.deque([self.start]), {self.start: None}
        while queue:
            before = queue.popleft()
            for step, s in self.steps(before):
                if s in came_from or (s := self.read_everywhere(s)) in came_from:
                    continue
                came_from[s] = (step, before)
                if not holds(s):
                    return came_from, trace_to(s, came_from)
                queue.append(s)
        return came_from, None


def trace_to(s, came_from):
    steps = []
    while came_from[s]:
        step, s = came_from[s]
        steps.append(step)
    return "; ".join(reversed(steps))


def main():
    smallest = {bug: Scenario(1, (POP,), faults) for bug, faults in BUGS.items()}
    for scenario in dict.fromkeys([*SCENARIOS, *smallest.values()]):
        states, trace = Model(scenario, None).search()
        if trace:
            sys.exit(f"the rules allow: {trace}")
        if not any(s.rings[-1].dropped and not s.faults and set(s.requests) == {ANSWERED} for s in states):
            sys.exit(f"the job never ends in {scenario}")
        print(f"{len(states)} states hold")
    for bug, scenario in smallest.items():
        if not (trace := Model(scenario, bug).search()[1]):
            sys.exit(f"the model finds no harm in: {bug}")
        print(f"{bug}: {trace}")


if __name__ == "__main__":
    main()
