// The setting cluster-clients. With "owners", all nodes are masters of slots, and the primaries of sharded buckets stay
// evenly spread. With "one_master", one node has all slots, and primaries follow their clients.
#pragma once

#include "base/text.hpp"
#include "protocol/ring/ring_settings.hpp"

#include <optional>

namespace crema::protocol {

namespace setting {
constexpr const char* cluster_clients = "cluster-clients"; ///< Absent: the configuration decides.
} // namespace setting

constexpr const char* cluster_clients_word(bool by_owner) { return by_owner ? "owners" : "one_master"; }

/// @returns true for "owners", and nothing for an unknown word.
inline std::optional<bool> parse_cluster_clients(std::string_view word) {
  for (auto by_owner : {false, true})
    if (iequals(word, cluster_clients_word(by_owner)))
      return by_owner;
  return std::nullopt;
}

inline bool has_slots_by_owner(const ring_settings& settings, bool configured) {
  return parse_cluster_clients(settings.text_of(setting::cluster_clients)).value_or(configured);
}

} // namespace crema::protocol
