// What `crema dump`, `load`, `backup` and `restore` have in common on the command line.
#pragma once

#include "apps/client/any_node.hpp"
#include "apps/client/parser_fwd.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace crema::cli {

struct transfer_options {
  std::vector<address> nodes; ///< --address; empty: nodes_to_ask().
  std::string bucket;
  uint32_t patience_s = 30;
  uint32_t rate = 0; ///< Requests a second; 0: as many as there can be.
  bool quiet = false;
};

/// @param about_bucket empty: the command is about all.
/// @returns the option --bucket, if there is one.
CLI::Option* add_transfer_options(CLI::App& command, transfer_options& options, const std::string& about_bucket);

/// The options that were given, for a command that goes on where this one ends: " --bucket carts".
std::string same_options(const transfer_options& options);
/// A word as a shell reads it.
std::string shell_word(const std::string& word);

} // namespace crema::cli
