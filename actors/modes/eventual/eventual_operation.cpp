#include "actors/modes/eventual/eventual_operation.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

eventual_operation::eventual_operation(operation_context& context, request_state t, eventual_requests::counts& counts)
    : operation(context, std::move(t)), counts_(counts),
      convergent_(bucket->is_convergent() ? std::make_unique<convergent_state>() : nullptr),
      at_(request.begins_with_read() || convergent_ ? stage::reading : stage::writing) {
  place();
  if (request.write.is_local() && request.read.is_default()) // Clients cannot set R for a write that reads first.
    request.read = request.write;
  if (request.context) {
    causal_context_ = std::move(*request.context);
    has_context_ = true;
  }
}

void eventual_operation::place() {
  epoch_ = context_.peers.ring().epoch;
  set_nodes(context_.peers.owners_of(partition, *bucket));
  owners_ = holders_ = nodes_.size();
}

/// The owners alone, as each stage begins with.
void eventual_operation::reset_nodes() {
  settle_with_all();
  keep_nodes(owners_);
  holders_ = owners_;
  fallbacks_seen_ = 0;
  incomplete_ = held_by_ = must_apply_ = 0;
  refusal_.clear();
}

/// The quorum that the present stage needs. The search for a dot source stays in the zone if the write does.
protocol::quorum_demand eventual_operation::demand_on(const std::vector<node_id>& nodes, bool is_beside) const {
  protocol::owner_set set{context_.peers.ring(), *bucket, context_.env->self, nodes, is_beside};
  if (!writing() && !looks_for_dot_source_)
    return read_demand(set, request.read, request.read_owners);
  auto of_write = write_demand(set, request.write, request.write_owners);
  return writing() ? of_write : protocol::quorum_demand{1, 0, of_write.zone};
}

uint8_t eventual_operation::round() const {
  return static_cast<uint8_t>((rebased_ & 31) << 3 | static_cast<uint8_t>(at_));
}

void eventual_operation::start() {
  if (context_.peers.ring().epoch > epoch_)
    place();
  if (convergent_)
    if (auto prepared = prepare_convergent(); !prepared)
      return context_.reply_failure(*this, std::move(prepared.error()));
  if (writing())
    start_write();
  else
    start_read();
  go_on();
}

void eventual_operation::look_for_dot_source() {
  at_ = stage::reading;
  looks_for_dot_source_ = true;
  request.repair = protocol::read_repair::none;
}

/// Starts what follows a read: the same read again, or the write that it was for. The machine of the read must have
/// returned, because this replaces it.
void eventual_operation::go_on() {
  if (convergent_)
    go_on_after_step();
  if (std::exchange(read_next_, false))
    return read_again();
  if (std::exchange(write_next_, false))
    start_write();
}

void eventual_operation::on_answer(node_id from, replica_answer answer) {
  using kind = replica_answer::kind;
  if (answer.what == kind::progress && convergent_) {
    convergent_->patient_until = std::max(convergent_->patient_until, began + patience);
    return;
  }
  vnode_id vnode{bucket->id, partition};
  auto refused = answer.what == kind::refused;
  auto incomplete = refused && answer.status == errc::incomplete;
  if (incomplete || (!refused && answer.what != kind::written)) // Who is incomplete keeps writes aside, and says so.
    context_.peers.set_incomplete(vnode, from, incomplete);
  met_full_disk_ = met_full_disk_ || (refused && answer.status == errc::no_space);
  if (incomplete && may_ask(from))
    incomplete_ |= 1U << index_of(from);
  else if (refused)
    refusal_ = std::move(answer.data);
  if (refused && answer.status == errc::stale_epoch && !answered)
    on_stale(from);
  else if (writing())
    on_write_answer(from, answer);
  else
    on_read_answer(from, answer);
  go_on();
}

/// The node knows a newer ring than the one by which it was asked.
void eventual_operation::on_stale(node_id from) {
  if (writing() && !put_->has_dot()) {
    if (asked_epoch_ < epoch_) // It was asked before the change.
      return put_->refused(from, errc::stale_epoch, *this);
    refused_as_stale_ = from;
  }
  context_.port.want_ring(); // Its deadline is all that it waits for beside.
}

void eventual_operation::on_arrived(node_id node) {
  if (writing())
    put_->arrived(node, *this);
  else
    get_->arrived(node, *this);
  go_on();
}

void eventual_operation::on_lost(node_id node) {
  if (writing())
    put_->lost(node, *this);
  else
    get_->failed(node, errc::no_quorum, *this);
  go_on();
}

void eventual_operation::read_again() {
  if (waits_for_leader())
    convergent_->leader.reset();
  if (convergent_) {
    convergent_->queued.reset();
    convergent_->awaits_removal = false;
  }
  reset_nodes();
  ++rebased_;
  start_read();
  go_on();
}

void eventual_operation::on_ring() {
  ++counts_.rebased;
  reset_nodes();
  place();
  if (!writing())
    return read_again();
  rebased_ += put_->has_dot() ? 1 : 0;
  auto owners = present_owners();
  put_->rebase(owners, other_holders(), *this);
  if (auto dot_source = std::exchange(refused_as_stale_, std::nullopt))
    put_->refused(*dot_source, errc::stale_epoch, *this);
  go_on();
}

bool eventual_operation::take_more_time() {
  auto waits = std::exchange(waits_for_disk_, false) && !has_deadline_of_write();
  return !answered && (waits || (convergent_ && context_.now < convergent_->patient_until));
}

void eventual_operation::on_deadline() {
  if (!answered && has_removed_part() && convergent_->is_step)
    context_.refuse(*this, errc::timeout, {});
  else if (writing())
    put_->deadline_passed(*this);
  else if (waits_for_leader())
    context_.refuse(*this, errc::timeout, "no replica had all writes of the read quorum before the deadline");
  else if (convergent_ && convergent_->queued)
    context_.reply_failure(*this, too_busy_to_plan().value());
  else
    get_->deadline_passed(*this);
}

void eventual_operation::send(node_id to, replica_op op) {
  auto at = index_of(to);
  // A former owner keeps what it had in a temporary vnode.
  op.fallback = at >= (context_.peers.ring().joint() ? holders_ : owners_);
  if (at >= holders_ && !std::exchange(used_fallbacks_, true))
    ++counts_.fallback_requests;
  prepare(op);
  ask(at, std::move(op), at_ >= stage::writing_again);
}

std::optional<node_id> eventual_operation::next_fallback() {
  // New hints would hold back the tombstones whose space the removal of a fenced member needs.
  if (put_ && context_.env->shared->disks.any_is_full() && context_.peers.ring().last_fencing() != 0)
    return std::nullopt;
  if (!bucket->sloppy || request.read_from)
    return std::nullopt;
  const auto& list = context_.peers.preference_list(partition, *bucket);
  for (auto i = std::max(fallbacks_seen_, owners_); i < list.size(); ++i) {
    if (!context_.peers.reachable(list[i]) || may_ask(list[i]) ||
        (stays_in_zone_ && context_.peers.distances().is_remote(list[i])))
      continue;
    if (adds_data() &&
        context_.env->shared->disks.level_of(list[i]) >= protocol::disk_level::low) // Hints never fill a disk.
      continue;
    fallbacks_seen_ = i + 1;
    add_node(list[i]);
    return list[i];
  }
  return std::nullopt;
}

void eventual_operation::explain(explanation::fields& summary) const {
  auto yes_or_no = [](bool x) { return x ? "yes" : "no"; };
  if (put_) {
    summary.emplace_back("acks", std::to_string(put_->acks()));
    summary.emplace_back("acks_of_fallbacks", std::to_string(put_->fallback_acks()));
    summary.emplace_back("second_round", yes_or_no(put_->second_round()));
  }
  if (request.begins_with_read()) {
    summary.emplace_back("hedged", yes_or_no(hedged_));
    summary.emplace_back("repairs", std::to_string(repairs_));
  }
}

} // namespace crema
