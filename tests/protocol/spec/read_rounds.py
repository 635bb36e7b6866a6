#!/usr/bin/env python3
"""Model of reads across partitions without locks: an accepted round shows the committed state at its start.

Each partition has one key, a log, a primary whose clock has its own rate, and a backup that lags or drops out.
The run fails if the rules allow a wrong read, or if one of them can be omitted. Failovers are left to the simulator.
"""
import collections
import random
import sys

RULES = ["position", "age", "clock rates", "permit", "removal", "prepare", "one round"]
Entry = collections.namedtuple("Entry", "value stamp prepared decides")


class Partition:
    def __init__(self, rate):
        self.rate, self.log, self.commit_times = rate, [Entry(None, 0, False, {})], [0]
        self.at_backup, self.permit_ends, self.known = 0, 0, 0

    @property
    def committed(self):
        return len(self.commit_times) - 1

    def append(self, **fields):
        self.log.append(self.log[-1]._replace(**{"decides": {}, **fields}))
        index = len(self.log) - 1
        while self.committed < index:
            yield


class Model:
    def __init__(self, seed, omitted):
        self.dice, self.omitted, self.now, self.accepted, self.wrong = random.Random(seed), omitted, 0, 0, 0
        self.partitions = [Partition(self.dice.choice((0.75, 1.35))) for _ in range(2)]
        self.state = dict.fromkeys(self.partitions)

    def writer(self):
        while True:
            home, other = self.dice.sample(self.partitions, 2)
            value, changed = self.dice.choice((None, self.now)), self.dice.choice(([home], [home, other]))
            if other in changed:
                yield from other.append(prepared=True)
            yield from home.append(value=value, stamp=len(home.log), decides=dict.fromkeys(changed, value))
            if other in changed:
                yield from other.append(value=value, stamp=len(other.log), prepared=False)
            yield from range(self.dice.randrange(8))

    def answer(self, x, known, at_backup, began):
        """The entry that a replica shows, or None if the replica or the coordinator rejects it."""
        entry = x.log[x.at_backup if at_backup else -1]
        stamp = 0 if entry.value is None and self.omitted == "removal" else entry.stamp
        is_old = stamp <= (x.known if self.omitted == "position" else known)
        if not at_backup:
            if stamp <= x.committed:
                margin = {"age": 0, "clock rates": 1}.get(self.omitted, 1.42)
                is_old |= (self.now - x.commit_times[stamp]) * x.rate > (self.now - began) * margin
            x.known = x.committed
            if x.at_backup >= x.committed:
                x.permit_ends = self.now + 10
        return entry if is_old and (not entry.prepared or self.omitted == "prepare") else None

    def reader(self):
        values = {}
        while True:
            began, expected = self.now, dict(self.state)
            plan = [(x, x.known, self.dice.random() < 0.5 and (began < x.permit_ends or self.omitted == "permit")) for x in self.partitions]
            for x, known, at_backup in plan:
                yield from range(self.dice.randrange(1, 8))
                if entry := self.answer(x, known, at_backup, began):
                    values.setdefault(x, entry.value)
            if len(values) == len(plan):
                self.accepted += 1
                self.wrong += values != expected
            if len(values) == len(plan) or self.omitted != "one round":
                values = {}

    def run(self):
        clients = [self.writer(), self.reader(), self.reader()]
        while self.now < 2000:
            self.now += 1
            x, step = self.dice.choice(self.partitions), self.dice.random()
            if step < 0.1:
                x.at_backup = len(x.log) - 1
            elif step < 0.4 and x.committed < (x.at_backup if self.now < x.permit_ends else len(x.log) - 1):
                x.commit_times.append(self.now)
                self.state.update(x.log[x.committed].decides)
            else:
                next(self.dice.choice(clients))
        return self


def main():
    runs = [Model(seed, None).run() for seed in range(100)]
    if any(x.wrong or not x.accepted for x in runs):
        sys.exit("the rules allow a wrong read, or no read at all")
    for rule in RULES:
        if not any(Model(seed, rule).run().wrong for seed in range(100)):
            sys.exit(f"the rule '{rule}' is not needed")


if __name__ == "__main__":
    main()
