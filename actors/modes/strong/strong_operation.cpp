#include "actors/modes/strong/strong_operation.hpp"

#include <fmt/format.h>

namespace crema {

const protocol::strong::partition_roles* strong_operation::roles() const {
  const auto& all = room_.peers.ring().roles;
  auto found = all.find({bucket->id, partition});
  return found != all.end() ? &found->second : nullptr;
}

bool strong_operation::is_outdated(const protocol::ring& ring) const {
  auto found = ring.roles.find({bucket->id, partition});
  return ring.since_of(partition) > epoch_ || (found != ring.roles.end() && found->second.since > epoch_);
}

void strong_operation::start() {
  if (!request.only_looks || !look_here())
    ask_primary();
}

/// @returns whether this node may, and was asked.
bool strong_operation::look_here() {
  auto may = permits_.find({bucket->id, partition});
  if (may == permits_.end())
    return false;
  if (room_.env->own_time() >= may->second.until) {
    permits_.erase(may);
    return false;
  }
  looking_ = true;
  epoch_ = room_.peers.ring().epoch;
  set_nodes({room_.env->self});
  replica_op op;
  op.what = replica_op::kind::look;
  op.key = request.key;
  op.data = request.value;
  op.dot_replica = may->second.committed.reign;
  op.dot_counter = may->second.committed.index;
  ask(0, std::move(op), false);
  return true;
}

void strong_operation::ask_primary() {
  settle_with_all();
  looking_ = false;
  ++round_;
  epoch_ = room_.peers.ring().epoch;
  const auto* known = roles();
  set_nodes(known != nullptr ? std::vector<node_id>{known->primary} : std::vector<node_id>{});
  if (known == nullptr || !room_.peers.reachable(known->primary))
    return try_again_later();
  waits_ = false;
  asked_at_ = room_.env->own_time();
  replica_op op;
  op.what = replica_op::kind::run;
  op.key = request.key;
  op.data = request.value;
  op.dot_replica = client_;
  op.dot_counter = id;
  op.time = asked_; // The number of this copy (protocol/modes/strong/resent_requests.hpp).
  unanswered_ = true;
  ask(0, std::move(op), asked_++ > 0);
}

/// The request itself may be what ends primaries. One that is only silent, or was stopped in good order, has not
/// crashed.
void strong_operation::on_lost(node_id node) {
  auto may_have_crashed = room_.peers[node].why == "connection lost";
  if (std::exchange(unanswered_, false) && may_have_crashed && ++lost_primaries_ == 2)
    return room_.refuse(*this, errc::no_quorum,
                        fmt::format("partition {} has lost its primary twice during this request, which is not sent "
                                    "again; outcome unknown",
                                    partition));
  try_again_later();
}

void strong_operation::try_again_later() {
  if (!std::exchange(waits_, true))
    room_.hedge_later(*this, room_.now, false);
}

void strong_operation::hedge(bool /*soon*/) {
  if (std::exchange(waits_, false))
    ask_primary();
}

void strong_operation::on_answer(node_id /*from*/, replica_answer answer) {
  unanswered_ = false;
  if (answer.what == replica_answer::kind::ran) {
    if (answer.time != 0)
      permits_[{bucket->id, partition}] = {asked_at_ + std::chrono::milliseconds{answer.time},
                                           {answer.dot_replica, answer.dot_counter}};
    client_reply r;
    r.values.push_back({std::move(answer.data)});
    return room_.reply(*this, std::move(r));
  }
  if (looking_)
    return ask_primary();
  refusal_ = std::move(answer.data);
  if (answer.status == errc::not_owner || answer.status == errc::stale_epoch) // Another one is by now.
    room_.port.want_ring();
  else if (answer.status != errc::late)
    return room_.refuse(*this, answer.status, std::move(refusal_));
  try_again_later();
}

void strong_operation::on_deadline() {
  const auto* known = roles();
  std::string why;
  if (known == nullptr)
    why = fmt::format("partition {} has no primary yet", partition);
  else if (const auto& x = room_.peers[known->primary]; !room_.peers.reachable(known->primary))
    why = fmt::format("the primary of partition {}, {}, cannot be reached: {}", partition,
                      room_.env->name_of(known->primary), x.why);
  else
    why = fmt::format("the primary of partition {}, {}, {}", partition, room_.env->name_of(known->primary),
                      refusal_.empty() ? "is busy, as with slow scripts, or does not reach all owners that are in sync"
                                       : "refuses: " + refusal_);
  room_.refuse(*this, errc::no_quorum, why + (asked_ > 0 ? "; outcome unknown" : "; nothing was done"));
}

void strong_operation::explain(explanation::fields& summary) const {
  summary.emplace_back("epoch", std::to_string(room_.peers.ring().epoch));
  summary.emplace_back("asked_primary", std::to_string(asked_));
  if (const auto* known = roles()) {
    summary.emplace_back("primary", room_.env->name_of(known->primary));
    summary.emplace_back("primary_since_epoch", std::to_string(known->reign));
  }
}

} // namespace crema
