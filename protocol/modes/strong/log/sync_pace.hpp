// The start of a shard's next sync, when the primaries of its partitions are on several nodes.
//
// Each of those nodes sends its rounds at its own time. A sync that starts for the first round makes the others wait
// for a second one. So a sync waits for the rounds of all nodes that have written lately, but no longer than a sync
// takes. The rounds then end together, and the next ones begin together.
//
// Invariant: a sync never waits for a lone write, or if only one node writes. After waits in vain, waiting is
// suspended.
#pragma once

#include "base/lease_clock.hpp"
#include "base/types.hpp"

#include <chrono>
#include <map>
#include <optional>

namespace crema::protocol::strong {

class sync_pace {
public:
  /// The next sync has to cover these writes of clients, which a primary on `node` has run.
  void on_writes(node_id node, size_t writes, lease_instant now);
  void on_begun(lease_instant now);
  void on_ended(lease_instant now);
  /// The time until which the next sync waits for missing rounds, if it does.
  std::optional<lease_instant> waits_until() const;

private:
  bool is_paced() const;
  bool lacks_round() const;

  std::map<node_id, size_t> syncs_since_; // For each recent writer, the syncs that have begun since its last round.
  size_t writes_ = 0;                     // The writes that wait for the next sync.
  lease_instant due_since_{};
  std::optional<lease_instant> began_; // The sync that is under way.
  std::chrono::nanoseconds took_{};
  size_t misses_ = 0;  // Waits in vain, less those that have succeeded since.
  size_t unpaced_ = 0; // The syncs until waiting resumes.
};

} // namespace crema::protocol::strong
