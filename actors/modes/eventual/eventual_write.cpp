#include "actors/modes/eventual/eventual_operation.hpp"

#include "protocol/planted.hpp"
#include "protocol/sync/hold_back/hold_back.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::bug;
using protocol::planted;

void eventual_operation::start_write() {
  auto n = static_cast<uint32_t>(owners_);
  if (!request.write.resolve(n, 1) || !request.write_owners.resolve(n, 0))
    return context_.refuse(*this, errc::no_quorum, fmt::format("W or PW is more than N {}", n));
  reset_nodes(); // Late answers of the read that went before are not waited for.
  auto first = get_.has_value();
  // A dot source that stays silent leaves the outcome unknown: so one is asked that has just answered.
  if (get_ && std::find(nodes_.begin(), nodes_.end(), answerer_) == nodes_.end()) // A fallback gave the object.
    answerer_ = get_->answering_owner();
  auto prefers_self = nodes_[0] == context_.env->self && !(convergent_ && bucket->has_sessions());
  if (auto x = std::find(nodes_.begin(), nodes_.end(), answerer_); x != nodes_.end() && !prefers_self)
    std::rotate(nodes_.begin(), x, x + 1);
  get_.reset();
  at_ = stage::writing;
  auto owners = present_owners();
  // Fallbacks would keep the write for owners that cannot take it.
  auto with_room = std::count_if(nodes_.begin(), nodes_.end(), [this](node_id node) { return !lacks_room(node); });
  if (with_room < owners.required)
    return reply_failed(errc::no_space, {owners.required, 0, true, false});
  put_.emplace(owners, other_holders());
  if (context_.env->any_time_is_taken())
    put_->go_beyond_any_time();
  if (request.ttl_ms != 0)
    request.expires_at = protocol::expiry_after(context_.env->wall_ms(), std::exchange(request.ttl_ms, 0));
  if (first && !looks_for_dot_source_)
    context_.begin_write(*this);
  put_->start(*this);
}

bool eventual_operation::lacks_room(node_id node) const {
  const auto& disks = context_.env->shared->disks;
  return adds_data() && (disks.is_full(node) || !disks.fits(node, request.value.size())) &&
         !planted(bug::reserve_ignored);
}

protocol::write_set eventual_operation::present_owners() {
  auto owners = write_set_of(nodes_, false);
  stays_in_zone_ = owners.zone.stays;
  return owners;
}

/// Of whom a write needs a quorum beside that of the owners; they become nodes of the request.
protocol::write_set eventual_operation::other_holders() {
  const auto& ring = context_.peers.ring();
  auto nodes = ring.also_written(partition, *bucket);
  auto is_joint = ring.joint(partition, *bucket);
  if (nodes.empty() || (!is_joint && !context_.peers.may_be_read_from_former(partition, *bucket)))
    return {};
  if (planted(is_joint ? bug::joint_old_only : bug::former_forgotten))
    return {};
  for (auto node : nodes)
    if (!may_ask(node))
      add_node(node);
  holders_ = nodes_.size();
  return write_set_of(std::move(nodes), true);
}

protocol::write_set eventual_operation::write_set_of(std::vector<node_id> nodes, bool is_beside) const {
  auto demand = demand_on(nodes, is_beside);
  protocol::write_set result;
  result.reachable = context_.peers.reachable(nodes);
  for (size_t i = 0; i < nodes.size(); ++i)
    if (lacks_room(nodes[i]))
      result.reachable[i] = false;
  result.awaited = context_.peers.awaited().among(nodes);
  result.nodes = std::move(nodes);
  result.required_owners = demand.required_owners;
  result.required = demand.required;
  result.zone = demand.zone;
  return result;
}

void eventual_operation::on_write_answer(node_id from, replica_answer& answer) {
  using kind = replica_answer::kind;
  auto is_held = answer.status == errc::busy && put_->has_dot() && protocol::is_held_back(*bucket);
  if ((answer.what == kind::written || is_held) && context_.peers.distances().is_remote(from))
    context_.peers.on_delta_answered(from, request_overhead + request.key.size() + delta_.size(),
                                     context_.now - asked_at_);
  if (answer.what == kind::given) {
    given_ = {answer.dot_replica, answer.dot_counter};
    time_ = answer.time;
    asked_at_ = context_.now;
    delta_ = std::move(answer.data);
    if (!convergent_ || !convergent_->is_step)
      std::string().swap(request.value);       // From here on the delta carries it.
    rebased_ += asked_epoch_ < epoch_ ? 1 : 0; // Further answers of the dot source belong to the earlier ring.
    put_->dot_given(from, answer.time, answer.durable, *this);
  } else if (answer.what == kind::written) {
    put_->acked(from, bucket->conflict == conflict_rule::lww ? answer.time : 0, *this);
  } else if (answer.what == kind::object && amends() && !put_->has_dot()) {
    amend_newer(answer.data);
  } else if (answer.what == kind::refused && answer.status == errc::behind && convergent_) {
    put_->has_dot() ? on_owner_behind(from) : on_dot_source_behind(from);
  } else if (is_held && !put_->replied() && may_ask(from) && context_.peers.distances().is_remote(from) &&
             (must_apply_ >> index_of(from) & 1) == 0) {
    if (held_by_ == 0)
      context_.remind(*this);
    held_by_ |= 1U << index_of(from);
  } else if (answer.what == kind::refused) {
    if (answer.status == errc::clock_skew)
      put_->ahead(from, answer.time, *this);
    else // Who lacks what is to be amended gives no dot; another may.
      put_->refused(from, amends() && answer.status == errc::behind ? errc::incomplete : answer.status, *this);
  }
  review_held();
}

void eventual_operation::send_put(node_id to, timestamp after, bool any_time) {
  asked_epoch_ = epoch_;
  held_by_ = must_apply_ = 0;
  if (after == 0)
    at_ = any_time ? stage::writing_at_any_time : stage::writing;
  else
    write_again(any_time);
  if (convergent_)
    return send_intent(to, any_time);
  replica_op op;
  op.time = after;
  op.what = replica_op::kind::put;
  op.any_time = any_time;
  op.remove = request.what == client_request::kind::remove;
  op.has_context = has_context_ && !planted(bug::context_dropped);
  if (has_context_)
    op.context = causal_context_.encode();
  op.key = request.key;
  op.data = request.value; // Another dot source may be asked for the same.
  if (amends()) {
    op.what = replica_op::kind::amend;
    op.data = amended_;
    op.time = std::max(after, protocol::newest_time(amended_));
  }
  op.expires_at = request.expires_at;
  if (op.expires_at != 0)
    op.ttl_ms = protocol::time_left(op.expires_at, context_.env->wall_ms());
  if (planted(bug::remove_repeated) && op.remove)
    send(to, op);
  send(to, std::move(op));
}

/// The same value once more, under a dot of its own; answers to the first round are of no interest any more.
void eventual_operation::write_again(bool any_time) {
  if (at_ < stage::writing_again) {
    ++counts_.second_rounds;
    settle_with_all();
    if (auto written = protocol::decode_lww(delta_))
      request.value = written->value;
  }
  at_ = any_time ? stage::writing_again_at_any_time : stage::writing_again;
}

/// True for an owner in another zone whose acknowledgement the write does not need.
bool eventual_operation::may_be_held_by(node_id to) const {
  const auto& peers = context_.peers;
  if (!peers.distances().is_remote(to) || !protocol::is_held_back(*bucket) || (convergent_ && convergent_->is_step))
    return false;
  auto zone_suffices = [&](const std::vector<node_id>& nodes, bool is_beside) {
    auto is_near = [&](node_id x) { return !peers.distances().is_remote(x) && peers.reachable(x) && !lacks_room(x); };
    return nodes.empty() || std::count_if(nodes.begin(), nodes.end(), is_near) >= demand_on(nodes, is_beside).required;
  };
  return zone_suffices(peers.ring().owners_of(partition, *bucket), false) &&
         zone_suffices(peers.ring().also_written(partition, *bucket), true);
}

/// The quorum counts on an owner that holds the delta back until the reply. If a local owner is lost or stays silent,
/// the holding owner gets the delta again and has to apply it.
void eventual_operation::review_held() {
  for (size_t i = 0; held_by_ != 0 && i < nodes_.size(); ++i) {
    if ((held_by_ >> i & 1) == 0)
      continue;
    auto owner = nodes_[i];
    if (put_->replied() || put_->is_spare(owner) || !context_.peers.reachable(owner)) {
      held_by_ &= ~(1U << i);
      put_->refused(owner, errc::busy, *this);
    } else if (!may_be_held_by(owner) || context_.now - asked_at_ > context_.env->config.write_timeout / 4) {
      held_by_ &= ~(1U << i);
      must_apply_ |= 1U << i;
      send_delta(owner);
    }
  }
}

void eventual_operation::send_delta(node_id to) {
  replica_op op;
  op.what = replica_op::kind::apply;
  op.any_time = at_ == stage::writing_at_any_time || at_ == stage::writing_again_at_any_time;
  op.key = request.key;
  op.only_in_order = convergent_ && convergent_->lagging.count(to) == 0;
  op.may_be_held = may_be_held_by(to) && (must_apply_ >> index_of(to) & 1) == 0;
  op.data = delta_;
  op.dot_replica = given_.replica;
  op.dot_counter = given_.counter;
  op.time = time_;
  send(to, std::move(op));
}

/// The step of a removal would have to wait for the answer (go_on_after_step).
bool eventual_operation::admit_spare_delta(node_id to) {
  return !(convergent_ && convergent_->is_step) && context_.peers.admit_spare_delta(to, context_.now);
}

void eventual_operation::reply_written() {
  if (convergent_ && convergent_->is_step) {
    ++convergent_->steps;
    return;
  }
  client_reply r;
  r.written = given_;
  if (!reply_.empty())
    r.values.push_back({std::move(reply_)});
  r.existed = existed_;
  if (bucket->conflict != conflict_rule::lww) {
    r.context = std::move(causal_context_);
    r.context.add(given_);
  }
  counts_.fallback_acks += put_->fallback_acks();
  finish(std::move(r));
}

} // namespace crema
