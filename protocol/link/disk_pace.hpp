// How long this node's disk takes for a sync. Nodes tell each other, so that a primary can go on without an owner whose
// disk is much slower than the others (docs/internals/strong.md, "Limping disks").
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"

#include <array>
#include <chrono>
#include <optional>

namespace crema::protocol {

struct sync_times {
  using duration = std::chrono::nanoseconds;
  /// A disk that is quicker than this never counts as limping, whatever the others take.
  static constexpr std::chrono::milliseconds limping_from{100};

  duration recent{}; ///< What a sync has taken throughout the last seconds. 0: not known.
  duration held{};   ///< What it took when the disk last limped, until it has been quick for long enough. Else 0.

  bool is_slow_now() const { return recent >= limping_from; }
  bool is_limping() const { return held.count() > 0; }
};

class disk_pace {
public:
  static constexpr std::chrono::seconds window{1};
  /// A limping disk has to stay quick for `probation_min`. Each relapse doubles that, up to `probation_max`.
  static constexpr tunable_time probation_min{std::chrono::seconds{20}, 1000, 10000};
  static constexpr tunable_time probation_max{std::chrono::seconds{640}, 20000, 40000};

  void on_sync(lease_instant began, lease_instant ended);
  /// A sign that this process runs. The time for which the next one is missed does not count for a sync.
  /// @param next when that is due. Nothing: no more will come.
  void on_awake(lease_instant now, std::optional<lease_instant> next);
  sync_times times() const { return {recent_, held_}; }
  /// True once per window while the disk is on probation: an idle disk needs syncs to show that it has recovered.
  bool probe_is_due(lease_instant now);

private:
  struct span {
    lease_instant from{}, to{};
  };
  /// The last time for which this process has stood still. A sync can end before the next sign of life.
  span last_pause(lease_instant now) const;
  void judge(lease_instant now);

  // The open window. A sync weighs as much as it lasts, because requests that come meanwhile wait for it too.
  lease_instant window_began_{};
  double seconds_ = 0, squares_ = 0;
  std::array<std::chrono::nanoseconds, 3> windows_{}; // The last ones. A single long sync is in one of them only.
  std::chrono::nanoseconds recent_{}, held_{};
  lease_instant last_limped_{}, last_probe_{};
  std::chrono::nanoseconds probation_{};
  span pause_;
  std::optional<span> asleep_; // From the last sign of life until the next is due.
};

} // namespace crema::protocol
