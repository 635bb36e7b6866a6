"""A model of a cursor that follows the changes of one strong partition. Usage: strong_changes.py [RUNS]

A primary appends writes and flushes, commits them, and trims its log. A failover rolls back entries that were not committed, and a forced
epoch also some that were. A consumer lists the keys, follows the log, and keeps a copy. The log has names only, so it is given states.

Promises: at the end of the feed the copy equals the partition, or the consumer was told to begin again. It is given only committed
states, and no key goes back in time. The model runs with all rules, and then without each one, which must break a promise:

  committed  A key whose newest write is not committed is not given; the reply ends before it.
  wait       Nor is that key skipped: a rollback would remove the only later entry that names it.
  seen       A state can be newer than the cursor's position. So the cursor also has the commit position of its last reply, and the
             consumer begins again if the log no longer has that entry.
  behind     If entries after the position have left the log, the consumer begins again.
  anchor     The position is fixed before the listing begins, not when it ends.
  flush      A committed flush is given before anything else, and the entries before it are skipped.
"""
from __future__ import annotations

import random
import sys
from dataclasses import dataclass, field
from typing import NamedTuple

RULES = ("committed", "wait", "seen", "behind", "anchor", "flush")
KEYS = "abcd"


class Entry(NamedTuple):
    term: int
    key: str | None  # None is a flush.
    value: int | None  # None is a delete. The feed does not read values from the log.


@dataclass
class Partition:
    log: list[Entry] = field(default_factory=lambda: [Entry(0, None, None)])  # An index is a position.
    committed: int = 0
    trimmed: int = 0
    term: int = 1

    def last_write(self, key: str, upto: int) -> int:
        return max(i for i, x in enumerate(self.log[:upto + 1]) if x.key in (key, None))

    def values(self) -> dict[str, int]:
        newest = {key: self.log[self.last_write(key, self.committed)].value for key in KEYS}
        return {key: value for key, value in newest.items() if value is not None}

    def fail_over(self, last_kept: int) -> None:
        del self.log[last_kept + 1:]
        self.committed, self.term = last_kept, self.term + 1


@dataclass
class Consumer:
    rules: set[str]
    after: int = 0
    seen: tuple[int, int] = (0, 0)  # An index and its term.
    unlisted: str = ""
    copy: dict[str, int] = field(default_factory=dict)
    written_at: dict[str, int] = field(default_factory=dict)  # For the check: the position of each key's last item.
    restarts: int = -1
    is_wrong: bool = False

    def begin(self, source: Partition) -> None:
        self.after, self.unlisted, self.copy, self.written_at = source.committed, KEYS, {}, {}
        self.seen = source.committed, source.log[source.committed].term
        self.restarts += 1

    def apply(self, key: str, source: Partition, at: int) -> None:
        self.is_wrong |= at > source.committed or at < self.written_at.get(key, 0)
        self.written_at[key] = at
        self.copy.pop(key, None)
        if (value := source.log[at].value) is not None:
            self.copy[key] = value

    def take_key(self, key: str, source: Partition) -> bool:
        """Returns False if the reply ends before this key."""
        at = source.last_write(key, len(source.log) - 1)
        if at <= source.committed or "committed" not in self.rules:
            self.apply(key, source, at)
        return at <= source.committed or not {"committed", "wait"} <= self.rules

    def poll(self, source: Partition) -> bool:
        """Takes one item. Returns False at the end of the feed."""
        index, term = self.seen
        if index >= len(source.log) or source.log[index].term != term or ("behind" in self.rules and self.after < source.trimmed):
            self.begin(source)
            return True
        self.after = max(self.after, source.trimmed)
        news = range(self.after + 1, source.committed + 1)
        flushes = [i for i in news if source.log[i].key is None]
        if flushes and ("flush" in self.rules or (flushes[0] == news[0] and not self.unlisted)):
            self.after, self.unlisted = flushes[-1 if "flush" in self.rules else 0], ""
            for key in KEYS:
                self.apply(key, source, self.after)
        elif self.unlisted:
            if self.take_key(self.unlisted[0], source):
                self.unlisted = self.unlisted[1:]
            if not self.unlisted and "anchor" not in self.rules:
                self.after = source.committed
        elif not news:
            return False
        elif self.take_key(str(source.log[news[0]].key), source):
            self.after = news[0]
        index = source.committed if "seen" in self.rules else self.after
        self.seen = index, source.log[index].term
        return True


def run(seed: int, rules: set[str], has_losses: bool = True) -> tuple[bool, int]:
    """Returns whether the promises held, and how often the consumer began again."""
    dice, source, consumer = random.Random(seed), Partition(), Consumer(rules)
    begins = dice.randrange(20)
    for now in range(dice.randrange(20, 80)):
        step = dice.choices(("write", "flush", "commit", "poll", "fail over", "force", "trim"), (6, 0.3, 3, 8, 1, 0.3, 0.3))[0]
        if now == begins:
            consumer.begin(source)
        elif step == "write":
            source.log.append(Entry(source.term, dice.choice(KEYS), dice.choice((now, now, None))))
        elif step == "flush":
            source.log.append(Entry(source.term, None, None))
        elif step == "commit":
            source.committed = dice.randrange(source.committed, len(source.log))
        elif step == "poll" and now > begins:
            consumer.poll(source)
        elif step == "fail over":
            source.fail_over(dice.randrange(source.committed, len(source.log)))
        elif step == "force" and has_losses:
            source.fail_over(dice.randint(source.trimmed, source.committed))
        elif step == "trim" and has_losses:
            source.trimmed = dice.randint(source.trimmed, source.committed)
    source.committed = len(source.log) - 1
    while consumer.poll(source):
        pass
    return consumer.copy == source.values() and not consumer.is_wrong, consumer.restarts


if __name__ == "__main__":
    seeds = range(int(sys.argv[1]) if len(sys.argv) > 1 else 2000)
    broken = sum(not run(seed, set(RULES))[0] for seed in seeds)
    needless = sum(run(seed, set(RULES), has_losses=False)[1] for seed in seeds)
    print(f"all rules: {broken} of {len(seeds)} runs break a promise; {needless} restarts without a forced epoch or a trimmed log")
    found = [sum(not run(seed, set(RULES) - {rule})[0] for seed in seeds) for rule in RULES]
    for rule, count in zip(RULES, found):
        print(f"without {rule}: {count}")
    sys.exit(broken > 0 or needless > 0 or 0 in found)
