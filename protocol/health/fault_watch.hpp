// Decides whether a node has a fault of its own, from how long its disk, its lanes and its ring keep it waiting.
//
//            a wait is too long            others could serve for 2 s
//   fit ──────────────────────────▶ unfit ────────────────────────────▶ steps aside
//    ▲                               │  ▲──────── they cannot ─────────────│
//    └───────────────────────────────┴──────── 3 s without a long wait ────┘
//
// The two seconds let peers report a fault that has struck them too, so that no client is sent away in vain.
#pragma once

#include "base/lease_clock.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>

namespace crema::protocol {

struct own_fault {
  std::string why;            ///< Empty: the node is fit.
  bool steps_aside = false;   ///< The node leaves its clients and its roles to the others.
  bool needs_restart = false; ///< The fault is unlikely to end by itself.

  friend bool operator==(const own_fault& a, const own_fault& b) {
    return std::tie(a.why, a.steps_aside, a.needs_restart) == std::tie(b.why, b.steps_aside, b.needs_restart);
  }
};

struct vital_signs {
  std::optional<lease_instant> sync_began; ///< The oldest sync that has not returned.
  std::chrono::nanoseconds longest_read{}; ///< The age of the oldest read of a database file that has not returned.
  std::string disk_error;                  ///< The result of the last probe.
  std::optional<lease_instant> lane_asked; ///< The oldest question that a coordinator or replica has not answered,
  std::string lane;                        ///< and that actor's name.
  uint64_t epoch = 0;                      ///< The epoch that this node has adopted,
  uint64_t newest_epoch = 0;               ///< and the newest one of its peers.
  bool waits_for_space = false;            ///< disk_state::blocks_writes.
  bool hears_peers = false;                ///< At least one peer is up.
  bool others_serve = false;               ///< node_condition::others_serve.
};

class fault_watch {
public:
  static constexpr std::chrono::milliseconds interval{250};
  static constexpr std::chrono::seconds probe_interval{1}, sync_max{4}, read_max{8}, lane_max{10}, adoption_max{20};
  static constexpr std::chrono::seconds aside_after{2}, restart_after{30};
  /// A fault ends after `recovery` in which no sync has taken `sync_slow`.
  static constexpr std::chrono::seconds recovery{3}, sync_slow{2};
  /// After a longer gap between two ticks the whole process has stood still, and all waits count from zero.
  static constexpr std::chrono::seconds gap_max{2};

  /// Called every `interval`.
  const own_fault& on_tick(const vital_signs& signs, lease_instant now);

private:
  std::chrono::nanoseconds waited(std::optional<lease_instant> since, lease_instant now) const;
  std::string cause_of(const vital_signs& signs, lease_instant now) const;

  bool is_replaceable(const vital_signs& signs, lease_instant now) const;

  own_fault fault_;
  uint64_t epoch_ = 0;
  std::optional<lease_instant> ticked_, others_served_at_;
  lease_instant awake_since_{}, had_space_at_{}, behind_since_{}, unfit_since_{}, calm_since_{}, replaceable_since_{};
};

} // namespace crema::protocol
