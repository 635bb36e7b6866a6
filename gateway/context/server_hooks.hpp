// The calls by which a command reaches the layers above it, such as the connections of other threads. They are set
// before the first connection is accepted, and never change afterwards.
#pragma once

#include "commands/arguments.hpp"
#include "commands/reply.hpp"
#include "gateway/context/tracking.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace crema::gateway::resp {

/// A message published on a channel.
struct published {
  /// Whose subscribers get the message. Only Sentinel's events reach the Sentinel port.
  enum class ports : uint8_t { client, sentinel, both };

  std::string channel, text;
  bool sharded = false;
  ports to = ports::client;
};

struct server_hooks {
  /// Closes these connections asynchronously.
  std::function<void(const std::vector<uint64_t>& ids)> close_clients = [](const auto&) {};
  /// Ends the blocking command of this connection with the given reply, asynchronously.
  std::function<void(uint64_t id, const commands::reply& last)> unblock_client = [](auto, const auto&) {};
  /// Tells all connections that the client_pause has changed. Calls `then` later, on one of their threads, when the
  /// writes that had begun have ended or have taken too long. The client `spared` is not waited for.
  std::function<void(uint64_t spared, const std::function<void()>& then)> follow_pause = [](auto, const auto&) {};
  /// Applies changed users to the connections that send no commands, asynchronously.
  std::function<void()> follow_users = [] {};
  /// Tells the threads that environment::idle_timeout_s has changed.
  std::function<void()> follow_idle_timeout = [] {};
  /// Sends a line to the connections in MONITOR mode.
  std::function<void(const std::shared_ptr<const std::string>&)> tell_monitors = [](const auto&) {};
  /// Passes a message to all subscribed connections.
  std::function<void(const std::shared_ptr<const published>&)> tell_listeners = [](const auto&) {};
  /// The reply to INFO in a script of this node.
  std::function<std::string(const commands::argument_views& args)> info_for_script = [](const auto&) { return ""; };
  /// Passes changes and invalidations to all threads that serve clients.
  std::function<void(const std::shared_ptr<const tracking_news>&)> tell_trackers = [](const auto&) {};
};

} // namespace crema::gateway::resp
