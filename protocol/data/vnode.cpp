#include "protocol/data/vnode.hpp"

#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/data/past.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol {

namespace {

/// The earliest time at which an expiring value may be removed. Nothing: it never expires, or does so beyond the range
/// of timestamps.
std::optional<timestamp> due_at(timestamp written, expiry_ms expires_at) {
  constexpr auto last_ms = to_micros(UINT64_MAX) / 1000;
  if (expires_at == 0 || expires_at > last_ms)
    return std::nullopt;
  return std::max(written, from_micros(expires_at * 1000));
}

std::optional<timestamp> due_of(const lww_view& x) {
  return x.tombstone ? std::optional{x.time} : due_at(x.time, x.expires_at);
}

/// An emptied sibling stores its deadline in seconds. Read as milliseconds, that is a time in 1970, so the sibling has
/// expired on every clock. Its removal still waits for the real deadline, before which a renewal may have been made.
constexpr expiry_ms ms_per_second = 1000, emptied_expiry_max = UINT32_MAX;

template <class Bytes>
expiry_ms deadline_of(const basic_sibling<Bytes>& x) {
  return x.value.empty() && x.expires_at <= emptied_expiry_max ? x.expires_at * ms_per_second : x.expires_at;
}

template <class Bytes>
std::optional<timestamp> due_of(const basic_sibling<Bytes>& x) {
  return due_at(x.last_write().time, deadline_of(x));
}

/// Queues the times at which an object's tombstone, expired values and past may be removed. Each sibling has its own
/// expiry. An object without siblings is due at once (0), and goes as soon as the clock covers its `seen`.
void add_tombstone_due(vnode_id id, conflict_rule rule, std::string_view key, std::string_view object,
                       vnode_sink& sink) {
  if (rule == conflict_rule::lww) {
    auto x = skim_lww(object);
    if (auto due = x ? due_of(*x) : std::nullopt)
      sink.add_due(id, *due, key);
    if (x && !x->past.empty())
      sink.add_due_past(id, newest_of_past(x->past), key);
    return;
  }
  auto x = view_siblings(object);
  if (!x)
    return;
  if (!x->past.empty())
    sink.add_due_past(id, newest_of_past(x->past), key);
  if (x->siblings.empty() || !x->amendments.empty())
    sink.add_due(id, 0, key);
  for (const auto* list : {&x->siblings, &x->amendments})
    for (const auto& s : *list)
      if (auto due = due_of(s))
        sink.add_due(id, *due, key);
}

/// The dots that a write to a siblings bucket replaces. A client can send any context, so this replica's dots from `id`
/// on are removed from it. Otherwise those future writes would count as replaced when they arrive.
dot_clock replaced_by(const dot& id, const dot_clock* context) {
  if (context == nullptr)
    return {};
  auto replaced = *context;
  if (replaced.highest(id.replica) >= id.counter) {
    dot_clock not_yet;
    not_yet.add(dot_range{id.replica, id.counter, counter_max});
    replaced.subtract(not_yet);
  }
  return replaced;
}

/// Adds a remove to its own past, because a siblings object has no other record of its dot and time.
std::string with_remove(std::string_view encoded, vnode_id where, std::string_view key, const dot& id, timestamp time) {
  auto all = past::decode(encoded).value_or(past{});
  all.add(where, key, id, time);
  return all.encode();
}

/// Joins two replicas' registers. A register is dropped if the other replica knows its dot and does not hold it. A
/// replica that knows the newer dot but holds the older register has closed that write as lost (vnode::close).
std::string surviving_register(std::string_view a, const dot_clock& a_clock, std::string_view b,
                               const dot_clock& b_clock) {
  auto x = decode_lww(a), y = decode_lww(b);
  if (x && y) {
    if (x->id == y->id)
      return std::string{a};
    auto a_wins = wins(*x, *y);
    auto lost = a_wins ? b_clock.contains(x->id) : a_clock.contains(y->id);
    return std::string{a_wins != lost ? a : b};
  }
  auto survives = (x && !b_clock.contains(x->id)) || (y && !a_clock.contains(y->id));
  return survives ? std::string{x ? a : b} : std::string{};
}

} // namespace

vnode::vnode(vnode_id id, conflict_rule rule, replica_id self, dot_clock clock, uint64_t counter)
    : id_(id), rule_(rule), self_(self), clock_(std::move(clock)), counter_(counter) {
  assert(self != 0);
}

vnode::given vnode::give(const write_intent& write, timestamp time, vnode_sink& sink) {
  // Continue after the highest own counter, not after the base: a dot that a peer sent back must not be used again.
  given result{{self_, counter() + 1}, {}};
  assert(valid(result.id));
  auto expires_at = write.remove ? 0 : write.expires_at;
  if (rule_ == conflict_rule::lww) {
    result.delta = encode_lww({time, result.id, expires_at, write.remove, write.value, write.past, write.amends});
  } else {
    siblings_view delta{{}, replaced_by(result.id, write.context), std::string{write.past}};
    for (const auto& s : write.amended_siblings)
      delta.siblings.push_back({s.id, s.time, expires_at, s.value, {time, result.id}});
    if (!write.remove && delta.siblings.empty())
      delta.siblings.push_back({result.id, time, expires_at, write.value});
    else if (write.remove && write.for_sessions && !planted(bug::remove_unseen))
      delta.past = with_remove(write.past, vnode_at(id_), write.key, result.id, time);
    result.delta = encode_siblings(delta);
  }
  enter(result.id, write.key, result.delta, sink);
  return result;
}

vnode::standing vnode::standing_of(std::string_view read, std::string_view stored, uint64_t now_ms) const {
  if (planted(bug::amends_replaced))
    return standing::current;
  if (rule_ == conflict_rule::siblings) {
    auto wanted = *view_siblings(read);
    auto here = view_siblings(stored).value_or(siblings_view{});
    for (const auto& s : wanted.siblings) {
      const auto* own = first_where(here.siblings, [&s](const sibling_view& x) { return x.id == s.id; });
      if (own == nullptr ? clock_.contains(s.id) || here.seen.contains(s.id)
                         : s.amended_by < own->amended_by && expired(own->expires_at, now_ms))
        return standing::replaced;
      if (expired((own != nullptr && planted(bug::stale_copy_overrules) ? *own : s).expires_at, now_ms))
        return standing::gone;
    }
    return standing::current;
  }
  auto wanted = *decode_lww(read);
  auto own = decode_lww(stored);
  // A replica purges a tombstone only once it has all amendments of the value, but may purge an expired value earlier.
  if (!own)
    return clock_.contains(wanted.id) ? standing::gone : standing::unknown;
  if (wins(*own, wanted) && (wanted.place() < own->place() || own->tombstone || expired(own->expires_at, now_ms)))
    return standing::replaced;
  return expired((planted(bug::stale_copy_overrules) ? *own : wanted).expires_at, now_ms) ? standing::gone
                                                                                          : standing::current;
}

/// True if this dot is acceptable from a peer. After a restore from a backup, peers may send unknown dots of this
/// replica, which must not be used again. Very high ones are refused, so that no peer can exhaust the counter.
bool vnode::nameable(const dot& d) const { return valid(d) && (d.replica != self_ || d.counter <= counter_max / 2); }

bool vnode::accepts(const dot& id, std::string_view delta) const {
  if (!nameable(id))
    return false;
  if (rule_ == conflict_rule::lww) {
    auto x = decode_lww(delta);
    return x && x->id == id;
  }
  if (rule_ == conflict_rule::crdt)
    return convergent::is_delta_of(delta, id) && convergent::causes::decode(convergent::past_in(delta));
  auto x = view_siblings(delta);
  if (!x || !x->amendments.empty() || any_of(x->siblings, [&id](const auto& s) { return s.last_write().id != id; }))
    return false;
  return has_amended_siblings(delta) ? x->seen.empty() : !x->seen.contains(id);
}

bool vnode::apply(const dot& id, std::string_view key, std::string_view delta, vnode_sink& sink) {
  if (clock_.contains(id) || !accepts(id, delta))
    return false;
  enter(id, key, delta, sink);
  return true;
}

void vnode::enter(const dot& id, std::string_view key, std::string_view delta, vnode_sink& sink) {
  // The stored object no longer names the known siblings that were replaced, so a merge must not add them again.
  std::string operand;
  if (rule_ == conflict_rule::siblings && has_amended_siblings(delta))
    delta = operand = encode_siblings(without_known(*decode_siblings(delta), clock_));
  sink.merge(id_, key, delta);
  sink.log(id_, id, key);
  add_tombstone_due(id_, rule_, key, delta, sink);
  clock_.add(id);
}

/// The merge operand for a page, which is empty if there is nothing to merge. @returns nothing for an invalid page.
std::optional<std::string> vnode::page_operand(const key_page& page, const dot_clock& arriving) const {
  if (page.key.empty())
    return std::string{};
  auto accounted_for = [&](const dot& d) { return clock_.contains(d) || arriving.contains(d); };
  if (rule_ == conflict_rule::lww) {
    if (page.object.empty())
      return std::string{};
    auto x = decode_lww(page.object);
    if (!x || !accounted_for(x->id))
      return std::nullopt;
    if (planted(bug::repair_restamps))
      return encode_lww({x->time + from_micros(1'000'000), x->id, x->expires_at, x->tombstone, x->value});
    // A known write is stored here, has lost to a newer one, or was a tombstone that has been purged.
    return clock_.contains(x->id) ? std::string{} : page.object;
  }
  auto x = decode_siblings(page.object);
  auto is_accounted_for = [&](const sibling& s) { return accounted_for(s.last_write().id); };
  if (!x || !x->seen.covers(arriving) || !x->amendments.empty() || !all_of(x->siblings, is_accounted_for))
    return std::nullopt;
  return encode_siblings(without_known(std::move(*x), clock_));
}

size_t vnode::apply_page(const key_page& page, vnode_sink& sink, convergent::stored_key* stored) {
  dot_clock arriving;
  for (const auto& d : page.dots) {
    if (!nameable(d))
      return 0;
    if (!clock_.contains(d))
      arriving.add(d);
  }
  if (arriving.empty())
    return 0;
  if (stored != nullptr)
    return apply_convergent_page(page, arriving, *stored, sink);
  // The operand is computed before the page's dots enter the clock.
  auto operand = page_operand(page, arriving);
  if (!operand)
    return 0;
  size_t added = 0;
  for (const auto& d : page.dots)
    if (!planted(bug::clock_skipped) && clock_.add(d)) {
      sink.log(id_, d, page.key);
      ++added;
    }
  if (!operand->empty() && !planted(bug::clock_ahead)) {
    sink.merge(id_, page.key, *operand);
    add_tombstone_due(id_, rule_, page.key, *operand, sink);
  }
  return planted(bug::clock_skipped) ? page.dots.size() : added;
}

size_t vnode::close(const dot_clock& lost, vnode_sink& sink) {
  size_t closed = 0;
  for (const auto& r : lost.missing_from(clock_)) {
    for (auto n = r.first; n <= r.last && r.replica != self_; ++n) {
      sink.log(id_, {r.replica, n}, {});
      ++closed;
    }
    if (r.replica != self_)
      clock_.add(r);
  }
  return closed;
}

bool vnode::adopt(std::string_view key, std::string_view object, vnode_sink& sink) const {
  if (!digest(object) || object.empty())
    return false;
  sink.replace(id_, key, object);
  add_tombstone_due(id_, rule_, key, object, sink);
  return true;
}

std::optional<std::string> vnode::joined(std::string_view mine, std::string_view theirs,
                                         const dot_clock& their_clock) const {
  if (!digest(mine) || !digest(theirs))
    return std::nullopt;
  if (rule_ == conflict_rule::lww)
    return surviving_register(mine, clock_, theirs, their_clock);
  if (rule_ == conflict_rule::crdt)
    return joined_convergent(mine, theirs, their_clock);
  auto expanded = [](std::string_view stored, const dot_clock& clock) {
    return expand(stored.empty() ? siblings_object{} : *decode_siblings(stored), clock);
  };
  auto both = expanded(mine, clock_);
  join(both, expanded(theirs, their_clock));
  auto known = clock_;
  known.join(their_clock);
  strip(both, known);
  return both.empty() ? std::string{} : encode_siblings(both);
}

std::set<timestamp> vnode::due_times(std::string_view stored) const {
  struct time_sink final : vnode_sink {
    void merge(vnode_id, std::string_view, std::string_view) override {}
    void replace(vnode_id, std::string_view, std::string_view) override {}
    void log(vnode_id, const dot&, std::string_view) override {}
    void add_due(vnode_id, timestamp due, std::string_view) override { times.insert(due); }
    std::set<timestamp> times;
  } sink;
  if (rule_ == conflict_rule::crdt)
    add_convergent_dues({}, stored, sink);
  else
    add_tombstone_due(id_, rule_, {}, stored, sink);
  return std::move(sink.times);
}

cleanup vnode::clean(std::string_view stored, timestamp due, timestamp horizon, uint64_t expired_ms,
                     timestamp settled) const {
  cleanup result;
  auto past_due = newest_of_past(past_of(stored)); // 0: it has none.
  if (rule_ == conflict_rule::lww) {
    auto x = decode_lww(stored);
    if (x && past_due > settled) {
      result.settled = due != past_due && due_of(*x) != due;
      result.past_stays = due == past_due;
      return result;
    }
    if (past_due != 0) {
      result.replace = without_past(stored);
      x = decode_lww(*result.replace);
    }
    // Another write has won meanwhile; if it leaves a tombstone, it has a due entry of its own.
    result.settled = !x || due_of(*x) != due;
    auto gone = x && (x->tombstone || expired(x->expires_at, expired_ms));
    if (result.settled || !gone || x->time > horizon || !clock_.contains(x->id))
      return result;
    result.erase = result.settled = true;
    result.expired = !x->tombstone;
    return result;
  }
  auto x = decode_siblings(stored);
  if (!x)
    return result;
  if (past_due <= settled) {
    x->past.clear();
  } else if (auto all = past::decode(x->past)) { // The past of a busy key is never settled as a whole.
    auto before = all->writes();
    all->forget(settled);
    if (2 * all->writes() < before)
      x->past = all->encode();
  }
  result.past_stays = !x->past.empty() && due == past_due;
  auto had_values = !x->siblings.empty();
  std::erase_if(x->siblings, [&](const sibling& s) {
    return expired(deadline_of(s), expired_ms) && clock_.contains(s.id) && s.amended_by.time <= horizon;
  });
  x->amendments.clear();
  strip(*x, clock_);
  result.erase = x->empty();
  result.expired = had_values && x->siblings.empty();
  // The due entry stays while a sibling or the past still needs it, and while an object without siblings has dots in
  // `seen` that the clock lacks.
  result.settled = result.erase || (!x->siblings.empty() && (x->past.empty() || due != past_due) &&
                                    none_of(x->siblings, [due](const sibling& s) { return due_of(s) == due; }));
  if (!result.erase) {
    auto bytes = encode_siblings(*x);
    if (bytes != stored)
      result.replace = std::move(bytes);
  }
  return result;
}

std::optional<std::string> vnode::emptied(std::string_view stored, uint64_t now_ms) const {
  auto has_changed = false;
  auto empty = [&](auto& x, expiry_ms long_ago) {
    if (x.value.empty() || !expired(x.expires_at, now_ms))
      return;
    x.value = {};
    x.expires_at = long_ago;
    has_changed = true;
  };
  std::string object;
  if (auto x = rule_ == conflict_rule::lww ? decode_lww(stored) : std::nullopt) {
    empty(*x, 1);
    object = has_changed ? encode_lww(*x) : "";
  } else if (auto all = view_siblings(stored)) {
    for (auto& s : all->siblings)
      empty(s, (s.expires_at + ms_per_second - 1) / ms_per_second);
    object = has_changed ? encode_siblings(*all) : "";
  }
  return has_changed ? std::optional{std::move(object)} : std::nullopt;
}

std::optional<std::string> vnode::expanded(std::string_view stored, const dot_clock* unwritten,
                                           bool with_periods) const {
  if (rule_ == conflict_rule::lww) {
    if (!stored.empty() && !decode_lww(stored))
      return std::nullopt;
    return std::string{stored};
  }
  if (rule_ == conflict_rule::crdt)
    return expanded_convergent(stored, unwritten, with_periods);
  auto x = stored.empty() ? siblings_view{} : view_siblings(stored);
  if (!x)
    return std::nullopt;
  x->amendments.clear();
  for (const auto& s : x->siblings) // An amendment can bring a sibling before its own write arrives.
    if (s.is_amended()) {
      x->seen.add(s.id);
      x->seen.add(s.amended_by.id);
    }
  if (unwritten != nullptr) {
    auto written = clock_;
    written.subtract(*unwritten);
    for (const auto& s : x->siblings) // A sibling may have reached the store since, and is then seen.
      written.add(s.id);
    x->seen.join(written);
    return encode_siblings(*x);
  }
  x->seen.join(clock_); // There is no need to strip first, because the whole clock is added.
  if (planted(bug::context_of_maxima))
    for (const auto& r : clock_.ranges())
      x->seen.add(dot_range{r.replica, 1, r.last});
  return encode_siblings(*x);
}

std::optional<uint64_t> vnode::digest(std::string_view stored) const {
  if (stored.empty())
    return 0;
  if (rule_ == conflict_rule::lww) {
    auto x = decode_lww(stored);
    return x ? std::optional{digest_lww(x)} : std::nullopt;
  }
  if (rule_ == conflict_rule::crdt)
    return convergent::digest(stored);
  auto x = view_siblings(stored);
  return x ? std::optional{digest_siblings(*x)} : std::nullopt;
}

size_t vnode::sibling_count(std::string_view stored) const {
  if (rule_ == conflict_rule::lww) {
    auto x = decode_lww(stored);
    return x && !x->tombstone ? 1 : 0;
  }
  if (rule_ == conflict_rule::crdt)
    return convergent::upkeep_of(stored).has_content ? 1 : 0;
  auto x = view_siblings(stored);
  return x ? x->siblings.size() : 0;
}

} // namespace crema::protocol
