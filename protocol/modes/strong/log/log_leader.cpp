#include "protocol/modes/strong/log/log_leader.hpp"

#include "protocol/modes/strong/log/limping_owners.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace crema::protocol::strong {

using kind = log_message::kind;

namespace {

/// True if a backup that commits do not wait for still has a read permit.
template <class Awaited>
bool is_read_without(const boost::container::flat_map<node_id, lease_instant>& reading, lease_instant now,
                     Awaited awaited) {
  return !planted(bug::readers_forgotten) &&
         any_of(reading, [&](const auto& x) { return now < x.second && !awaited(x.first); });
}

/// Approximately the bytes that the entry adds to a catch-up.
size_t catch_up_bytes(const log_entry& x) {
  auto bytes = encode_record(x).size();
  for (const auto& state : x.states)
    bytes += state.key.size() + state.object.size();
  return bytes;
}

} // namespace

log_leader::log_leader(node_id self, const lease_view& leases, log_copy& copy, log_store& store, lease_instant now,
                       lease_instant others_read, const log_limits& limits)
    : self_(self), leases_(leases), copy_(copy), store_(store), limits_(limits), began_(now), term_start_(copy.last()),
      last_sent_(copy.last()), others_read_(others_read) {}

void log_leader::on_ring(const partition_roles& roles, std::set<node_id> owners, lease_instant now) {
  assert(roles.primary == self_ && roles.in_sync.contains(self_) && copy_.whole());
  if (roles_.since != roles.since)
    changed_ = now;
  roles_ = roles;
  owners_ = std::move(owners);
  asked_for_.clear();
  resigning_ = false;
  auto all = owners_;
  all.insert(roles_.in_sync.begin(), roles_.in_sync.end());
  all.erase(self_);
  for (auto x = followers_.begin(); x != followers_.end();)
    x = all.contains(x->first) ? std::next(x) : followers_.erase(x);
  for (auto node : roles_.in_sync)
    if (node != self_ && reading_.find(node) == reading_.end()) // Another primary may have let it read.
      reading_[node] = began_ + reads_at_most;
  for (auto node : all) {
    auto& x = followers_[node];
    x.counts = roles_.in_sync.contains(node);
    x.broken = x.broken && x.counts;
  }
}

void log_leader::update(lease_instant now) {
  auto all_have = synced_;
  for (const auto& [node, x] : followers_)
    if ((x.counts || x.joins.holds_commits(now)) && !planted(bug::backups_not_awaited))
      all_have = std::min(all_have, x.has);
  replicated_ = std::max(replicated_, all_have);
  assert(committed_ <= replicated_ && replicated_ <= synced_ && synced_ <= copy_.last());
  if (now < others_read_ || is_read_without(reading_, now, [this](node_id node) { return counts(node); }))
    return;
  committed_ = replicated_;
  auto alone = [&] {
    return all_of(roles_.deposed, [&](node_id node) { return leases_.is_free_of(node, roles_.since, now); });
  };
  auto all_follow = [&] {
    return all_of(followers_,
                  [](const auto& x) { return !x.second.counts || x.second.follows || planted(bug::tail_not_awaited); });
  };
  begun_ = begun_ || (term_start_ <= committed_ && all_follow() && alone()) || planted(bug::serves_at_once);
  if (begun_)
    commits_.add(committed_, now);
}

bool log_leader::may_read(lease_instant now) const { return ready() && may_read_until(now); }

bool log_leader::may_read_until(lease_instant then) const {
  return all_of(followers_, [&](const auto& x) {
    return !x.second.counts || leases_.may_count_on(x.first, then) || planted(bug::lease_ignored);
  });
}

bool log_leader::let_read(node_id node, lease_instant now) {
  auto until = now + lease_times::by_any_clock(permit_time());
  auto x = followers_.find(node);
  if (x == followers_.end() || x->second.what != follower::stage::streaming || !ready() || withholds_permits_ ||
      !roles_.in_sync.contains(node) || !owners_.contains(node) || leases_.leaves(node) || !may_read_until(until))
    return false;
  auto& known = reading_[node]; // An earlier primary may have given a longer permit.
  known = std::max(known, until);
  return true;
}

void log_leader::lead(node_id to, follower& x, lease_instant now, const send_fn& send) {
  x.what = follower::stage::unknown;
  x.follows = false;
  x.pages.reset();
  x.asked = now;
  // The clock makes the round differ from those before a restart.
  x.round = std::max(x.round + 1, static_cast<uint64_t>(now.time_since_epoch().count()));
  log_message m;
  m.what = kind::lead;
  m.round = x.round;
  m.at = copy_.trimmed();
  m.runs = copy_.runs();
  m.takes_numbered_pages = true;
  send(to, m);
}

void log_leader::on_time(lease_instant now, const send_fn& send) {
  for (auto& [node, x] : followers_) {
    if (!x.counts && is_slow(node)) { // Entries would queue up on its link. It catches up when it is quick again.
      x.what = follower::stage::unknown;
      x.asked.reset();
      x.pages.reset();
      continue;
    }
    if (x.what == follower::stage::copying && !std::exchange(x.pages->rests, false) && !x.asked)
      x.heard = now; // The log is kept for an owner that waits for its turn.
    if (x.what == follower::stage::streaming && !x.counts && full_disks(now).is_left_out(node)) {
      lead(node, x, now, send); // It gets no more entries.
      continue;
    }
    auto unknown = x.what == follower::stage::unknown;
    auto patience = std::max<std::chrono::nanoseconds>(ask_again() * (1 << x.unanswered),
                                                       unknown ? std::chrono::nanoseconds{} : stuck_after());
    patience += x.pages ? x.pages->travel_time : std::chrono::nanoseconds{};
    if (x.asked ? now < *x.asked + patience : !unknown)
      continue;
    x.unanswered = x.asked ? std::min(x.unanswered + 1, unanswered_max) : 0;
    lead(node, x, now, send);
  }
}

void log_leader::on_link(node_id node, bool linked, lease_instant now) {
  auto found = followers_.find(node);
  if (found == followers_.end())
    return;
  found->second.what = follower::stage::unknown;
  found->second.asked.reset();
  found->second.pages.reset();
  found->second.awaits_copy = found->second.may_copy = false;
  found->second.unlinked = linked ? std::nullopt : std::optional{now};
}

log_message log_leader::entries_message() const {
  log_message m;
  m.what = kind::entries;
  m.after = last_sent_;
  m.until = copy_.trimmed();
  if (m.until < copy_.bare())
    m.at = copy_.bare();
  return m;
}

void log_leader::send_trim(const send_fn& send) const {
  auto m = entries_message();
  for (const auto& [node, x] : followers_)
    if (x.what == follower::stage::streaming && x.follows) {
      m.round = x.round;
      send(node, m);
    }
}

void log_leader::send_entry(log_entry x, lease_instant now, const send_fn& send) {
  assert(last_sent_ < x.at && x.at <= copy_.last());
  auto m = entries_message();
  last_sent_ = x.at;
  m.entries.push_back(std::move(x));
  for (auto& [node, f] : followers_)
    if (f.what == follower::stage::streaming) {
      if (!f.asked)
        f.asked = now;
      m.round = f.round;
      send(node, m);
    } else if (f.what == follower::stage::copying) {
      auto bytes = catch_up_bytes(m.entries.front());
      f.pages->written_bytes += bytes;
      f.pages->unpaced_bytes += bytes;
    }
}

void log_leader::on_message(node_id from, const log_message& m, lease_instant now, const send_fn& send) {
  auto found = followers_.find(from);
  if (found == followers_.end())
    return;
  auto& x = found->second;
  auto is_unknown = x.what == follower::stage::unknown;
  if (m.what == kind::lost && !(is_unknown && x.asked)) // Each page behind a lost one is refused too.
    return lead(from, x, now, send);
  if (m.what == kind::place && is_unknown && m.round == x.round)
    return on_place(from, x, m, now, send);
  if (m.what != kind::taken || m.round != x.round || !m.at || !copy_.runs().contains(*m.at))
    return;
  x.heard = now;
  x.unanswered = 0;
  if (is_unknown || (x.pages && !take_confirmation(x, m.page, *m.at, now)))
    return;
  x.follows = true;
  x.has = std::max(x.has, *m.at);
  x.asked = x.has == copy_.last() ? std::nullopt : std::optional{now};
}

std::optional<std::set<node_id>> log_leader::up_to_date() const {
  if (!ready() || last_sent_ != copy_.last())
    return std::nullopt;
  std::set<node_id> nodes;
  for (const auto& [node, x] : followers_)
    if (x.what == follower::stage::streaming && roles_.in_sync.contains(node))
      nodes.insert(node);
  return nodes;
}

bool log_leader::is_following(node_id node) const {
  auto x = followers_.find(node);
  return x != followers_.end() && x->second.what == follower::stage::streaming && x->second.follows;
}

bool log_leader::has_all(node_id node) const {
  return is_following(node) && (replicated_ <= followers_.at(node).has || planted(bug::taken_in_early));
}

bool log_leader::lacks_quick_owners() const {
  auto quick = count_if(roles_.in_sync, [this](node_id x) { return !is_slow(x); });
  return static_cast<size_t>(quick) < disk_rule_.keep;
}

bool log_leader::has_fit_link(node_id node, lease_instant now) const {
  auto pace = leases_.pace_of(node);
  if (pace.peer >= peer_pace::slow ||
      (pace.peer == peer_pace::probation && !counts(node) && !lacks_quick_owners() && !pace.avoids_self))
    return false;
  // A slow primary gets no leases, and can be replaced only by an owner that it has taken into the in-sync set.
  return (pace.avoids_self && !leases_.leaves(node)) || leases_.may_count_on(node, now);
}

bool log_leader::needs_an_epoch(lease_instant now) const {
  auto silent = [&](node_id node) { return !leases_.may_count_on(node, now) || is_slow(node); };
  // Whatever was asked before is void when the next one is decided.
  if (resigning_ || any_of(asked_for_, silent))
    return true;
  // An owner that follows and answers no lease request has voted against this node. Then it answers again.
  // No epoch helps if it stands still or is unfit, which counts as leaving.
  return begun_ && now > changed_ + forgiven_after() && any_of(owners_, [&](node_id node) {
           return !roles_.in_sync.contains(node) && has_all(node) && silent(node) && !leases_.leaves(node) &&
                  leases_.is_heard(node, now) && leases_.has_lapsed(node, changed_, now);
         });
}

std::optional<partition_roles> log_leader::proposed_roles(node_id preferred, bool leaves, lease_instant now,
                                                          size_t keep, const std::set<node_id>& new_owners) {
  auto full = full_disks(now);
  limping_owners limping{leases_, {full.owners_with_room(), full.with_room(), new_owners}, keep, now};
  auto is_to_be_dropped = [&](node_id node) { return limping.is_to_be_dropped(node) || full.is_left_out(node); };
  auto is_fit = [&](node_id node) {
    return has_fit_link(node, now) && !limping.stays_out(node) && !full.is_left_out(node);
  };
  auto up_to_date = [&](node_id node) { return has_all(node) && is_fit(node); };
  for (auto& [node, x] : followers_)
    if (!x.counts && x.what == follower::stage::streaming && x.follows && is_fit(node))
      x.joins.on_time(replicated_, x.has, now);
    else
      x.joins = {};
  // Nobody can replace a slow primary that has dropped its last backup. So that drop waits for the next heartbeat,
  // which shows whether this node still has a quick majority.
  auto is_silent = [&](node_id node) {
    constexpr std::chrono::milliseconds heartbeat_wait{300};
    auto answers = [&](node_id other) { return other != self_ && !leases_.has_lapsed(other, began_, now); };
    return leases_.has_lapsed(node, began_, now) &&
           (any_of(roles_.in_sync, answers) ||
            (!leases_.pace_of(node).is_excused && leases_.has_lapsed(node, began_, now - heartbeat_wait)));
  };
  owner_facts facts;
  facts.ready = begun_;
  facts.lapsed = [&](node_id node) {
    const auto& x = followers_[node];
    return x.broken || (x.unlinked && now > *x.unlinked + unlinked_max()) || is_silent(node) ||
           is_to_be_dropped(node) || (is_slow(node) && (!lacks_quick_owners() || !leases_.may_count_on(node, now)));
  };
  facts.whole = up_to_date;
  facts.dispensable = [&](node_id node) {
    return full.is_dispensable(node) || (limping.stays_out(node) && is_following(node));
  };
  auto next = next_roles(roles_, self_, owners_, facts);
  if (next && next->primary != self_ && is_for(preferred) && roles_.in_sync.contains(preferred))
    next->primary = preferred; // This node is no owner any more.
  auto hand_over = [&](node_id to) {
    next = roles_;
    next->primary = to;
  };
  if (leaves || (!next && is_to_be_dropped(self_))) {
    // Once all owners are in sync, a former owner would pass the role straight back.
    auto has_moved = std::ranges::includes(roles_.in_sync, owners_);
    auto can_lead = [&](node_id node) {
      return up_to_date(node) && !leases_.leaves(node) && (is_for(node) || !has_moved);
    };
    auto other = roles_.in_sync.find(preferred);
    if (other == roles_.in_sync.end() || !can_lead(preferred))
      other = std::find_if(roles_.in_sync.begin(), roles_.in_sync.end(), can_lead);
    if (other != roles_.in_sync.end()) {
      hand_over(*other);
      next->in_sync.erase(self_);
    }
  } else if (!next && begun_ && preferred != self_ && !leases_.leaves(preferred) && now > changed_ + balanced_after() &&
             roles_.in_sync.contains(preferred) && up_to_date(preferred) &&
             leases_.pace_of(preferred).peer == peer_pace::quick) {
    hand_over(preferred);
  }
  if (!next && needs_an_epoch(now))
    next = roles_;
  auto stays = [&](node_id node) { return next->in_sync.contains(node); };
  if (!next || (next->primary != self_ && is_read_without(reading_, now, stays)))
    return std::nullopt;
  assert(stays(next->primary) && roles_.in_sync.contains(next->primary)); // It has all committed entries.
  if (begun_)
    next->deposed.clear();
  for (auto node : next->in_sync)
    if (!roles_.in_sync.contains(node)) {
      asked_for_.insert(node);
      followers_[node].counts = true;
    }
  resigning_ = resigning_ || next->primary != self_;
  return next;
}

position log_leader::needed_after(lease_instant now, uint64_t feed_bytes) {
  auto fits = copy_.bytes() <= limits_.catch_up_bytes_max + feed_bytes;
  const auto& size = copy_.counts();
  auto is_copy_cheaper = size && copy_.bare_bytes() > std::max<uint64_t>(size->bytes, limits_.page_bytes);
  auto is_worth_keeping = fits && copy_.entries() <= limits_.entries_max && !is_copy_cheaper;
  auto result = committed_;
  for (auto& [node, x] : followers_) {
    auto catches_up = x.heard && now < *x.heard + limits_.catch_up_silence_max && fits;
    if (x.counts || catches_up || (is_worth_keeping && !x.left_behind))
      result = std::min(result, x.has);
    else
      x.left_behind = x.what != follower::stage::streaming;
  }
  return result;
}

} // namespace crema::protocol::strong
