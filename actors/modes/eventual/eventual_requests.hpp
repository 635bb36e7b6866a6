// The state and the counters that all requests for eventual buckets share at one coordinator.
#pragma once

#include "actors/coordinator/operation.hpp"
#include "protocol/modes/eventual/clock_witnesses.hpp"

namespace crema {

namespace protocol::convergent {
class recent_totals;
}

class leaderless_operation;
class plan_queue;

class eventual_requests : public request_mode {
public:
  explicit eventual_requests(operation_context& context) : context_(context) {}

  std::unique_ptr<operation> begin(request_state t) override;
  /// Lists the owners, the next or former owners, and the fallbacks.
  std::vector<explanation::fields> explain_nodes(const protocol::bucket& bucket, partition_id partition) override;
  void count(std::map<std::string, uint64_t>& counters) const override;

  struct counts {
    uint64_t repairs = 0, hedged = 0, fallback_requests = 0, fallback_acks = 0, second_rounds = 0, rebased = 0;
    uint64_t read_after_all = 0; ///< Reads by owners whose clock hash did not match (clock_witnesses).
    uint64_t whole_reads = 0;    ///< Convergent keys that were read again because excerpts were not sufficient.
    uint64_t early_deltas = 0;   ///< Deltas that an owner refused because it lacked a cause.
    protocol::witness_record vouched;
    std::shared_ptr<plan_queue> plans; ///< Created for the first large write to a crdt bucket.
    std::shared_ptr<protocol::convergent::recent_totals> totals; ///< Created for the first increment.
    protocol::monotonic planned_at{};
    size_t planned_bytes = 0; ///< The size of the crdt writes whose reads ended in the event at `planned_at`.
    std::vector<std::weak_ptr<const operation*>> removals; ///< The requests that remove many counters.
  };

protected:
  operation_context& context_;
  counts counts_;
};

} // namespace crema
