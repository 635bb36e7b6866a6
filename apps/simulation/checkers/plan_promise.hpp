// Checks that a plan loses nothing of a bucket for which it shows no risk. The checker knows no quorums, roles or
// owners. It reads the plan as an operator gets it, the writes that clients had acknowledged, and the disks.
//
// A plan *loses* a write if the disk of a removed node has it, and that of no remaining member does afterwards.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// An acknowledged write of a key that is written only once, and never deleted.
struct lasting_write {
  bucket_id bucket = 0;
  std::string bucket_name, key;
};

using store_list = std::vector<std::shared_ptr<storage::store>>;

/// Describes a write that the plan has lost without a warning. Empty: there is none.
/// @param plan the reply to the operator, as JSON.
std::string broken_promise(const std::string& plan, const std::vector<lasting_write>& writes, const store_list& removed,
                           const store_list& remaining);

} // namespace crema::simulation
