// The number of subscribers of each channel, at this node and at its peers: what PUBLISH and PUBSUB tell.
#pragma once

#include "base/types.hpp"
#include "commands/arguments.hpp"
#include "commands/reply.hpp"

#include <array>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::resp {

/// The numbers travel between nodes. A sharded channel has nothing to do with the ordinary channel of the same name.
enum class subscription : uint8_t { channel, pattern, shard };
constexpr std::array<subscription, 3> subscription_kinds{subscription::channel, subscription::pattern,
                                                         subscription::shard};

template <class T>
struct by_subscription {
  std::array<T, subscription_kinds.size()> all{};

  T& operator[](subscription kind) { return all[static_cast<size_t>(kind)]; }
  const T& operator[](subscription kind) const { return all[static_cast<size_t>(kind)]; }
};

/// Thread-safe.
class channel_table {
public:
  using counts = by_subscription<std::map<std::string, size_t, std::less<>>>;

  /// A client of this node subscribes or unsubscribes. @returns the number of its subscribers now.
  size_t count_own(subscription kind, const std::string& name, bool on);
  void set_at_peer(node_id peer, subscription kind, const std::string& name, size_t subscribers);
  /// The peer has told all its subscriptions. This holds until forget().
  void set_complete(node_id peer);
  void forget(node_id peer);

  counts own() const;
  /// The number of names that have subscribers at this node.
  size_t own_names(subscription kind) const;
  size_t own_subscribers(std::string_view channel) const;

  /// The subscriptions in the cluster that get what is published on this channel.
  /// The reply is an error if matching the patterns exceeds within_work_limit().
  commands::reply receivers(std::string_view channel, bool sharded) const;
  /// The peers that are known to have no subscriber for this channel, in ascending order. A peer whose patterns take
  /// too long to match is not among them.
  std::vector<node_id> unsubscribed_peers(std::string_view channel, bool sharded) const;
  /// The reply to a subcommand of PUBSUB, for the cluster. @pre The arguments name one that counts or lists.
  commands::reply describe(const commands::argument_views& args) const;

private:
  void set(counts& of_node, subscription kind, const std::string& name, size_t subscribers);
  size_t subscribers(subscription kind, std::string_view name) const;

  mutable std::mutex mutex_;
  counts own_, total_;
  std::map<node_id, counts> at_peers_;
  std::set<node_id> complete_;
};

} // namespace crema::gateway::resp
