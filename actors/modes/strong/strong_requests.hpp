// Requests for strong buckets at one coordinator.
#pragma once

#include "actors/coordinator/operation.hpp"
#include "protocol/modes/strong/log/log_runs.hpp"
#include "protocol/modes/strong/transactions/hot_keys.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

namespace crema {

class strong_requests final : public request_mode {
public:
  /// A primary's last word on a partition. The position stays committed after the permit has ended.
  struct permit {
    permit() = default;
    permit(node_id at, lease_instant asked, std::chrono::milliseconds time, protocol::strong::position known)
        : backup(at), renew_at(asked + time / 2), until(asked + time), committed(known) {}

    node_id backup{}; ///< The node that may answer reads.
    lease_instant renew_at{}, until{};
    protocol::strong::position committed;
  };
  using permits = boost::unordered_flat_map<vnode_id, permit, std::hash<vnode_id>>;
  struct round_counts {
    uint64_t unlocked = 0, repeated = 0, locked = 0;
  };

  explicit strong_requests(operation_context& context);

  std::unique_ptr<operation> begin(request_state t) override;
  /// The primary, the owners that are in sync, and the others.
  std::vector<explanation::fields> explain_nodes(const protocol::bucket& bucket, partition_id partition) override;
  void count(std::map<std::string, uint64_t>& counters) const override;

private:
  operation_context& context_;
  uint64_t client_;
  permits permits_;
  protocol::strong::hot_keys hot_keys_;
  round_counts rounds_;
};

} // namespace crema
