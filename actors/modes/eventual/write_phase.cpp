#include "actors/modes/eventual/write_phase.hpp"

#include "actors/modes/eventual/leaderless_operation.hpp"
#include "protocol/planted.hpp"
#include "protocol/sync/hold_back/hold_back.hpp"

namespace crema {

using protocol::bug;
using protocol::planted;

void write_phase::start(std::optional<node_id> answerer, bool needs_deadline) {
  const auto& nodes = op_.replicas.nodes();
  // A dot source that stays silent leaves the outcome unknown, so an owner that has just answered is preferred.
  auto prefers_self = nodes[0] == context().env->self && !(op_.bucket->is_convergent() && op_.bucket->has_sessions());
  if (answerer && !prefers_self)
    op_.replicas.prefer(*answerer);
  any_time_ = again_ = false;
  auto owners = present_owners();
  // Fallbacks would keep the write for owners that cannot take it.
  if (count_if(nodes, [this](auto x) { return !op_.replicas.lacks_room(x); }) < owners.required)
    return reply_failed(errc::no_space, {owners.required, 0, true, false});
  put_.emplace(owners, other_holders());
  if (context().env->any_time_is_taken())
    put_->go_beyond_any_time();
  if (request().ttl_ms != 0)
    request().expires_at = protocol::expiry_after(context().env->wall_ms(), std::exchange(request().ttl_ms, 0));
  if (needs_deadline)
    context().begin_write(op_);
  put_->start(*this);
}

void write_phase::stop() {
  put_.reset();
  held_ = {};
}

protocol::write_set write_phase::present_owners() {
  auto owners = write_set_of(op_.replicas.nodes(), false);
  stays_in_zone_ = owners.zone.stays;
  return owners;
}

/// The next or former owners, which need a second quorum. They become nodes of the request.
protocol::write_set write_phase::other_holders() {
  const auto& ring = context().peers.ring();
  auto nodes = ring.also_written(op_.partition, *op_.bucket);
  auto is_joint = ring.joint(op_.partition, *op_.bucket);
  if (nodes.empty() || (!is_joint && !context().peers.may_be_read_from_former(op_.partition, *op_.bucket)))
    return {};
  if (planted(is_joint ? bug::joint_old_only : bug::former_forgotten))
    return {};
  op_.replicas.add_holders(nodes);
  return write_set_of(std::move(nodes), true);
}

protocol::write_set write_phase::write_set_of(std::vector<node_id> nodes, bool is_beside) const {
  auto [required, of_owners, zone] = op_.replicas.demand_on(nodes, is_beside);
  auto reachable = context().peers.reachable(nodes);
  for (size_t i = 0; i < nodes.size(); ++i)
    if (op_.replicas.lacks_room(nodes[i]))
      reachable[i] = false;
  auto awaited = context().peers.awaited().among(nodes);
  return {std::move(nodes), std::move(reachable), required, of_owners, std::move(awaited), zone};
}

std::optional<node_id> write_phase::next_fallback() { return op_.replicas.next_fallback(stays_in_zone_); }

bool write_phase::is_unfit(node_id node) const { return context().peers[node].is_unfit; }

void write_phase::send_put(node_id to, timestamp after, bool any_time) {
  if (op_.session().takes_put(to))
    return;
  if (after != 0 && !again_) { // The same value gets another dot. Answers to the first round no longer matter.
    ++counts_.second_rounds;
    op_.settle_with_all();
    if (auto written = protocol::decode_lww(delta_))
      request().value = written->value;
  }
  again_ = after != 0;
  any_time_ = any_time;
  asked_epoch_ = op_.epoch();
  held_ = {};
  replica_op op;
  op.what = replica_op::kind::put;
  op.key = request().key;
  op.time = after;
  op.any_time = any_time;
  op_.rule().prepare_put(to, op);
  if (planted(bug::remove_repeated) && op.remove && !op_.bucket->is_convergent())
    op_.replicas.send(to, op, again_);
  op_.replicas.send(to, std::move(op), again_);
}

void write_phase::send_delta(node_id to) {
  replica_op op;
  op.what = replica_op::kind::apply;
  op.key = request().key;
  op.any_time = any_time_;
  op.may_be_held = zone_suffices_without(to) && held_.may_be_held_by(op_.index_of(to));
  op.data = delta_;
  op.dot_replica = given_.replica;
  op.dot_counter = given_.counter;
  op.time = time_;
  op_.rule().prepare_delta(to, op);
  op_.replicas.send(to, std::move(op), again_);
}

/// A step of a long removal sends no deltas to spare owners, because the next step would wait for their answers.
bool write_phase::admit_spare_delta(node_id to) {
  return !op_.rule().is_step() && context().peers.admit_spare_delta(to, context().now);
}

void write_phase::on_answer(node_id from, replica_answer& answer) {
  using kind = replica_answer::kind;
  auto is_held = answer.status == errc::busy && put_->has_dot() && protocol::is_held_back(*op_.bucket);
  auto is_remote = (answer.what == kind::written || is_held) && context().peers.distances().is_remote(from);
  if (is_remote)
    context().peers.on_delta_answered(from, request_overhead + request().key.size() + delta_.size(),
                                      context().now - op_.replicas.asked_at());
  if (answer.what == kind::given) {
    given_ = {answer.dot_replica, answer.dot_counter};
    time_ = answer.time;
    delta_ = std::move(answer.data);
    op_.rule().on_delta(from, given_, delta_);
    op_.replicas.start_clock(context().now);
    if (!op_.rule().is_step())
      std::string().swap(request().value); // From here on the delta carries the value.
    if (asked_epoch_ < op_.epoch())
      op_.replicas.next_round(); // Further answers of the dot source belong to the earlier ring.
    put_->dot_given(from, answer.time, answer.durable, *this);
  } else if (answer.what == kind::written) {
    put_->acked(from, op_.bucket->conflict == conflict_rule::lww ? answer.time : 0, *this);
  } else if (auto step = op_.rule().on_write_answer(from, answer)) {
    op_.then(*step);
  } else if (is_held && is_remote && !put_->replied() && op_.may_ask(from) &&
             held_.may_be_held_by(op_.index_of(from))) {
    if (held_.empty())
      context().remind(op_);
    held_.on_held(op_.index_of(from));
  } else if (answer.what == kind::refused) {
    answer.status == errc::clock_skew ? put_->ahead(from, answer.time, *this) : on_refused(from, answer.status);
  }
  review_held();
}

void write_phase::reply_written() {
  counts_.fallback_acks += op_.rule().is_step() ? 0 : put_->fallback_acks();
  op_.rule().after_write(given_);
}

void write_phase::reply_failed(errc why, const protocol::shortfall& missing) {
  op_.replicas.reply_failed(why, missing);
}

bool write_phase::all_have_it() const { return has_dot() && put_->acks() == op_.replicas.holders(); }

bool write_phase::replaces_stale_dot_source(node_id from) {
  auto was_asked_before_change = !has_dot() && asked_epoch_ < op_.epoch();
  if (was_asked_before_change)
    on_refused(from, errc::stale_epoch);
  else if (!has_dot())
    refused_as_stale_ = from;
  return was_asked_before_change;
}

void write_phase::on_ring() {
  held_ = {};
  if (has_dot())
    op_.replicas.next_round();
  auto owners = present_owners();
  put_->rebase(owners, other_holders(), *this);
  if (auto dot_source = std::exchange(refused_as_stale_, std::nullopt))
    on_refused(*dot_source, errc::stale_epoch);
}

/// True for an owner in another zone that may hold the delta back, because the write does not need it.
bool write_phase::zone_suffices_without(node_id owner) const {
  const auto& peers = context().peers;
  if (!peers.distances().is_remote(owner) || !protocol::is_held_back(*op_.bucket) || op_.rule().is_step())
    return false;
  auto is_near = [&](node_id x) {
    return !peers.distances().is_remote(x) && peers.reachable(x) && !op_.replicas.lacks_room(x);
  };
  auto suffices = [&](const std::vector<node_id>& nodes, bool is_beside) {
    return nodes.empty() || count_if(nodes, is_near) >= op_.replicas.demand_on(nodes, is_beside).required;
  };
  return suffices(peers.ring().owners_of(op_.partition, *op_.bucket), false) &&
         suffices(peers.ring().also_written(op_.partition, *op_.bucket), true);
}

/// If a local owner is lost or stays silent, an owner that holds the delta back gets it again and has to apply it.
void write_phase::review_held() {
  using verdict = protocol::held_deltas::verdict;
  for (size_t i = 0; !held_.empty() && i < op_.replicas.nodes().size(); ++i) {
    if (!held_.is_held_by(i))
      continue;
    auto owner = op_.replicas.nodes()[i];
    auto is_late = context().now - op_.replicas.asked_at() > context().env->config.write_timeout / 4;
    auto what =
        held_.review(i, may_need(owner) && context().peers.reachable(owner), !is_late && zone_suffices_without(owner));
    if (what == verdict::give_up)
      on_refused(owner, errc::busy);
    else if (what == verdict::send_again)
      send_delta(owner);
  }
}

void write_phase::on_reminder() {
  review_held();
  if (!held_.empty())
    context().remind(op_);
}

void write_phase::explain(explanation::fields& summary) const {
  if (!put_)
    return;
  summary.emplace_back("acks", std::to_string(put_->acks()));
  summary.emplace_back("acks_of_fallbacks", std::to_string(put_->fallback_acks()));
  summary.emplace_back("second_round", put_->second_round() ? "yes" : "no");
}

} // namespace crema
