#include "actors/coordinator/operation.hpp"

#include <algorithm>
#include <atomic>
#include <cassert>

namespace crema {

namespace {

size_t cost_of(const replica_op& op) { return request_overhead + op.key.size() + op.data.size() + op.context.size(); }

} // namespace

uint64_t operation_context::new_moment() {
  static std::atomic<uint64_t> last{0};
  return ++last;
}

size_t operation::index_of(node_id node) const {
  return static_cast<size_t>(std::find(nodes_.begin(), nodes_.end(), node) - nodes_.begin());
}

void operation::set_nodes(std::vector<node_id> nodes) {
  nodes_ = std::move(nodes);
  costs_.resize(nodes_.size());
}

void operation::keep_nodes(size_t count) {
  nodes_.resize(count);
  costs_.resize(count);
}

void operation::add_node(node_id node) {
  nodes_.push_back(node);
  costs_.push_back(0);
}

void operation::ask_about(partition_id subject, size_t at, replica_op&& op, bool again) {
  assert(at < nodes_.size());
  op.request = id << 8 | round();
  op.bucket = bucket->id;
  op.partition = subject;
  auto to = nodes_[at];
  auto cost = cost_of(op);
  context_.peers.charge(to, cost, owes(at) ? 0 : 1);
  outstanding_ |= 1U << at;
  costs_[at] += cost;
  if (log)
    log->asked(context_.env->name_of(to), op, again, context_.now);
  exchanges_.asked(to, op, context_.now - began);
  context_.port.send(to, std::move(op));
}

void operation::settle_with(node_id node) {
  if (auto at = index_of(node); at < nodes_.size())
    settle(at);
}

void operation::settle_with_all() {
  for (size_t at = 0; at < nodes_.size(); ++at)
    settle(at);
}

void operation::settle_overdue() {
  for (size_t at = 0; at < nodes_.size(); ++at)
    if (owes(at) && has_begun_to_write() && !has_primary())
      context_.peers.on_overdue(nodes_[at]);
  settle_with_all();
}

void operation::settle(size_t at) {
  if (!owes(at))
    return;
  context_.peers.discharge(nodes_[at], std::exchange(costs_[at], 0));
  outstanding_ &= ~(1U << at);
}

} // namespace crema
