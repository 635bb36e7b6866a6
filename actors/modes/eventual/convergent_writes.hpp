// The writes of crdt buckets at a replica: reads the key for its vnode, and keeps a causal bucket's deltas in order.
#pragma once

#include "actors/replica/partition_rules.hpp"
#include "protocol/convergent/early_deltas.hpp"

namespace crema {

class convergent_writes {
public:
  explicit convergent_writes(shard_context context) : context_(context) {}

  /// Gives a dot to the intent of a put. After a failure nothing is written.
  /// @param needed the writes of the key that the coordinator has read, in a causal bucket.
  result<protocol::vnode::given> give(const replica_op& op, held_vnode& at, const protocol::dot_clock& needed,
                                      timestamp time, const answer_fn& answer);
  /// @returns true if the delta was new. Fails as `behind` if the vnode lacks one of its causes.
  result<bool> apply(const replica_op& op, held_vnode& at, const answer_fn& answer);

private:
  result<std::string> stored_object(const held_vnode& at, const std::string& key) const;
  result<void> enter(held_vnode& at, const dot& id, const std::string& key, const std::string& delta,
                     const answer_fn& answer);
  result<void> apply_early_deltas(held_vnode& at, const std::string& key, const answer_fn& answer);
  unexpected lacks_cause() const;
  unexpected undecodable() const;

  shard_context context_;
  protocol::convergent::early_deltas early_;
};

} // namespace crema
