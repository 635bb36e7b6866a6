#include "actors/modes/eventual/read_phase.hpp"

#include "actors/modes/eventual/leaderless_operation.hpp"
#include "protocol/data/outline.hpp"

#include <fmt/format.h>

namespace crema {

void read_phase::become_probe() {
  is_probe_ = true;
  request().repair = protocol::read_repair::none;
}

void read_phase::start() {
  const auto& bucket = *op_.bucket;
  const auto& owners = op_.replicas.nodes();
  auto n = op_.replicas.owners();
  // Only the first try refuses. If N has become smaller since then, all owners are asked.
  if (!get_ && !is_probe_ && (!request().read.resolve(n, 1) || !request().read_owners.resolve(n, 0)))
    return context().refuse(op_, errc::no_quorum, fmt::format("R or PR is more than N {}", n));
  auto reachable = context().peers.reachable(owners);
  auto awaited = context().peers.awaited().among(owners);
  for (size_t i = 0; !passed_over_.empty() && i < owners.size(); ++i)
    reachable[i] = reachable[i] && !contains(passed_over_, owners[i]);
  if (const auto& named = request().read_from) {
    uint32_t found = 0;
    for (size_t i = 0; i < owners.size(); ++i)
      if (contains(*named, context().env->name_of(owners[i])))
        ++found;
      else
        reachable[i] = false;
    if (found < named->size())
      return context().refuse(op_, errc::no_quorum, "KV.READFROM has named a node that does not own the key");
    awaited.clear();
    request().read = request().read_owners = {protocol::quorum_level::kind::number, found};
    request().repair = protocol::read_repair::none; // A repair would pass on writes that a zone holds back.
  }
  auto [required, of_owners, zone] = op_.replicas.demand_on(owners, false);
  stays_in_zone_ = zone.stays;
  auto repair = request().repair.value_or(bucket.read_repair);
  foreground_ = repair == protocol::read_repair::foreground;
  auto may_ask_all = !bucket.is_convergent() || request().what == client_request::kind::get;
  get_.emplace(bucket.conflict, owners, reachable, required, of_owners,
               is_probe_ || (may_ask_all && context().gets % ask_all_every == 0), repair, awaited);
  get_->set_zone(zone, zone_.gives_up_on_zone());
  auto needs_each_copy = required == n || foreground_ || op_.log || op_.rule().needs_each_object();
  witnesses_.reset();
  if (required > 1 && !needs_each_copy && counts_.vouched.is_worth_trying())
    witnesses_.emplace();
  op_.replicas.start_clock(context().now);
  asked_late_ = 0;
  answerer_.reset();
  if (n > required || (bucket.sloppy && context().peers.ring().members.size() > n))
    context().hedge_later(op_, context().now, true);
  get_->start(*this);
}

std::optional<node_id> read_phase::stop() {
  if (get_ && !(answerer_ && get_->is_owner(*answerer_)))
    answerer_ = get_->answering_owner();
  get_.reset();
  return answerer_;
}

bool read_phase::needs_values() const { return request().reads_values() || op_.bucket->is_convergent(); }

void read_phase::send_get(node_id to) {
  ask_for(to, needs_values() ? replica_op::kind::get : replica_op::kind::outline, witnesses_.has_value());
}

void read_phase::send_digest(node_id to) {
  if (is_probe_ || op_.rule().needs_each_object()) // A probe ends with the first answer, whichever node gives it.
    return send_get(to);
  ask_for(to, replica_op::kind::digest, witnesses_.has_value());
}

void read_phase::ask_for(node_id to, replica_op::kind what, bool by_clock) {
  if (hedged_)
    asked_late_ |= 1U << op_.index_of(to);
  replica_op op;
  op.what = what;
  // Without sessions a probe needs nothing of the key, so it asks for one that is unlikely to cost a read of the disk.
  op.key = is_probe_ && !op_.bucket->has_sessions() ? std::string(1, '\0') : request().key;
  op.by_clock = by_clock;
  op_.rule().prepare_read(op);
  op_.replicas.send(to, std::move(op));
}

std::optional<node_id> read_phase::next_fallback() { return op_.replicas.next_fallback(stays_in_zone_); }

void read_phase::hedge(bool soon) {
  // A fallback may lack what the owners and other fallbacks have, so it is asked only once they are probably down.
  if (soon && !get_->has_owner_to_ask())
    return context().hedge_later(op_, op_.replicas.asked_at(), false);
  ++counts_.hedged;
  hedged_ = true;
  auto is_last_chance = 4 * (context().now - op_.replicas.asked_at()) >= 3 * context().env->config.read_timeout;
  auto is_straggler = [&](node_id x) { return is_last_chance || context().peers[x].is_late; };
  if (get_->replace_stragglers(is_straggler, *this) && !is_last_chance)
    context().hedge_later(op_, context().now, false);
  get_->hedge(*this);
  if (!get_->replied() && get_->has_owner_to_ask()) // The owner that was just asked may be silent as well.
    context().hedge_later(op_, context().now, true);
}

void read_phase::on_answer(node_id from, replica_answer& answer) {
  using kind = replica_answer::kind;
  if (auto at = op_.index_of(from); at < op_.replicas.nodes().size() && (asked_late_ >> at & 1) == 0)
    context().peers.answered(from, context().now - op_.replicas.asked_at());
  if (stays_in_zone_ && answer.what != kind::refused && !context().peers.distances().is_remote(from))
    zone_.on_local_answer();
  if (answer.what == kind::object && !needs_values()) // An older node sends no outline.
    if (auto x = protocol::outline(answer.data))
      answer.data = std::move(*x);
  if (answer.what == kind::object || answer.what == kind::outline) {
    // Increments count each other at one dot source, so its choice does not depend on which answer comes first.
    auto lagging = op_.rule().lagging_dot_source();
    if (!answerer_ || answerer_ == lagging ||
        (op_.bucket->is_convergent() && from != lagging && op_.index_of(from) < op_.index_of(*answerer_)))
      answerer_ = from;
    if (witnesses_)
      witnesses_->on_object(answer.clock, answer.digest);
    get_->object_received(from, std::move(answer.data), *this);
  } else if (answer.what == kind::page) {
    get_->page_received(from, answer.digest, *this);
  } else if (answer.what == kind::digest && answer.clock != 0) {
    if (witnesses_)
      witnesses_->on_clock(from, answer.clock);
  } else if (answer.what == kind::digest) {
    get_->digest_received(from, answer.digest, *this);
  } else if (answer.what == kind::refused) {
    if (answer.status == errc::busy)
      extend();
    if (answer.status == errc::behind)
      zone_.on_owner_behind();
    get_->failed(from, answer.status, *this);
  }
  judge_witnesses();
}

void read_phase::judge_witnesses() {
  while (auto x = witnesses_ ? witnesses_->next() : std::nullopt) {
    counts_.vouched.note(x->digest.has_value());
    if (x->digest) {
      get_->digest_received(x->node, *x->digest, *this);
    } else {
      ++counts_.read_after_all;
      asked_late_ |= 1U << op_.index_of(x->node);
      ask_for(x->node, replica_op::kind::digest, false);
    }
  }
}

void read_phase::reply_object(const std::string& object) {
  op_.then(is_probe_ ? next_step::begin_write : op_.rule().after_read(object));
}

/// A replica refuses a read as busy only after it has spent a part of the read timeout on others (read_queue.cpp), so a
/// read that is repeated at once does not spin.
void read_phase::reply_failed(errc why, const protocol::shortfall& missing) {
  if (op_.lower_read_quorum())
    op_.then(next_step::read_again);
  else if (!op_.session().takes_failed_read())
    why == errc::busy&& may_wait() ? op_.then(next_step::read_again) : op_.replicas.reply_failed(why, missing);
}

bool read_phase::fails_without_owner() {
  if (!get_ || get_->answering_owner())
    return false;
  op_.replicas.reply_failed(errc::no_quorum, {.needed = 1, .owners = true});
  return true;
}

bool read_phase::may_wait() const {
  return context().now < op_.began + disk_wait_timeouts * context().env->config.read_timeout || op_.rule().is_patient();
}

void read_phase::repair(node_id stale, node_id source) {
  begin_repair(request().key, stale, source, foreground_ && !op_.answered);
}

void read_phase::begin_repair(std::string_view key, node_id stale, node_id source, bool is_awaited) {
  awaited_repairs_ += is_awaited ? 1 : 0;
  ++counts_.repairs;
  ++repairs_;
  if (op_.log)
    op_.log->repairing(context().env->name_of(stale), context().env->name_of(source), context().now);
  context().port.repair({op_.vnode(), std::string{key}, stale, source, is_awaited ? op_.id : 0});
}

void read_phase::note_repaired(const repair_done& ended) {
  awaited_repairs_ -= awaits_repairs() ? 1 : 0;
  const auto& stale = context().env->name_of(ended.stale);
  const auto& source = context().env->name_of(ended.source);
  if (!ended.done)
    op_.replicas.set_refusal(fmt::format("{} could not be repaired from {}", stale, source));
  if (op_.log)
    op_.log->repaired(stale, source, ended.done, context().now);
}

void read_phase::explain(explanation::fields& summary) const {
  summary.emplace_back("hedged", hedged_ ? "yes" : "no");
  summary.emplace_back("repairs", std::to_string(repairs_));
}

} // namespace crema
