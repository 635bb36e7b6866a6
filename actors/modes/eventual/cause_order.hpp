// The coordinator's part in keeping the writes of a crdt key in causal order, in causal buckets: a replica refuses a
// write as `behind` if it lacks one of its causes (convergent_writes.hpp).
#pragma once

#include "actors/modes/eventual/leaderless_operation.hpp"
#include "protocol/planted.hpp"

#include <set>

namespace crema {

class cause_order : operation_part {
public:
  explicit cause_order(const operation_part& part) : operation_part(part) {}

  std::optional<node_id> lagging_dot_source() const { return lagging_dot_source_; }
  bool is_lagging(node_id owner) const { return lagging_.contains(owner); }
  void on_put(node_id to) {
    dot_source_ = to;
    if (protocol::planted(protocol::bug::increment_repeated))
      context().remind(op_);
  }
  void on_step_written() { sent_again_ = lagging_ = {}; }

  /// The dot source lacks a write that was read from another owner, and has written nothing. The request starts over.
  next_step on_dot_source_behind(node_id source) {
    constexpr uint32_t restarts_max = 24; // Below the 32 rounds that round() can tell apart.
    if (op_.answered || ++restarts_ > restarts_max) {
      op_.write.on_refused(source, errc::unseen);
      return next_step::wait;
    }
    for (size_t i = 0; restarts_ > 1 && i < op_.replicas.owners(); ++i) // At first, the write is probably on its way.
      if (auto owner = op_.replicas.nodes()[i]; owner != source && context().peers.reachable(owner))
        ask_for_repair(source, owner);
    lagging_dot_source_ = source;
    return next_step::read_again;
  }

  /// An owner lacks a cause of the delta. That is usually on its way, so the delta is repeated once. After that the
  /// owner is left to anti-entropy, unless the quorum still waits.
  void on_owner_behind(node_id owner) {
    if (!op_.may_ask(owner))
      return;
    ++counts_.early_deltas;
    if (sent_again_.insert(owner).second)
      return op_.write.send_delta(owner);
    if (!op_.write.may_need(owner))
      return op_.write.on_refused(owner, errc::behind);
    if (lagging_.empty())
      context().remind(op_);
    lagging_.insert(owner);
    ask_for_repair(owner, dot_source_);
  }

  void on_reminder() {
    if (protocol::planted(protocol::bug::increment_repeated) && op_.write.is_running() && !op_.write.has_dot())
      op_.write.on_refused(dot_source_, errc::incomplete);
    for (auto owner : lagging_)
      if (op_.may_ask(owner) && context().peers.reachable(owner))
        op_.write.send_delta(owner);
    lagging_.clear();
  }

private:
  node_id dot_source_{};
  std::optional<node_id> lagging_dot_source_;
  uint32_t restarts_ = 0;
  std::set<node_id> sent_again_; // These owners have refused the delta once.
  std::set<node_id> lagging_;    // These get it again at the next reminder.
};

} // namespace crema
