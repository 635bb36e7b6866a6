#include "protocol/modes/strong/transactions/lock_table.hpp"

#include "base/pause_point.hpp"
#include "base/tunable.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

template <class Visit>
bool lock_table::any_overlapping(const std::string& name, const Visit& visit) const {
  if (name.empty())
    return any_of(locks_, [&](const auto& x) { return visit(x.second); });
  auto found = locks_.find(name);
  return (found != locks_.end() && visit(found->second)) ||
         (!locks_.empty() && locks_.begin()->first.empty() && visit(locks_.begin()->second));
}

template <class Visit>
bool lock_table::any_blocker(const owner& who, const Visit& visit) const {
  const auto& wanted = owners_.at(who).wanted;
  return any_of(wanted, [&](const std::string& name) {
    auto is_exclusive = locks_.at(name).waiters.at(who);
    return any_overlapping(name, [&](const lock& x) {
      for (const auto& [other, has_exclusive] : x.holders) {
        if (!is_exclusive && !has_exclusive) // So all holders share it.
          break;
        auto conflicts = who.is_local() ? is_exclusive || owners_.at(other).is_prepared : other.attempt != who.attempt;
        if (conflicts && visit(other, true))
          return true;
      }
      for (auto ahead = x.waiters.begin(); !who.is_local() && ahead != x.waiters.end() && ahead->first < who; ++ahead)
        if ((is_exclusive || ahead->second) && visit(ahead->first, false))
          return true;
      return false;
    });
  });
}

void lock_table::check(const std::string& name, bool writes) const {
  if (name.empty() && !writes && planted(bug::prepared_key_listed))
    return;
  auto conflicts = [&](const modes::value_type& holder) {
    const auto& [other, is_exclusive] = holder;
    return other.attempt != acting_ && (writes ? is_exclusive || !planted(bug::shared_lock_ignored)
                                               : is_exclusive && owners_.at(other).is_prepared);
  };
  auto has_conflict = [&](const lock& x) {
    return !x.holders.empty() && (writes || x.holders.begin()->second) && // Otherwise all holders share it.
           any_of(x.holders, conflicts);
  };
  if (any_overlapping(name, has_conflict))
    throw lock_conflict{name.empty() ? lock_set{{}, true, !writes} : lock_set{{name}, false, !writes}};
}

bool lock_table::has_holder(const std::string& key) const {
  auto has_other = [this](const lock& x) {
    return x.holders.size() > 1 || (!x.holders.empty() && x.holders.begin()->first.attempt != acting_);
  };
  return (any_overlapping(key, has_other) || is_own(key)) && !planted(bug::locked_key_expires);
}

bool lock_table::is_own(const std::string& key) const {
  auto found = locks_.find(key);
  return found != locks_.end() &&
         any_of(found->second.holders, [this](const auto& x) { return x.first.attempt == acting_; });
}

void lock_table::request(const owner& who, const lock_set& locks, bool holds_nothing) {
  while (releasing_.contains(who)) // A late copy of its first call has arrived.
    release(who);
  auto& x = owners_[who];
  x.holds_nothing = holds_nothing;
  x.has_waited = x.is_called = false;
  auto holds = [&](const std::string& name, bool is_shared) {
    return x.held.contains(name) && (is_shared || locks_.at(name).holders.at(who));
  };
  auto want = [&](const std::string& name, bool is_shared) {
    pause_point();
    if (holds(name, is_shared))
      return;
    auto holds_all = holds("", is_shared);
    auto& one = locks_[name];
    (holds_all ? one.holders : one.waiters)[who] |= !is_shared;
    (holds_all ? x.held : x.wanted).insert(name);
    any_overlapping(name, [&](const lock& other) { // Younger waiters may have to yield now.
      mark_undecided(other.waiters.upper_bound(who), other.waiters.end());
      return false;
    });
  };
  for (const auto& key : locks.keys)
    want(key, locks.shared);
  for (const auto& key : locks.upgradable)
    want(key, true);
  if (locks.whole_partition)
    want("", locks.shared);
  undecided_.insert(who);
}

std::vector<lock_table::verdict> lock_table::take_verdicts() {
  std::vector<verdict> all;
  if (!releasing_.empty())
    release(owner{*releasing_.begin()});
  while (!undecided_.empty() || !changed_.empty()) {
    for (const auto& name : std::exchange(changed_, {}))
      any_overlapping(name, [this](const lock& x) {
        mark_undecided(x.waiters.begin(), x.waiters.end());
        return false;
      });
    for (const auto& who : std::exchange(undecided_, {}))
      decide(who, all);
  }
  return all;
}

/// The attempts behind an exclusive waiter cannot be granted, and were marked for yielding when that one arrived.
void lock_table::mark_undecided(modes::const_iterator waiter, modes::const_iterator end) {
  for (auto is_behind = false; waiter != end; ++waiter) {
    if (!is_behind || waiter->first.is_local())
      undecided_.insert(waiter->first);
    is_behind = is_behind || waiter->second;
  }
}

void lock_table::decide(const owner& who, std::vector<verdict>& out) {
  auto& x = owners_.at(who);
  if (x.is_called)
    return;
  auto may_wait =
      x.holds_nothing || planted(bug::younger_attempt_waits) || (x.has_waited && planted(bug::overtaken_attempt_waits));
  auto is_older = [&](const owner& other, bool /*holds*/) { return other < who && !owners_.at(other).is_prepared; };
  if (!any_blocker(who, [](const owner&, bool) { return true; })) {
    x.is_called = who.is_local();
    if (!who.is_local())
      grant(who);
    out.push_back({who, true});
  } else if (!may_wait && any_blocker(who, is_older)) {
    release(who);
    out.push_back({who, false});
  } else if (!std::exchange(x.has_waited, true)) {
    ++waits_;
  }
}

void lock_table::grant(const owner& who) {
  auto& x = owners_.at(who);
  for (const auto& name : x.wanted) {
    auto& one = locks_.at(name);
    one.holders.erase(who);
    // Inherited locks are exempt, because they come from the disk.
    assert(x.is_prepared || !one.waiters.at(who) ||
           all_of(one.holders, [&who](const auto& other) { return other.first.attempt == who.attempt; }));
    one.holders.insert(one.waiters.extract(who));
  }
  x.held.merge(x.wanted);
  x.wanted.clear();
}

/// Younger attempts may share a lock for which an older reader waits. If they could also upgrade it, it might starve.
std::vector<std::string> lock_table::upgrade(const owner& who, const std::vector<std::string_view>& changed) {
  auto is_contended = [&who](const lock& x) {
    auto first = x.waiters.begin();
    return x.holders.size() > x.holders.count(who) ||
           (first != x.waiters.end() && first->first < who && !first->second);
  };
  std::vector<std::string> contended;
  for (auto key : changed) {
    pause_point();
    auto one = locks_.find(key);
    if (one == locks_.end()) // A flush has locked the whole partition instead.
      continue;
    auto own = one->second.holders.find(who);
    if (own == one->second.holders.end() || own->second)
      continue;
    if (any_overlapping(one->first, is_contended) && !planted(bug::lock_not_upgraded)) {
      contended.push_back(one->first);
    } else {
      own->second = true;
      note_change(one->first);
    }
  }
  return contended;
}

lock_set lock_table::prepare(const owner& who, const std::vector<std::string_view>& changed) {
  auto& x = owners_[who];
  assert(!who.is_local() && x.wanted.empty());
  x.is_prepared = true;
  lock_set all{{}, x.held.contains("")};
  all.keys.reserve(changed.size());
  for (auto name = x.held.upper_bound(""); name != x.held.end(); ++name) {
    auto is_changed = std::binary_search(changed.begin(), changed.end(), std::string_view{*name});
    auto& is_exclusive = locks_.at(*name).holders.at(who);
    assert(is_exclusive || !is_changed);
    if (std::exchange(is_exclusive, is_changed) != is_changed)
      note_change(*name);
    pause_point((is_changed ? all.keys : all.upgradable).emplace_back(*name).size());
  }
  return all;
}

void lock_table::inherit(const owner& who, const lock_set& locks) {
  request(who, locks, false);
  undecided_.erase(who);
  owners_.at(who).is_prepared = true;
  grant(who);
}

void lock_table::release(const owner& who) {
  constexpr tunable<size_t> freed_max{2000, 1, 3};
  auto found = owners_.find(who);
  if (found == owners_.end())
    return;
  undecided_.erase(who);
  auto& x = found->second;
  auto unlock = [&](const std::string& name) {
    auto one = locks_.find(name);
    assert(one != locks_.end());
    one->second.holders.erase(who);
    one->second.waiters.erase(who);
    if (one->second.holders.empty() && one->second.waiters.empty())
      locks_.erase(one);
    note_change(name);
  };
  for (const auto& name : std::exchange(x.wanted, {})) {
    x.held.erase(name);
    unlock(name);
  }
  for (auto left = freed_max(); left > 0 && !x.held.empty(); --left)
    unlock(x.held.extract(x.held.begin()).value());
  if (x.held.empty()) {
    releasing_.erase(who);
    owners_.erase(found);
  } else {
    x.is_prepared = true;
    releasing_.insert(who);
  }
}

size_t lock_table::held_by(const owner& who) const {
  auto found = owners_.find(who);
  return found != owners_.end() ? found->second.held.size() : 0;
}

void lock_table::note_change(const std::string& name) {
  if (any_overlapping(name, [](const lock& x) { return !x.waiters.empty(); }))
    changed_.insert(name);
}

std::vector<attempt_id> lock_table::blockers_of(const owner& who) const {
  std::vector<attempt_id> holders;
  auto next = owners_.contains(who) ? std::optional{who} : std::nullopt;
  while (next && holders.empty()) {
    auto waiter = *next;
    next.reset();
    any_blocker(waiter, [&](const owner& other, bool holds) {
      if (!holds)
        next = other;
      else if (!releasing_.contains(other))
        holders.push_back(other.attempt);
      return !holds;
    });
  }
  return holders;
}

bool lock_table::waits_for(const owner& who, const owner& holder) const {
  auto waiter = owners_.find(who);
  auto is_held = [&](const std::string& name) {
    auto is_exclusive = locks_.at(name).waiters.at(who);
    return any_overlapping(name, [&](const lock& x) {
      auto held = x.holders.find(holder);
      return held != x.holders.end() && (is_exclusive || held->second);
    });
  };
  auto is_stuck_ahead = [&](const owner& other, bool /*holds*/) {
    return other.is_local() && waits_for(other, holder);
  };
  return waiter != owners_.end() && who.attempt != holder.attempt &&
         (any_of(waiter->second.wanted, is_held) || any_blocker(who, is_stuck_ahead));
}

size_t lock_table::waiters() const {
  return static_cast<size_t>(count_if(owners_, [](const auto& x) { return !x.second.wanted.empty(); }));
}

} // namespace crema::protocol::strong
