// The configuration file that says what a running cluster is like now, written from what one of its nodes tells:
// `crema config show`.
#pragma once

#include <nlohmann/json.hpp>

#include <map>
#include <string>

namespace crema::config {

/// What the cluster does not know of its nodes: only their own files say it.
struct own_fields {
  nlohmann::json sections;                     ///< timeouts, logging, storage, ... as a file has them; null: not known.
  std::map<std::string, nlohmann::json> nodes; ///< By name: data_dir, http_port and http_host, as far as known.
};

/// Takes from the tree of a configuration file what only that can know. What is known already stays as it is.
void learn_own_fields(own_fields& known, const nlohmann::json& file);

/// True unless the member is leaving or gone. @param member as KV.TOPOLOGY SHOW gives it.
bool remains_member(const nlohmann::json& member);

/// A bucket as a file has it, and as create-bucket takes it. @param told what a node tells of it.
nlohmann::ordered_json configured_bucket(const nlohmann::json& told);

/// @param topology what KV.TOPOLOGY SHOW tells; of unchecked origin, so the text is to be checked by parse_config().
/// @returns the text of a file, with comments that say what was not known. Never throws.
std::string current_file(const nlohmann::json& topology, const own_fields& known);

} // namespace crema::config
