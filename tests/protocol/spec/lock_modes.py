#!/usr/bin/env python3
"""Model of lock modes and withdrawals in a sharded bucket (docs/internals/transactions.md). It visits every state.

Two requests read two keys, each in a partition of its own, and change some. One failover and one withdrawal may happen at any
time. A primary may run an older release, which locks exclusively and never upgrades.

    L1  A request begins with shared locks. The prepare upgrades the lock of a changed key.
    L2  An upgrade never waits, because others wait for an attempt that is prepared elsewhere. The attempt restarts instead.
    L3  After a failed upgrade, the request locks the keys that it has changed exclusively.
    L4  A prepare record keeps the shared locks too, and a successor inherits them.
    L5  Only an undecided attempt withdraws.
    L6  An older primary takes a lock that may be upgraded for an exclusive one.

Checked: all reads are current at the decision, a key without an exclusive prepare is current, nothing deadlocks, and no request
fails to upgrade twice. The model must fail without any one of the rules.
"""
import collections
import itertools
import sys

KEYS = (0, 1)
Lock = collections.namedtuple("Lock", "request key exclusive prepared")
Request = collections.namedtuple("Request", "seen decided failed_upgrades")
State = collections.namedtuple("State", "requests locks stored current old may_fail_over may_withdraw")
UNREAD = (None, None)


def put(items, index, value):
    return items[:index] + (value,) + items[index + 1:]


def update(state, who, **fields):
    return state._replace(requests=put(state.requests, who, state.requests[who]._replace(**fields)))


def unlock(state, who):
    return state._replace(locks=frozenset(x for x in state.locks if x.request != who))


def restart(state, who):
    return update(unlock(state, who), who, seen=UNREAD)


def step_at(state, who, key, changes, without):
    """The state after the next step of a request at one partition, or None. The request with the lower number is older."""
    request = state.requests[who]
    own = next((x for x in state.locks if (x.request, x.key) == (who, key)), None)
    others = [x for x in state.locks if x.key == key and x.request != who]
    if request.decided:
        stored = put(state.stored, key, request.seen[key] + 1) if changes else state.stored
        return own and state._replace(locks=state.locks - {own}, stored=stored)
    if request.seen[key] is None:
        exclusive = (changes and request.failed_upgrades > 0 and without != "L3") or (state.old[key] and without != "L6")
        blockers = [x for x in others if exclusive or x.exclusive]
        if blockers:
            yields = request.seen != UNREAD and any(x.request < who and not x.prepared for x in blockers)
            return restart(state, who) if yields else None
        locked = state._replace(locks=state.locks | {Lock(who, key, exclusive, False)})
        return update(locked, who, seen=put(request.seen, key, state.stored[key]))
    if None in request.seen or (own and own.prepared):
        return None
    if not own:
        return restart(state, who)
    if changes and others and not state.old[key] and without != "L1":
        if without == "L2" and all(x.prepared or x.request > who for x in others):
            return None
        assert request.failed_upgrades == 0, "a request can starve"
        return update(restart(state, who), who, failed_upgrades=1)
    return state._replace(locks=state.locks - {own} | {Lock(who, key, changes or state.old[key], True)})


def steps(state, writes, without):
    for who, request in enumerate(state.requests):
        yield from filter(None, (step_at(state, who, key, key in writes[who], without) for key in KEYS))
        if not request.decided and sum(x.request == who and x.prepared for x in state.locks) == len(KEYS):
            assert request.seen == state.current, "a request commits after a stale read"
            current = tuple(state.current[key] + (key in writes[who]) for key in KEYS)
            yield update(state._replace(current=current), who, decided=True)


def faults(state, without):
    for who, request in enumerate(state.requests):
        if state.may_withdraw and (not request.decided or without == "L5"):
            yield (unlock if request.decided else restart)(state, who)._replace(may_withdraw=False)
    for key, old in itertools.product(KEYS, (False, True)) if state.may_fail_over else ():
        inherited = {x._replace(exclusive=x.exclusive or old) for x in state.locks if x.key == key and x.prepared}
        if without == "L4":  # Home still has the vote, but the lock guards no key.
            inherited = {x if x.exclusive else x._replace(key=None) for x in inherited}
        locks = frozenset(x for x in state.locks if x.key != key) | inherited
        yield state._replace(locks=locks, old=put(state.old, key, old), may_fail_over=False)


def explore(without=None):
    """Returns the number of states."""
    count = 0
    for writes in (((0,), (0,)), ((0,), (1,)), ((0,), KEYS), (KEYS, (0,)), (KEYS, KEYS)):  # The keys are interchangeable.
        pending = [State((Request(UNREAD, False, 0),) * 2, frozenset(), (0, 0), (0, 0), (False, False), True, True)]
        visited = set(pending)
        while pending:
            state = pending.pop()
            hidden = {x.key for x in state.locks if x.exclusive and x.prepared}
            assert all(key in hidden or state.stored[key] == state.current[key] for key in KEYS), "a stale value is served"
            following = list(steps(state, writes, without))
            assert following or all(x.decided for x in state.requests), "deadlock"
            fresh = {*following, *faults(state, without)} - visited
            visited |= fresh
            pending += fresh
        count += len(visited)
    return count


def main():
    print(f"{explore()} states hold")
    for rule in ("L1", "L2", "L3", "L4", "L5", "L6"):
        try:
            explore(rule)
        except AssertionError as harm:
            print(f"without {rule}: {harm}")
        else:
            sys.exit(f"the model holds without {rule}")


if __name__ == "__main__":
    main()
