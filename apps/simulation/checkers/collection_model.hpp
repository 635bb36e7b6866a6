// A reference model of Redis' replies to the simulated collection commands. It uses standard containers and shares no
// code with `commands/`.
#pragma once

#include "commands/reply.hpp"

#include <map>
#include <string>
#include <tuple>
#include <vector>

namespace crema::simulation {

enum class modeled_type : uint8_t { string, list, hash, set, zset, stream };

struct modeled_value {
  modeled_type type = modeled_type::string;
  std::string text{};
  std::vector<std::string> list{};
  /// The fields of a hash, the members of a set, the scores of a sorted set, or the entries of a stream by their ids.
  std::map<std::string, std::string> named{};
  std::string last_id{}; ///< Stream ids must have one length, because they are compared as text.
  bool expires = false;  ///< The model has no clock, so such a key may vanish between any two requests.

  auto tied() const { return std::tie(type, text, list, named, last_id, expires); }
  friend bool operator<(const modeled_value& a, const modeled_value& b) { return a.tied() < b.tied(); }
};

using modeled_keys = std::map<std::string, modeled_value>;

/// Applies a command. @returns its reply in the form of flat_text().
std::string run_in_model(modeled_keys& keys, const std::vector<std::string>& command);

/// The values of a reply, separated by spaces. Maps and sets are sorted, and an error is reduced to its code.
std::string flat_text(const commands::reply& x);

} // namespace crema::simulation
