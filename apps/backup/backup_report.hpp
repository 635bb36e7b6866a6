// The output of `crema backup`, as text or as JSON. Errors and warnings go to standard error in both forms.
#pragma once

#include "apps/backup/backup_run.hpp"

namespace crema::cli {

/// Both return the exit code.
int report_run(const backup_options& options, const backup_summary& summary);
/// For --list and --check.
int report_backups(const backup_options& options);

} // namespace crema::cli
