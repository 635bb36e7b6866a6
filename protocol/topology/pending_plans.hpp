// The plans that a node has shown and that may still be committed. Several operators and scripts may plan at one node,
// so a commit names its plan. Without a name it is carried out only if no other plan can be meant.
#pragma once

#include "protocol/topology/topology_plan.hpp"

#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

class pending_plans {
public:
  using monotonic = std::chrono::nanoseconds;
  static constexpr size_t kept_max = 16;
  /// So long a plan makes a commit without a name ambiguous.
  static constexpr std::chrono::minutes remembered_for{15};
  /// In place of an id: the newest plan, whoever has made it.
  static constexpr std::string_view newest = "last";

  /// @param plan nothing: a script has found nothing to change, and its commit must not carry out another plan.
  /// @returns the id.
  std::string add(const std::vector<topology_change>& changes, std::optional<topology_plan> plan, monotonic now);
  struct proposal {
    ring* after; ///< Stays valid until the next change of the plans.
    std::vector<topology_change> changes;
    std::string id;
    std::set<std::string> buckets_at_risk; ///< As the operator was shown them.
  };
  /// @param id may be empty.
  or_refused<proposal> find(std::string_view id, monotonic now);
  /// A plan stays valid while new epochs change nothing but roles, users and settings.
  void on_epoch(const ring& before, const ring& now);

private:
  struct pending {
    std::string id, words;
    std::vector<topology_change> changes;
    std::optional<topology_plan> plan;
    monotonic made;
    bool commit_tried = false; ///< Its author has committed it, so no commit without a name is still to come.
  };
  std::deque<pending> plans_; ///< Oldest first.
};

} // namespace crema::protocol
