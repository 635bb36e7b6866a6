// A node of `crema serve` on the command line of another command: [NAME=]HOST[:PORT].
#pragma once

#include "base/result.hpp"
#include "config/address.hpp"
#include "config/cluster_config.hpp"

#include <string>

namespace crema::cli::serving {

/// A node that has lost its disk gets its old name again, and so is refilled as the member that it was.
std::string name_for(const config::address& advertised);

/// The name and the ports default to those that `crema serve` would choose.
result<config::node_config> read_named_node(const std::string& text);

} // namespace crema::cli::serving
