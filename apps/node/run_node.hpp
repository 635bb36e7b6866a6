#pragma once

#include "base/result.hpp"
#include "config/address.hpp"
#include "config/cluster_config.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace crema {

class node_hooks;

/// Where a member of a running cluster listens for peers.
using peer_address = config::address;

struct start_options {
  /// The node becomes a member of the cluster of this one, unless it is already: partitions, buckets and timeouts are
  /// those of the cluster then, whatever the configuration says.
  std::optional<peer_address> join;
  std::string recovery_password; ///< Not empty: of a user with all rights, whom only this node knows.
  std::string acl_file;          ///< The file of ACL LOAD; may be empty.
  node_hooks* hooks = nullptr;   ///< Set by `crema serve`. They find the member to join, so `join` only has to be set.
  /// The other members that `crema serve` remembers.
  std::vector<peer_address> members;
  /// Where the next start gets the secret, if not from `peers.secret_file`. Empty: from no file.
  std::optional<std::string> secret_file;
};

/// The first line of the file of --recovery-password-file; empty if `file` is.
result<std::string> read_recovery_password(const std::string& file);

/// Makes the copied data of a node, which is stopped, that of the cluster that `config` names.
/// @returns an error, or nothing.
std::string detach_copy(const config::cluster_config& config, const std::string& node_name);

/// Runs one node in the foreground until SIGTERM or SIGINT.
/// @pre `node_name` is a node of `config`.
/// @returns the exit code: 0 after an orderly stop, 1 on a failure, 2 if the configuration cannot be used on this host.
int run_node(const config::cluster_config& config, const std::string& node_name, const start_options& start = {});

/// Moves the data of a node that does not run aside, so that it begins empty (storage::set_aside).
/// @pre `node_name` is a node of `config`.
/// @returns an error, or nothing.
std::string set_aside(const config::cluster_config& config, const std::string& node_name);

} // namespace crema
