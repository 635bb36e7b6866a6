// The plans by which a cluster restores the copies of an absent member, and gives that member a share again when it is
// back (docs/internals/sites.md). Both are ordinary joint changes.
//
//   full ── absent for vacate_after_s ──▶ vacated ── fit ──▶ returned ── fit for as long, writes handed over ──▶ full
//                                            ▲── absent as long ─┘
#pragma once

#include "protocol/topology/absence_watch.hpp"
#include "protocol/topology/topology_plan.hpp"

namespace crema::protocol {

constexpr std::chrono::seconds vacate_after_min{5}, vacate_after_max{365 * 86'400};

/// The ring's setting, or else that of the configuration. 0: never.
std::chrono::seconds vacate_after(const ring& now, std::chrono::seconds configured);

struct vacating_facts {
  std::chrono::seconds after{};
  attendance seen;
  /// In epoch 1 with vacating on: the members whose data directory is not the one that this node first saw.
  std::set<node_id> with_new_disks{};
  std::string too_old{};           ///< Names the members whose release cannot read a vacated state.
  std::string too_old_for_parts{}; ///< Likewise for kept rows and returned members.
  planning plan{};
  std::set<node_id> full{};                  ///< The members whose disks refuse more data.
  std::map<node_id, uint64_t> reported_in{}; ///< The epoch of each member's report behind `plan.doubts`.
  bool lacks_votes = false;                  ///< The last proposal found no majority, although one may be up.
};

struct vacating_outlook {
  std::optional<topology_step> step;
  /// For each absent or vacated member: the time left, or the obstacle.
  std::map<node_id, std::string> notes;
  bool is_blocked = false; ///< Copies of an absent member are due to move, and cannot.
};

/// False if plan_vacating() reads only the first three of the facts.
bool may_plan_vacating(const ring& now, const vacating_facts& facts);

/// The notes come from the plans themselves: a member has a countdown only if its plan would be made now, were it due.
/// Invariant: a step keeps every member with its data directory, and every bucket with its numbers.
vacating_outlook plan_vacating(const ring& now, const vacating_facts& facts);

/// False if the job under way has begun by itself, or if there is none.
bool has_change_of_operator(const ring& now);
/// True while copies wait for their move, or are moving because of a vacating, a return or a sharding.
bool has_open_moves(const ring& now);

} // namespace crema::protocol
