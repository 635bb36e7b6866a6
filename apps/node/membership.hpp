// Who belongs to the cluster now, as its nodes tell; a configuration file may be older.
#pragma once

#include "config/cluster_config.hpp"

#include <optional>
#include <set>
#include <string>

namespace crema::cli {

struct membership {
  std::set<std::string> names;

  bool has(const std::string& node) const { return names.contains(node); }
  /// One line about a node that is no member (any more).
  /// @param runs and then waits to become one.
  std::string explain(const std::string& node, bool runs = false) const;
};

/// Asks all nodes of the file and believes the one that knows the newest epoch; nothing if none of this cluster
/// answers.
std::optional<membership> membership_now(const config::cluster_config& config);

} // namespace crema::cli
