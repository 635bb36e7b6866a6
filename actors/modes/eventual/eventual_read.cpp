#include "actors/modes/eventual/eventual_operation.hpp"

#include "protocol/data/outline.hpp"
#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::bug;
using protocol::planted;

void eventual_operation::start_read() {
  auto n = static_cast<uint32_t>(owners_);
  // Only the first try refuses: later N has become smaller, and all are asked.
  if (!get_ && !looks_for_dot_source_ && (!request.read.resolve(n, 1) || !request.read_owners.resolve(n, 0)))
    return context_.refuse(*this, errc::no_quorum, fmt::format("R or PR is more than N {}", n));
  auto reachable = context_.peers.reachable(nodes_);
  auto awaited = context_.peers.awaited().among(nodes_);
  if (const auto& named = request.read_from) {
    size_t found = 0;
    for (size_t i = 0; i < nodes_.size(); ++i)
      if (std::find(named->begin(), named->end(), context_.env->name_of(nodes_[i])) != named->end())
        ++found;
      else
        reachable[i] = false;
    if (found < named->size())
      return context_.refuse(*this, errc::no_quorum, "KV.READFROM has named a node that does not own the key");
    awaited.clear();
    request.read = request.read_owners = {protocol::quorum_level::kind::number, static_cast<uint32_t>(found)};
    request.repair = protocol::read_repair::none; // It would pass on writes that a zone holds back.
  }
  auto [required, of_owners, zone] = demand_on(nodes_, false);
  stays_in_zone_ = zone.stays;
  auto repair = request.repair.value_or(bucket->read_repair);
  foreground_ = repair == protocol::read_repair::foreground;
  auto may_ask_all = !convergent_ || request.what == client_request::kind::get;
  get_.emplace(bucket->conflict, nodes_, reachable, required, of_owners,
               looks_for_dot_source_ || (may_ask_all && context_.gets % ask_all_every == 0), repair, awaited);
  get_->set_zone(zone, gives_up_on_zone());
  auto compares = required == n || foreground_ || log || needs_each_object(); // These reads need each owner's own copy.
  witnesses_.reset();
  if (required > 1 && !compares && counts_.vouched.is_worth_trying())
    witnesses_.emplace();
  asked_at_ = context_.now;
  asked_late_ = 0;
  answerer_.reset();
  if (n > required || (bucket->sloppy && context_.peers.ring().members.size() > n))
    context_.hedge_later(*this, asked_at_, true);
  get_->start(*this);
}

/// Called once per try of a local read. True if the owners of the zone lack what the session has seen. If one of them
/// has it, the others first get some tries to learn from it.
bool eventual_operation::gives_up_on_zone() {
  constexpr protocol::tunable<uint32_t> local_tries_max{4, 1, 3};
  tries_behind_ += std::exchange(met_behind_, false) ? 1 : 0;
  auto may_learn_nearby = std::exchange(zone_has_it_, false);
  return tries_behind_ > 0 && (!may_learn_nearby || tries_behind_ >= local_tries_max());
}

/// A replica refuses a read only after it has spent a part of the read timeout on others (read_queue.cpp), so a read
/// that is repeated at once does not spin.
bool eventual_operation::may_wait_for_disk() const {
  return !writing() && (context_.now < began + disk_wait_timeouts * context_.env->config.read_timeout ||
                        (convergent_ && context_.now < convergent_->patient_until));
}

void eventual_operation::hedge(bool soon) {
  // A fallback may lack what owners and other fallbacks have: it is not asked before it is likely that they are gone.
  if (soon && !get_->has_owner_to_ask())
    return context_.hedge_later(*this, asked_at_, false);
  ++counts_.hedged;
  hedged_ = true;
  auto is_last_chance = 4 * (context_.now - asked_at_) >= 3 * context_.env->config.read_timeout;
  auto is_slow = [&](node_id x) { return is_last_chance || context_.peers[x].is_late; };
  if (get_->replace_slow_owners(is_slow, *this) && !is_last_chance)
    context_.hedge_later(*this, context_.now, false);
  get_->hedge(*this);
  if (!get_->replied() && get_->has_owner_to_ask()) // That one may be silent as well.
    context_.hedge_later(*this, context_.now, true);
  go_on();
}

void eventual_operation::ask_for(node_id to, replica_op::kind what, bool by_clock) {
  if (hedged_)
    asked_late_ |= 1U << index_of(to);
  replica_op op;
  op.what = what;
  op.key = request.key;
  op.by_clock = by_clock;
  if (convergent_ && !convergent_->reads_whole)
    op.data = convergent_->selection;
  send(to, std::move(op));
}

void eventual_operation::send_get(node_id to) {
  ask_for(to, request.reads_values() || convergent_ ? replica_op::kind::get : replica_op::kind::outline,
          witnesses_.has_value());
}

void eventual_operation::send_digest(node_id to) {
  // In the search for a dot source the first answer is to be enough, whoever gives it.
  if (looks_for_dot_source_ || needs_each_object())
    return send_get(to);
  ask_for(to, replica_op::kind::digest, witnesses_.has_value());
}

void eventual_operation::judge_witnesses() {
  while (auto x = witnesses_ ? witnesses_->next() : std::nullopt) {
    counts_.vouched.note(x->digest.has_value());
    if (x->digest) {
      get_->digest_received(x->node, *x->digest, *this);
    } else {
      ++counts_.read_after_all;
      asked_late_ |= 1U << index_of(x->node);
      ask_for(x->node, replica_op::kind::digest, false);
    }
  }
}

void eventual_operation::on_read_answer(node_id from, replica_answer& answer) {
  using kind = replica_answer::kind;
  if (auto at = index_of(from); at < nodes_.size() && (asked_late_ >> at & 1) == 0)
    context_.peers.answered(from, context_.now - asked_at_);
  if (stays_in_zone_ && answer.what != kind::refused && !context_.peers.distances().is_remote(from))
    zone_has_it_ = true;
  if (answer.what == kind::object && !request.reads_values() && !convergent_) // An older node sends no outline.
    if (auto x = protocol::outline(answer.data))
      answer.data = std::move(*x);
  if (answer.what == kind::object || answer.what == kind::outline) {
    if (!answerer_ || (convergent_ && answerer_ == convergent_->behind))
      answerer_ = from;
    if (witnesses_)
      witnesses_->on_object(answer.clock, answer.digest);
    get_->object_received(from, std::move(answer.data), answer.digest, *this);
  } else if (answer.what == kind::digest && answer.clock != 0) {
    if (witnesses_)
      witnesses_->on_clock(from, answer.clock);
  } else if (answer.what == kind::digest) {
    get_->digest_received(from, answer.digest, *this);
  } else if (answer.what == kind::refused) {
    waits_for_disk_ = waits_for_disk_ || (answer.status == errc::busy && may_wait_for_disk());
    met_behind_ = met_behind_ || answer.status == errc::behind;
    get_->failed(from, answer.status, *this);
  }
  judge_witnesses();
}

void eventual_operation::repair(node_id stale, node_id source) {
  ++counts_.repairs;
  ++repairs_;
  if (log)
    log->repairing(context_.env->name_of(stale), context_.env->name_of(source), context_.now);
  auto waits = foreground_ && !answered;
  context_.port.repair({{bucket->id, partition}, request.key, stale, source, waits ? id : 0});
}

void eventual_operation::on_repaired(const repair_done& ended) {
  if (writing())
    return;
  if (convergent_ && !foreground_)
    return on_leader_repaired(ended);
  const auto& stale = context_.env->name_of(ended.stale);
  const auto& source = context_.env->name_of(ended.source);
  if (!ended.done)
    refusal_ = fmt::format("{} could not be repaired from {}", stale, source);
  if (log)
    log->repaired(stale, source, ended.done, context_.now);
  if (convergent_)
    before_convergent_repair();
  get_->repaired(ended.stale, ended.source, ended.done, *this);
  go_on();
}

/// What has not expired, newest first. @returns false if the object is malformed.
bool eventual_operation::read_values(const std::string& object, client_reply& r) const {
  if (object.empty())
    return true;
  auto well_formed = true;
  auto now_ms = planted(bug::expired_revived) ? 0 : context_.env->wall_ms();
  auto add = [&](std::string_view value, protocol::expiry_ms expires_at, timestamp time) {
    if (protocol::expired(expires_at, now_ms))
      return;
    if (request.reads_values())
      return void(r.values.push_back({std::string{value}, expires_at, time}));
    auto size = protocol::size_in_outline(value);
    well_formed = well_formed && size;
    r.values.push_back({{}, expires_at, time, size.value_or(0)});
  };
  if (bucket->conflict == conflict_rule::lww) {
    auto x = protocol::decode_lww(object);
    if (x && !x->tombstone)
      add(x->value, x->expires_at, x->time);
    return x && well_formed;
  }
  auto x = protocol::view_siblings(object);
  if (!x)
    return false;
  for (const auto& s : x->siblings)
    add(s.value, s.expires_at, s.time);
  r.context = std::move(x->seen);
  std::sort(r.values.begin(), r.values.end(),
            [](const client_value& a, const client_value& b) { return a.time > b.time; });
  return well_formed;
}

void eventual_operation::reply_object(const std::string& object) {
  if (looks_for_dot_source_) {
    write_next_ = true;
    return;
  }
  if (convergent_) {
    if (auto taken = on_convergent_read(object); !taken)
      context_.reply_failure(*this, std::move(taken.error()));
    return;
  }
  if (request.reads_values())
    context_.note_read(bucket->id, object.size());
  on_object(object);
  if (amends())
    return amend(object);
  client_reply r;
  if (!read_values(object, r)) {
    refusal_ = "a replica returned a malformed object";
    return reply_failed(errc::storage_failure, {get_->required(), get_->answered(), false, false});
  }
  if (request.what == client_request::kind::get)
    return finish(std::move(r));
  // Now the write, which replaces what was read.
  existed_ = existed_ || !r.values.empty();
  if (bucket->conflict == conflict_rule::siblings && !has_context_) {
    causal_context_.join(r.context);
    has_context_ = true;
  }
  write_next_ = true;
}

} // namespace crema
