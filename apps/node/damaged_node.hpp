// The life of a node whose files are damaged. Each arrow is a new start of the program, and each state is on disk, so a
// crash or a supervisor changes nothing.
//
//                                                               ┌─▶ serves: its files could be read after all
//   serves ── record_damage ──▶ stays out ── repair_node ───────┼─▶ serves a copy of its sound data, and fetches the
//   rest
//                                                               └─▶ rejoins empty, and is refilled
#pragma once

#include "apps/node/history_keeper.hpp"
#include "apps/node/process.hpp"
#include "protocol/link/disk_level.hpp"
#include "storage/data_directory.hpp"

namespace crema {

/// An error of the store without its advice about damage, which is meant for tools that repair nothing.
std::string damage_summary(const std::string& error);

/// Does nothing unless the error means damage. Thread-safe.
/// @param restarts the program then starts again, and the call returns only if that fails.
void record_damage(const process& self, storage::data_directory& directory, const std::string& error, bool restarts);

/// Finds a way to go on, which may take long, and starts the program again.
/// @param damage as recorded. @returns the exit code, if the node is stopped or cannot be repaired.
int repair_node(const process& self, const config::cluster_config& config, const config::node_config& me,
                history_keeper& history, const std::string& damage);

/// Replaces the database by a copy of its sound data, so that a node that salvages does not meet the damage again. If
/// no copy can be made, the database stays as it is. @returns the exit code, unless the node is to start.
std::optional<int> salvage_node(const process& self, const config::cluster_config& config,
                                const config::node_config& me, history_keeper& history);

/// The text for the status while vnodes lack records.
std::string describe_losses(const protocol::ring& ring, const std::vector<vnode_id>& damaged,
                            protocol::disk_level disk);

/// Waits for a member, because a node that a repair has emptied must not found a cluster.
join_end find_cluster_again(const process& self, const config::cluster_config& config, const config::node_config& me,
                            const history_keeper& history, running_cluster& found);

} // namespace crema
