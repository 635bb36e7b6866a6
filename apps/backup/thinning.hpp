// `crema backup --keep N`: old backups go, and what newer ones need of them becomes a part of the oldest that stays.
//
// Invariant: the newest backup that is whole stays, and so does the newest whole copy of each bucket that the cluster
// still has. A backup is whole if it has met every write quorum, lacks nothing, and its files are intact. While the
// last writes of a node are missing, the backups that may hold them stay too.
#pragma once

#include "apps/backup/archive.hpp"
#include "apps/backup/damage_check.hpp"
#include "base/result.hpp"

#include <cstdint>
#include <vector>

namespace crema::cli {

struct pruning {
  std::vector<uint64_t> spared; ///< Older backups that stay, because they are the last whole ones.
  bool is_postponed = false;    ///< Nothing was removed, because a reader may need it.
  bool has_removed = false;
};

/// @param count at least so many backups that can be restored stay, and about a quarter more at most.
/// Nothing is removed while the newest backup that has ended is partial.
result<pruning> keep_newest(archive& backups, damage_check& check, uint32_t count);

} // namespace crema::cli
