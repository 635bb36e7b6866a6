// Finds the node that most clients of a bucket use. With the primary on that node, requests need no further hop, and
// those that arrive together are written together.
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"
#include "base/types.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

namespace crema::protocol::strong {

class request_origins {
public:
  using counts = std::map<node_id, uint64_t>;
  static constexpr tunable<uint32_t> requests_min{128, 2, 8}; ///< The least size of a sample.
  static constexpr tunable_time sample_min{std::chrono::seconds{1}, 10, 500};
  static constexpr uint32_t samples_alike = 3; ///< This many consecutive samples must agree.
  static constexpr tunable_time forgotten_after{std::chrono::minutes{5}, 2000, 30000}; ///< Since the last sample.

  /// @param by the node that its client talks to.
  void count(node_id by, lease_instant now);
  /// The node that receives most requests. Empty if the requests are few, or spread over the nodes.
  std::optional<node_id> most_by(lease_instant now) const;
  /// Drops the verdict, but not the totals.
  void forget();
  const counts& totals() const { return totals_; }

private:
  counts totals_, judged_totals_;
  uint32_t all_ = 0;
  lease_instant began_{}, judged_{};
  std::optional<node_id> seen_, settled_;
  uint32_t alike_ = 0;
};

} // namespace crema::protocol::strong
