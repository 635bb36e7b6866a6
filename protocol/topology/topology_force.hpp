// A majority of the members is gone for good, and nothing can be agreed on any more: an operator decides alone
// (docs/internals/membership.md, "Force"). Pure: from the ring that is known to the one that is to replace whatever
// others know.
//
//   a b c d e, three owners of each partition    c d e are gone
//   a c d  ->  a, and then a b                   only c and d had it: lost
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/topology/topology_change.hpp"
#include "protocol/topology/topology_plan.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace crema::protocol {

/// What the ring does not tell: who can be asked now.
struct force_given {
  planning plan;
  std::set<node_id> reachable; ///< This node among them.
  /// Those of them that would vote, as far as it is known.
  std::set<node_id> voting;
  /// The number that a value which is decided alone gets (agreement::forced_number).
  std::function<uint64_t(const ring& draft)> number;
};

/// The ring without the members `lost`, who are no members at once: nobody waits for them, nobody writes to them, and
/// they have no vote. Of every partition those of its owners are left that are left; where none is, others begin with
/// what they have. From there the usual change follows that gives every partition its copies again: `after` is joint. A
/// change that was under way ends: who was joining is a member, who was leaving stays. One that was completed goes on.
/// Refused while a majority can be reached, as long as it votes; and if none would be reached afterwards.
/// Reachable members are named with the data directories that they run with. If `lost` is empty, that is all it does.
or_refused<topology_plan> plan_force(const ring& now, const std::vector<std::string>& lost, const force_given& given);

/// True if so many voters run with other data directories than the ring names that the rest are no majority.
/// @param directories that members run with, as far as they are known.
bool lacks_named_majority(const ring& now, const std::map<node_id, uint64_t>& directories);

/// True if an epoch that names the new directories may be forced without an operator: every voter can be reached, and
/// each one with a new directory runs with a copy that was made after an orderly stop.
/// @param clean_copies the directory ids of such copies, by member.
bool has_moved_cleanly(const ring& now, const force_given& given, const std::map<node_id, uint64_t>& clean_copies);

} // namespace crema::protocol
