// Users and their rights in a backup: as ACL LIST tells them, with hashes in place of passwords.
#pragma once

#include "apps/backup/point.hpp"
#include "apps/transfer/failures.hpp"
#include "apps/transfer/pipeline.hpp"

#include <string>
#include <vector>

namespace crema::cli {

/// Makes those that the cluster lacks. Those that it has stay as they are: whoever restores may be one of them.
/// Only a default user without a password is replaced, if the backup has one with a password.
/// @returns what is to be said.
std::vector<std::string> restore_users(pipeline& nodes, const backup_point& point, failures& failed_ones);

} // namespace crema::cli
