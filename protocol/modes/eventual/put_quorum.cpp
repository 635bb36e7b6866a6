#include "protocol/modes/eventual/put_quorum.hpp"

#include "protocol/data/hybrid_clock.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace crema::protocol {

put_quorum::put_quorum(const write_set& owners, const write_set& others) { take(owners, others); }

void put_quorum::take(const write_set& owners, const write_set& others) {
  assert(owners.nodes.size() == owners.reachable.size() && others.nodes.size() == others.reachable.size());
  assert(owners.required >= 1 && owners.required <= owners.nodes.size());
  assert(others.required <= others.nodes.size() && (others.required == 0) == others.nodes.empty());
  assert(owners.required_owners <= owners.required && others.required_owners <= others.required);
  assert(owners.zone.required <= owners.required && others.zone.required <= others.required);
  zone_ = planted(bug::remote_ack_counts) ? zone_demand{} : owners.zone;
  other_zone_ = others.zone;
  required_ = owners.required;
  required_owners_ = owners.required_owners;
  required_others_ = others.required;
  required_other_owners_ = others.required_owners;
  nodes_.clear();
  nodes_.reserve(owners.nodes.size() + others.nodes.size());
  auto state_of = [](const write_set& set, size_t i) {
    auto awaited = contains(set.awaited, set.nodes[i]);
    return set.reachable[i] ? state::idle : awaited ? state::awaited : state::unreachable;
  };
  for (size_t i = 0; i < owners.nodes.size(); ++i) {
    nodes_.push_back({owners.nodes[i], state_of(owners, i)});
    nodes_.back().remote_owner = zone_.is_remote(i);
  }
  for (size_t i = 0; i < others.nodes.size(); ++i) {
    if (auto* known = find(others.nodes[i]); known != nullptr) {
      known->other = true;
      known->remote_other = other_zone_.is_remote(i);
      continue;
    }
    nodes_.push_back({others.nodes[i], state_of(others, i), false, true});
    nodes_.back().gives = false;
    nodes_.back().remote_other = other_zone_.is_remote(i);
  }
}

void put_quorum::take_fallbacks(put_outbox& out) {
  auto is_missed = [this](const node& x) { return x.what == state::unreachable && !is_spare(x); };
  for (auto missed = count_if(nodes_, is_missed); missed > 0; --missed)
    take_fallback(out);
  auto is_unfit = [&out](const node& x) { return out.is_unfit(x.id); };
  auto needs_unfit = [&] {
    auto lacks = missing([&](const node& x) { return (x.what == state::acked || may_ack(x)) && !is_unfit(x); });
    return lacks.needed > 0 && !lacks.owners;
  };
  for (auto found = any_of(nodes_, is_unfit); found && needs_unfit();)
    found = take_fallback(out);
}

/// Lets remote owners count if the zone cannot make the quorum, unless the missing ones have to be local owners.
void put_quorum::leave_zone_if_short(put_outbox& out) {
  if (!zone_.stays && !other_zone_.stays)
    return;
  auto lacks = missing([](const node& x) { return x.what == state::acked || may_ack(x); });
  if (lacks.needed == 0 || lacks.local)
    return;
  zone_.stays = other_zone_.stays = false;
  if (has_dot_)
    send_deltas(out);
}

void put_quorum::send_deltas(put_outbox& out) {
  for (auto& x : nodes_) {
    if (x.what == state::idle && (!is_spare(x) || out.admit_spare_delta(x.id))) {
      x.what = state::waiting;
      out.send_delta(x.id);
    }
  }
}

void put_quorum::start(put_outbox& out) {
  if (replied_)
    return;
  take_fallbacks(out);
  ask_dot_source(out);
}

void put_quorum::rebase(const write_set& owners, const write_set& others, put_outbox& out) {
  if (replied_)
    return;
  if (held_) {
    take(owners, others);
    take_fallbacks(out);
    return ask_dot_source(out);
  }
  auto dot_source = nodes_[dot_source_];
  auto before = planted(bug::acks_kept) ? nodes_ : std::vector<node>{};
  take(owners, others);
  auto* known = find(dot_source.id);
  dot_source_ = static_cast<uint32_t>(known == nullptr ? nodes_.size() : known - nodes_.data());
  if (has_dot_) {
    if (known == nullptr)
      dot_source_ = 0;
    send_deltas(out);
    for (const auto& old : before)
      if (auto* x = find(old.id); x != nullptr && x->what == state::waiting && old.what == state::acked)
        x->what = state::acked;
    take_fallbacks(out);
    return check_reachable(out);
  }
  asked_before_ = true;
  if (known == nullptr) {
    dot_source.owner = dot_source.other = false;
    dot_source.former = true;
    nodes_.push_back(dot_source);
  } else {
    known->what = dot_source.what;
  }
  take_fallbacks(out);
}

/// The first idle node that has not reported its clock as ahead. Otherwise the one that is least ahead, because other
/// owners are most likely to accept its timestamp. Spare owners come last. Null: there is none.
put_quorum::node* put_quorum::best_dot_source() {
  auto place = [this](const node& x) { return std::pair{is_spare(x), x.ahead}; };
  node* best = nullptr;
  for (auto& x : nodes_)
    if (x.what == state::idle && x.gives && (best == nullptr || place(x) < place(*best)))
      best = &x;
  return best;
}

void put_quorum::ask_dot_source(put_outbox& out) {
  held_ = false;
  leave_zone_if_short(out);
  if (missing([](const node& x) { return x.what == state::idle; }).needed > 0) {
    held_ = missing([](const node& x) { return x.what == state::idle || x.what == state::awaited; }).needed == 0;
    return held_ ? void() : fail(errc::no_quorum, out);
  }
  auto* best = best_dot_source();
  // Only spare owners or none can give the dot, so add a fallback. Owners that refused it still take the delta.
  if (best == nullptr || is_spare(*best)) {
    take_fallback(out);
    best = best_dot_source();
  }
  if (best == nullptr) {
    held_ = any_of(nodes_, [](const node& x) { return x.what == state::awaited && x.gives; });
    return held_ ? void() : fail(errc::no_quorum, out);
  }
  any_time_ = best->ahead > 0;
  ask(*best, out);
}

void put_quorum::ask(node& dot_source, put_outbox& out) {
  asked_before_ = false;
  dot_source_ = static_cast<uint32_t>(&dot_source - nodes_.data());
  dot_source.what = state::waiting;
  out.send_put(dot_source.id, after_, any_time_);
}

void put_quorum::dot_given(node_id from, timestamp time, bool durable, put_outbox& out) {
  auto& dot_source = nodes_[dot_source_];
  if (from != dot_source.id || dot_source.what != state::waiting || has_dot_)
    return;
  has_dot_ = true;
  limit_ = beyond_any_time_ ? time_unknown - 1
                            : time + std::min(UINT64_MAX - time, from_micros(hybrid_clock::default_drift_max.count()));
  if (std::exchange(asked_before_, false))
    dot_source.what = dot_source.former ? state::failed : state::idle; // Its ack is for the old ring, so it is void.
  else if (durable)
    dot_source.what = state::acked;
  // The deltas are sent even after a reply such as a timeout: the write has happened, and all owners should get it.
  send_deltas(out);
  check_reachable(out); // A newer ring may have left too few reachable nodes.
}

void put_quorum::acked(node_id from, timestamp newer, put_outbox& out) {
  auto* x = find(from);
  if (planted(bug::ack_counted_twice) && x != nullptr && x->what == state::acked)
    for (auto& y : nodes_)
      x = y.what == state::waiting ? &y : x;
  // There is nothing to acknowledge before the dot exists. A late ack from a node that was given up still counts.
  if (x == nullptr || !has_dot_ || (x->what != state::waiting && x->what != state::failed))
    return;
  x->what = state::acked;
  if (!second_round_ && !is_spare(*x))
    x->newer = newer;
  check_acked(out);
}

void put_quorum::refused(node_id from, errc why, put_outbox& out) {
  auto* x = find(from);
  if (x == nullptr || x->what != state::waiting)
    return;
  auto passes_on = why == errc::incomplete || why == errc::stale_epoch || why == errc::no_space ||
                   (!x->owner && why == errc::not_owner);
  if (has_dot_) {
    x->what = state::failed;
    if (passes_on && !is_spare(*x))
      take_fallback(out);
    return check_reachable(out);
  }
  // Without a dot, only the dot source can have refused. It wrote nothing, so no node has the write.
  if (!passes_on || replied_) {
    x->what = state::failed;
    return fail(why, out);
  }
  x->gives = false;
  x->what = x->fallback() || x->former ? state::failed : state::idle;
  if (x->fallback())
    take_fallback(out);
  ask_dot_source(out);
}

void put_quorum::ahead(node_id from, timestamp next, put_outbox& out) {
  auto& dot_source = nodes_[dot_source_];
  if (has_dot_ || any_time_ || replied_)
    return refused(from, errc::clock_skew, out);
  if (from != dot_source.id || dot_source.what != state::waiting)
    return;
  dot_source.what = dot_source.former ? state::failed : state::idle; // It still gets the delta.
  dot_source.ahead = std::max<timestamp>(next, 1);
  ask_dot_source(out);
}

void put_quorum::lost(node_id from, put_outbox& out) {
  auto* x = find(from);
  if (x == nullptr || (x->what != state::waiting && x->what != state::idle && x->what != state::awaited))
    return;
  bool dot_source = !held_ && x == &nodes_[dot_source_];
  x->what = state::failed;
  if (planted(bug::write_repeated) && !has_dot_ && dot_source && count(state::idle) >= required_)
    return ask_dot_source(out);
  if (!has_dot_ && dot_source)
    return fail(errc::unknown_outcome, out);
  if (!is_spare(*x))
    take_fallback(out);
  if (held_ && !replied_)
    return ask_dot_source(out);
  check_reachable(out);
}

void put_quorum::arrived(node_id from, put_outbox& out) {
  auto* x = find(from);
  if (x == nullptr || x->what != state::awaited)
    return;
  x->what = state::idle;
  if (held_ && !replied_)
    return ask_dot_source(out);
  if (has_dot_)
    send_deltas(out);
}

void put_quorum::deadline_passed(put_outbox& out) {
  auto acked = [](const node& x) { return x.what == state::acked; };
  auto newer = [](const node& x) { return x.what == state::acked && x.newer != 0 && x.newer != time_unknown; };
  if (!replied_ && missing(acked).needed == 0 && none_of(nodes_, newer)) {
    replied_ = true; // The quorum is met, and the nodes that might report a newer write have not answered.
    return out.reply_written();
  }
  fail(held_ || planted(bug::refusal_written) ? errc::no_quorum : errc::timeout, out);
}

bool put_quorum::done() const { return replied_ && count(state::waiting) == 0; }

bool put_quorum::done_nearby() const {
  return replied_ && none_of(nodes_, [this](const node& x) { return x.what == state::waiting && !is_spare(x); });
}

bool put_quorum::is_spare(node_id id) const {
  return any_of(nodes_, [&](const node& x) { return x.id == id && is_spare(x); });
}

uint32_t put_quorum::acks() const { return count(state::acked); }

uint32_t put_quorum::fallback_acks() const {
  return static_cast<uint32_t>(count_if(nodes_, [](const node& x) { return x.what == state::acked && x.fallback(); }));
}

uint32_t put_quorum::count(state what) const {
  return static_cast<uint32_t>(count_if(nodes_, [what](const node& x) { return x.what == what; }));
}

/// The first requirement that the nodes selected by `counts` do not meet. `needed` is 0 if they meet all.
template <class Predicate>
shortfall put_quorum::missing(Predicate counts) const {
  uint32_t first = 0, owners = 0, local_owners = 0, second = 0, others = 0, local_others = 0;
  for (const auto& x : nodes_) {
    if (!counts(x))
      continue;
    first += counts_as_owner(x) || x.fallback() ? 1 : 0;
    owners += counts_as_owner(x) ? 1 : 0;
    local_owners += x.owner && !x.remote_owner ? 1 : 0;
    second += counts_as_other(x) || x.fallback() ? 1 : 0;
    others += counts_as_other(x) ? 1 : 0;
    local_others += x.other && !x.remote_other ? 1 : 0;
  }
  if (local_owners < zone_.required)
    return {zone_.required, local_owners, true, false, true};
  if (local_others < other_zone_.required)
    return {other_zone_.required, local_others, true, true, true};
  if (first < required_)
    return {required_, first, false, false};
  if (owners < required_owners_)
    return {required_owners_, owners, true, false};
  if (second < required_others_)
    return {required_others_, second, false, true};
  return others < required_other_owners_ ? shortfall{required_other_owners_, others, true, true} : shortfall{};
}

/// Skips a dot source of an older ring that has answered or failed. That node can return only as a fallback.
put_quorum::node* put_quorum::find(node_id id) {
  return first_where(nodes_, [id](const node& x) { return x.id == id && !(x.former && x.what == state::failed); });
}

/// Adds a fallback in place of an unavailable node, and sends it the delta at once if that exists.
/// @returns false if there is none.
bool put_quorum::take_fallback(put_outbox& out) {
  auto id = out.next_fallback();
  if (!id)
    return false;
  nodes_.push_back({*id, has_dot_ ? state::waiting : state::idle, false, false});
  if (has_dot_)
    out.send_delta(*id);
  return true;
}

void put_quorum::fail(errc why, put_outbox& out) {
  if (replied_ && !planted(bug::replies_twice))
    return;
  replied_ = true;
  if (second_round_ && why != errc::timeout) // The first round has written the value.
    why = errc::unknown_outcome;
  auto lacks = missing(
      [why](const node& x) { return x.what == state::acked || (why == errc::no_quorum && x.what == state::idle); });
  if (lacks.needed == 0) // Enough nodes, but none of them gives dots.
    lacks.needed = required_;
  lacks.had = static_cast<uint32_t>(count_if(nodes_, [&](const node& x) {
    if (x.what != state::acked || (lacks.local && (lacks.changing ? x.remote_other : x.remote_owner)))
      return false;
    return (lacks.changing ? counts_as_other(x) : counts_as_owner(x)) || (x.fallback() && !lacks.owners);
  }));
  out.reply_failed(why, lacks);
}

void put_quorum::check_acked(put_outbox& out) {
  auto acked = [](const node& x) { return x.what == state::acked; };
  if (replied_ || missing(acked).needed > 0)
    return;
  // Ignore owners whose timestamps are too far ahead, unless the quorum needs them. A write that a quorum of the others
  // does not know was never acknowledged.
  auto counts = [&](const node& x) { return acked(x) && !too_far(x); };
  auto may_count = [&](const node& x) { return counts(x) || may_ack(x); };
  auto far = missing(counts).needed > 0;
  if (far && missing(may_count).needed == 0)
    return; // Others may still answer.
  timestamp newest = 0;
  for (const auto& x : nodes_)
    if (acked(x) && (far || !too_far(x)) && x.newer != time_unknown)
      newest = std::max(newest, x.newer);
  if (newest != 0 && !second_round_ && !planted(bug::second_round_forgotten))
    return write_again(newest, out);
  replied_ = true;
  out.reply_written();
}

void put_quorum::write_again(timestamp after, put_outbox& out) {
  auto& holder = *std::find_if(nodes_.begin(), nodes_.end(),
                               [&](const node& x) { return x.what == state::acked && x.newer == after; });
  auto far = too_far(holder);
  second_round_ = true;
  has_dot_ = false;
  after_ = after;
  for (auto& x : nodes_)
    if (x.what == state::waiting || x.what == state::acked)
      x.what = state::idle;
  if (!far)
    return ask_dot_source(out);
  any_time_ = true; // Only the holder can give a later timestamp, so it must do so although its clock is ahead.
  ask(holder, out);
}

void put_quorum::check_reachable(put_outbox& out) {
  leave_zone_if_short(out);
  // The dot source has been asked, so the write may have happened, or may yet.
  if (missing([](const node& x) { return x.what == state::acked || may_ack(x); }).needed > 0)
    fail(errc::unknown_outcome, out);
  else
    check_acked(out); // The acks so far may suffice if no further node can answer.
}

} // namespace crema::protocol
