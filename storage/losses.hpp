// Tells the vnodes of a store what damage has taken from them (docs/internals/damage.md).
#pragma once

#include "base/key_ranges.hpp"
#include "base/result.hpp"
#include "storage/store.hpp"

#include <set>

namespace crema::storage {

/// Ranges of stored keys (keys.hpp) that could not be read. Records that the store holds in them may be outdated.
struct database_losses {
  key_ranges data, log, due_entries;
};

/// The part of `lost` that lies in a place, as points with this tag (protocol/data/vnode_losses.hpp).
key_ranges lost_points(const key_ranges& lost, vnode_id place, char tag);

/// The stored keys that a log entry of this place may name.
std::vector<std::string> keys_named_in(vnode_id place, std::string_view entry);

/// Adds the losses to the records of the vnodes that they touch, on disk. @returns the number of those vnodes.
result<size_t> note_losses(store& in, const database_losses& lost);

/// Adds the due entries of all objects in a place.
status restore_due_entries(store& in, vnode_id place,
                           const std::function<std::set<timestamp>(std::string_view object)>& due_times);

/// The vnodes that still lack records.
result<std::vector<vnode_id>> damaged_vnodes(const store& in);

} // namespace crema::storage
