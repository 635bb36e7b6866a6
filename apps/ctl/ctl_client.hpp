// How `crema ctl` asks nodes, and reads what they answer: JSON of unchecked origin, in which nothing may be as
// expected.
#pragma once

#include "apps/client/resp_client.hpp"
#include "config/loose_json.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace crema::cli {

using config::field_in;
using config::list_in;
using config::number_in;
using config::text_in;
using config::texts_in;

struct ctl_options {
  std::vector<address> where; ///< --address; empty: nodes_to_ask().
  bool json = false;
  uint32_t timeout_s = 60;
  uint32_t wait_s = 0;         // ok-to-stop
  std::string order = "start"; // repair; so are the two below.
  std::string bucket, partition;
  std::vector<std::string> changes; // plan, force-epoch
  bool yes = false;                 // force-epoch, bucket
  std::string node;                 // drain, undrain
  std::string user = "default";     // password
  std::optional<uint64_t> job;      // cancel, pause, resume
  std::string plan;                 // commit
  std::string file;                 // apply; so are the three below. `wait` also: bucket shard.
  bool drop = false, wait = false, detailed_exit_code = false;
  bool watch = false;      // jobs
  bool partitions = false; // ring
  std::string kind;        // events
  bool details = false;    // status
};

struct answer {
  std::string text; ///< As it came.
  nlohmann::json tree;
  address from;
};

constexpr std::chrono::seconds call_timeout{5};

/// Asks a node something that is answered with a JSON object. @returns nothing, and the reason in `why`, if it is not.
std::optional<answer> ask(resp_client& client, const std::vector<std::string>& words, std::string& why);
/// The same on a connection of its own, of the first of the nodes that answers; it alone gets the command.
/// @param nodes empty: nodes_to_ask().
std::optional<answer> ask_at(const std::vector<address>& nodes, const std::vector<std::string>& words, std::string& why,
                             std::chrono::seconds timeout = call_timeout);

struct member {
  std::string name;
  address where; ///< Where it takes clients.
};
/// Of a node's status, or of the topology that it tells.
std::vector<member> members_in(const nlohmann::json& told);
/// True for a member in a status that is vacated and down. It may stay so for months, so no command waits for it.
bool is_vacated_and_down(const nlohmann::json& entry);
/// The other members of a status.
std::vector<member> members_to_ask(const nlohmann::json& status);

/// One line.
std::string dump(const nlohmann::json& tree);

} // namespace crema::cli
