// The questions of Sentinel clients. They ask one node and then use others, so the nodes tell each other.
#pragma once

#include "base/containers.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

struct sentinel_usage {
  /// Clients need no password to add entries. Beyond this count, the entry that was added first is dropped.
  static constexpr size_t entries_max = 32;
  static constexpr size_t name_bytes_max = 128;

  bool seen = false;                      ///< A client has asked some node for the master or the replicas.
  std::vector<std::string> names;         ///< The master names that clients have used at any node.
  std::vector<std::string> replica_hosts; ///< The hosts that have asked this node for replicas.

  /// Events separate their fields by spaces, so a name cannot have one.
  static bool is_name(std::string_view x) {
    auto is_visible = [](unsigned char c) { return c > ' '; };
    return !x.empty() && x.size() <= name_bytes_max && all_of(x, is_visible);
  }

  static bool has(const std::vector<std::string>& list, std::string_view x) { return contains(list, x); }

  static void add(std::vector<std::string>& list, std::string_view x) {
    if (!is_name(x) || has(list, x))
      return;
    if (list.size() == entries_max)
      list.erase(list.begin());
    list.emplace_back(x);
  }

  /// A peer's names never displace others, or full lists would change with every heartbeat.
  void learn(const sentinel_usage& of_peer) {
    seen = seen || of_peer.seen;
    for (const auto& name : of_peer.names)
      if (names.size() < entries_max)
        add(names, name);
  }
};

} // namespace crema::protocol
