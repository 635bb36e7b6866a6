// The cluster as Sentinel clients see it: one master, and the other members as its replicas. All are Sentinels.
#pragma once

#include "gateway/context/environment.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::gateway::resp {

/// Before a master name that SENTINEL MONITOR has stored in the ring's settings.
constexpr std::string_view monitored_prefix = "sentinel/";
constexpr std::string_view usual_master_name = "mymaster";

struct sentinel_topology {
  sentinel_topology(const environment& env, sentinel_state known);
  explicit sentinel_topology(const environment& env) : sentinel_topology(env, env.opts().sentinel->get()) {}

  /// The members other than `but`, which may be null.
  std::vector<const cluster_view::node*> others(const cluster_view::node* but) const;
  /// The other members that a client can use as Sentinels, each with its port of the kind that the client is on.
  std::vector<std::pair<const cluster_view::node*, uint16_t>> other_sentinels(const environment& env,
                                                                              const client_info& client) const;
  bool serves(const cluster_view::node& node) const { return &node == master || state.choice.serves(node.id); }
  bool is_master() const { return master != nullptr && master == self; }
  /// True if another node is the master, and the host of this client has asked any node for replicas.
  bool is_replica_for(const client_info& client) const;

  sentinel_state state;
  const cluster_view& view;
  const cluster_view::node* master = nullptr; ///< Null: this node knows no member that can serve clients.
  const cluster_view::node* self = nullptr;   ///< Null: this node is no member.
};

/// The names that were stored or that clients have used, sorted.
std::vector<std::string> known_master_names(const environment& env, const sentinel_state& state);
/// The names under which the master is listed: the known ones, and common ones. Empty if there is no master.
std::vector<std::string> listed_master_names(const environment& env, const sentinel_topology& all);
std::string_view host_of(const client_info& client);

} // namespace crema::gateway::resp
