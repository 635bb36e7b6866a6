// The acknowledged writes that a plan may lose by giving members up (docs/internals/membership.md, "What a plan
// loses").
//
// Invariant: a bucket is shown as safe only if each of its acknowledged writes is on a member that stays, has answered,
// and has confirmed its copy. The ring alone proves nothing: a survivor may have lost its disk, or missed an epoch.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/sizes/size_report.hpp"
#include "protocol/topology/topology_progress.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace crema::protocol {

/// Everything that the members have not confirmed. By default, all is as the ring says.
struct member_doubts {
  std::set<node_id> silent;                         ///< They have not answered with the data directory of the ring.
  std::map<node_id, std::set<vnode_id>> incomplete; ///< The vnodes that they own, and do not have whole.
  std::set<node_id> ahead;                          ///< They may have voted for a later epoch, or know one.
  std::set<node_id> emptied;                        ///< Vacated members that are back, and have handed over everything.
  std::set<node_id> damaged{};                      ///< They have lost keys, and confirm no copy.
  /// The strong vnodes whose primaries have reported no size, as happens while a primary lacks keys.
  std::set<vnode_id> uncounted{};
};

/// @param reports the answers to the survey before a plan. Those of releases up to 0.5.0 confirm no copy and no vote.
member_doubts doubts_about(const ring& now, const topology_state& state,
                           const std::map<node_id, const size_report*>& reports);

struct plan_losses {
  uint32_t partitions = 0;       ///< Those that may lose writes, although an owner is left.
  std::set<std::string> buckets; ///< All that may lose writes.
  std::vector<std::string> warnings;
};
/// @param is_forced no majority confirms that `now` is the newest ring.
plan_losses losses_without(const ring& now, const std::set<node_id>& gone, const member_doubts& doubts,
                           bool is_forced = false);

/// The members that are declared gone in this ring.
std::set<node_id> gone_members(const std::vector<member>& members);

} // namespace crema::protocol
