// What a node checks before it starts. `crema config check --node` runs the same checks.
#pragma once

#include "config/cluster_config.hpp"
#include "protocol/ring/ring.hpp"
#include "storage/data_directory.hpp"

#include <string>
#include <vector>

namespace crema {

class node_hooks;

storage::identity identity_of(const config::cluster_config& config, const std::string& node);
/// The same with the partitions that the data directory records, which the file of a node that has joined need not
/// name.
storage::identity recorded_identity_of(const config::cluster_config& config, const std::string& node);

/// Puts the buckets that the cluster began with, as the data directory records them, in place of the file's.
void take_recorded(config::cluster_config& config, const std::string& data_dir);

/// What keeps the node from running on this host as it is now: ports, data directory, log file, certificate and secret.
/// Writes nothing. @pre `node_name` is a node of `config`, and `config` is what the cluster began with.
std::vector<config::problem> check_host(const config::cluster_config& config, const std::string& node_name);

/// The part of check_host() that can also be checked while the node runs: certificate, secret and log file.
std::vector<config::problem> check_named_files(const config::cluster_config& config, const std::string& node_name);

/// check_host() for a configuration file, which the data directory overrules in part.
std::vector<config::problem> check_start(config::cluster_config file, const std::string& node_name);

/// check_start(), and then the checks of the database and of the ring in it. @param hooks may be null.
std::vector<config::problem> check_start_and_data(config::cluster_config file, const std::string& node_name,
                                                  node_hooks* hooks = nullptr);

/// The bytes that a node keeps free on a disk of this size.
uint64_t reserve_on(const config::cluster_config& config, uint64_t disk_bytes);

/// The reason why a node that has left cannot start.
std::string former_member_text(const config::cluster_config& config, const config::node_config& me,
                               const protocol::ring& stored);

} // namespace crema
