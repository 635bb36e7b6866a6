// A record of something that operators want to find afterwards, such as a flush, a failover or a repair.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace crema::protocol {

enum class event_kind : uint8_t {
  flush,
  topology,
  user,
  config,
  function,
  client,
  diagnostics,
  restore,
  node,
  link,
  failover,
  handover,
  repair
};
/// The names are stored and sent.
constexpr std::array<std::string_view, 13> event_kind_names{"flush",    "topology",    "user",    "config", "function",
                                                            "client",   "diagnostics", "restore", "node",   "link",
                                                            "failover", "handover",    "repair"};

struct event {
  event_kind kind{};
  std::string text;
  std::string user{}, address{}; ///< The client that has asked for it. Empty: the node has acted by itself.
  std::string node{};            ///< The node that has recorded it.
  uint64_t time_us = 0;          ///< Since 1970. With `node`, it identifies the event.
  bool is_warning = false;       ///< The level of its line in the log. It is neither stored nor sent.
};

} // namespace crema::protocol
