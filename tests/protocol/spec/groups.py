"""A model of requests that share an attempt (docs/internals/transactions.md, "Groups").

Each request increments one counter and returns its value. The search visits every order of sending, resending, grouping, giving up,
committing and failing over. Locks and two-phase commit are taken as correct: one attempt at a time has the counter, and it takes effect
when its entry at home is committed. The rules must keep the invariant, and each must be needed.
"""
import collections
import sys

REQUESTS = range(3)
FAULTS_MAX = 2  # Resent copies, inquiries and failovers together.
BUGS = ["one reply per group", "group replies early", "given-up member commits", "retry follows hint", "copy joins twice",
        "members read the fetched value", "served member keeps waiting"]
NOT_RUN = 0

# `homes` and `told` have an item per request. `waiting` has pairs of home and request, and `group` has a home and its members.
# `entry` is uncommitted. Like `log`, it has a Write for each member.
State = collections.namedtuple("State", "homes told hint waiting group entry log faults")
Write = collections.namedtuple("Write", "home request value is_kept")


def replaced(items, index, value):
    return (*items[:index], value, *items[index + 1:])


def tell(s, request, value):
    return s if s.told[request] is not None else s._replace(told=replaced(s.told, request, value))


def tell_all(s, writes):
    for write in writes:
        s = tell(s, write.request, write.value)
    return s


def kept(writes, home, request):
    return [w for w in writes if (w.home, w.request) == (home, request) and w.is_kept]


def receive(s, home, request, bug):
    s = s._replace(homes=replaced(s.homes, request, home))
    if kept(s.log + s.entry, home, request):
        return tell_all(s, kept(s.log, home, request))
    if (home, request) in s.waiting and bug != "copy joins twice":
        return s
    return s._replace(waiting=(*s.waiting, (home, request)))


def give_up(s, home, request, bug):
    if s.group and request in s.group[1] and bug != "given-up member commits":
        s = s._replace(group=None)
    return tell(s._replace(waiting=tuple(x for x in s.waiting if x != (home, request))), request, NOT_RUN)


def decide(s, bug):
    home, members = s.group
    before = s.log[-1].value if s.log else 0
    entry = tuple(Write(home, request, before + 1 + (0 if bug == "members read the fetched value" else i),
                        i == 0 or bug != "one reply per group") for i, request in enumerate(members))
    served = members[:1] if bug == "served member keeps waiting" else members
    s = s._replace(group=None, entry=entry, waiting=tuple(x for x in s.waiting if x[0] != home or x[1] not in served))
    return tell_all(s, entry) if bug == "group replies early" else s


def faults(s, bug):
    for request, home in enumerate(s.homes):
        if home is not None and s.told[request] is None:
            yield receive(s, s.hint if bug == "retry follows hint" else home, request, bug)
    for home, request in s.waiting:
        yield give_up(s, home, request, bug)
    for survivors in (s.entry, ()):
        yield s._replace(waiting=(), group=None, entry=(), log=s.log + survivors)


def steps(s, bug):
    yield s._replace(hint=1 - s.hint)
    if None in s.homes:
        yield receive(s, s.hint, s.homes.index(None), bug)
    if s.entry:
        yield tell_all(s._replace(entry=(), log=s.log + s.entry), s.entry)
    elif s.group:
        yield decide(s, bug)
        yield s._replace(group=None)  # The attempt yields, or the group is cut or disbanded.
    else:
        for home in (0, 1):
            line = tuple(request for at, request in s.waiting if at == home and not kept(s.log, home, request))
            yield from (s._replace(group=(home, line[:size + 1])) for size in range(len(line)))
    if s.faults < FAULTS_MAX:
        yield from faults(s._replace(faults=s.faults + 1), bug)


def holds(s):
    """A request runs at most once. Its reply is its place in the committed log, or says truly that it has not run."""
    for request, told in enumerate(s.told):
        places = [i + 1 for i, write in enumerate(s.log) if write.request == request]
        if len(places) > 1 or (told is not None and places != ([] if told == NOT_RUN else [told])):
            return False
    return True


def find_violation(bug):
    unset = (None,) * len(REQUESTS)
    queue = collections.deque([State(unset, unset, 0, (), None, (), (), 0)])
    seen = set(queue)
    while queue:
        s = queue.popleft()
        if not holds(s):
            return s
        fresh = set(steps(s, bug)) - seen
        seen |= fresh
        queue.extend(fresh)
    return None


def main():
    if violation := find_violation(None):
        sys.exit(f"the rules allow {violation}")
    if harmless := [bug for bug in BUGS if not find_violation(bug)]:
        sys.exit(f"the model finds no harm in: {', '.join(harmless)}")


if __name__ == "__main__":
    main()
