// The start of the next batch, when its writes come from several nodes. A batch is a round, whose senders are
// coordinators, or a sync, whose senders are primaries.
//
// A batch that starts for the first sender makes the others wait for a second one. So a batch waits for all nodes that
// have written lately, but no longer than a batch takes. The senders are then answered together, and return together.
//
// Invariant: a lone write never waits, nor does a lone sender. If most waits are in vain, waiting is suspended.
#pragma once

#include "base/lease_clock.hpp"
#include "base/types.hpp"

#include <chrono>
#include <map>
#include <optional>

namespace crema::protocol::strong {

class sender_pace {
public:
  /// Notes writes of clients for the next batch.
  void on_writes(node_id node, size_t writes, lease_instant now);
  void on_begun(lease_instant now);
  void on_ended(lease_instant now);
  /// The time until which the next batch waits for missing senders, if it does.
  std::optional<lease_instant> waits_until() const;

private:
  bool is_paced() const;
  bool lacks_sender() const;

  std::map<node_id, size_t> batches_since_; // For each recent sender, the batches that have begun since its last write.
  size_t writes_ = 0;                       // The writes that wait for the next batch.
  lease_instant due_since_{};
  std::optional<lease_instant> began_; // The batch that is under way.
  std::chrono::nanoseconds took_{};
  size_t misses_ = 0;  // Waits in vain, less those that have succeeded since.
  size_t unpaced_ = 0; // The batches until waiting resumes.
};

} // namespace crema::protocol::strong
