// Rewrites a backup, from the files alone, so that it no longer needs some of those before it.
#pragma once

#include "apps/backup/archive.hpp"

namespace crema::cli {

/// Saves the point with all changes since the backup `base`, or as a whole if that is 0. Its former files stay, because
/// a reader may use them. @returns the point as it is saved.
result<backup_point> rebase(archive& backups, const backup_point& point, uint64_t base);

} // namespace crema::cli
