// Sync points tell whether everything that this node had at some moment has reached its owners.
#pragma once

#include "actors/handoff/sync_rounds.hpp"

#include <nlohmann/json_fwd.hpp>

namespace crema {

class sync_points {
public:
  static constexpr size_t sync_points_max = 64;
  /// How long a sync point is kept after the last question about it.
  static constexpr std::chrono::minutes sync_point_kept{1};

  sync_points(sync_context& context, sync_rounds& rounds) : ctx_(context), rounds_(rounds) {}

  /// Creates a sync point, or tells the progress of one.
  void answer(const sync_point_query& query);
  void note_report(size_t shard);
  void forget_unused();

private:
  struct sync_point {
    std::optional<protocol::clocks_by_vnode> what;
    /// Counts each shard's reports. The first may predate the sync point, so only the second has all earlier writes.
    std::vector<uint8_t> reports;
    caf::actor_clock::time_point asked; ///< When a client last asked about it.
  };

  nlohmann::json progress(uint64_t id, sync_point& point);
  nlohmann::json answer_to(uint64_t id);

  sync_context& ctx_;
  sync_rounds& rounds_;
  std::map<uint64_t, sync_point> points_;
  uint64_t next_id_ = 1;
};

} // namespace crema
