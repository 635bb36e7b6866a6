// `crema backup --follow`: a backup every few seconds, each from the change feeds, and the thinning of old ones.
#pragma once

#include "apps/backup/backup_run.hpp"

namespace crema::cli {

/// Runs until it is interrupted, or until the directory cannot be used. @returns the exit code.
int follow_with_backups(const backup_options& options);

} // namespace crema::cli
