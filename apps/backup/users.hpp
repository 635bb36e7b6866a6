// Restores the users of a backup, which holds them as ACL LIST tells them, with hashes in place of passwords.
#pragma once

#include "apps/backup/point.hpp"
#include "apps/transfer/failures.hpp"
#include "apps/transfer/pipeline.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace crema::cli {

/// The dbs that a rule names by number, among the users of the backup and of the cluster.
std::set<uint64_t> dbs_in_rules(pipeline& nodes, const backup_point& point);

/// Creates the users that the cluster lacks. Existing ones stay as they are, because one of them runs the restore.
/// Only a default user without a password is replaced, if the backup has one with a password.
/// @param dbs maps the db of each restored bucket in the backup to its db in the cluster. Rules follow their bucket,
/// and a rule whose number belongs to any other bucket of the cluster is dropped.
/// @returns notes for the operator.
std::vector<std::string> restore_users(pipeline& nodes, const backup_point& point,
                                       const std::map<uint64_t, uint64_t>& dbs, failures& failed_ones);

} // namespace crema::cli
