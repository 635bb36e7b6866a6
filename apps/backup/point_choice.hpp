// Chooses the backup that `crema restore` writes.
#pragma once

#include "apps/backup/archive.hpp"
#include "apps/backup/restore_options.hpp"

namespace crema::cli {

/// The complete backup that --at names, or else the newest one. For a time, it prints which moment it has taken.
result<const backup_point*> choose_point(const archive& backups, const restore_options& o);

} // namespace crema::cli
