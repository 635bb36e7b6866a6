#include "gateway/sentinel/topology.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace crema::gateway::resp {

sentinel_topology::sentinel_topology(const environment& env, sentinel_state known)
    : state(std::move(known)), view(env.view()) {
  for (const auto& node : view.nodes) {
    if (node.id == state.choice.master())
      master = &node;
    if (node.name == env.opts().node)
      self = &node;
  }
}

std::vector<const cluster_view::node*> sentinel_topology::others(const cluster_view::node* but) const {
  std::vector<const cluster_view::node*> found;
  for (const auto& node : view.nodes)
    if (&node != but)
      found.push_back(&node);
  return found;
}

std::vector<std::pair<const cluster_view::node*, uint16_t>>
sentinel_topology::other_sentinels(const environment& env, const client_info& client) const {
  std::vector<std::pair<const cluster_view::node*, uint16_t>> found;
  for (const auto* node : others(self))
    if (auto port = client.on_sentinel_port ? env.peers.sentinel_port_of(node->id) : node->resp_port; port != 0)
      found.emplace_back(node, port);
  return found;
}

bool sentinel_topology::is_replica_for(const client_info& client) const {
  if (master == nullptr || is_master())
    return false;
  auto has_asked = [&client](const auto& hosts) { return protocol::sentinel_usage::has(hosts, host_of(client)); };
  const auto& of_peers = state.replica_hosts_of_peers;
  return has_asked(state.usage.replica_hosts) ||
         std::any_of(of_peers.begin(), of_peers.end(), [&](const auto& x) { return has_asked(x.second); });
}

std::vector<std::string> known_master_names(const environment& env, const sentinel_state& state) {
  std::set<std::string> names{state.usage.names.begin(), state.usage.names.end()};
  auto settings = env.settings();
  for (const auto& [setting, value] : *settings)
    if (setting.starts_with(monitored_prefix))
      names.emplace(setting.substr(monitored_prefix.size()));
  return {names.begin(), names.end()};
}

/// redis-py looks for its name in the reply to SENTINEL MASTERS, and never sends it.
std::vector<std::string> listed_master_names(const environment& env, const sentinel_topology& all) {
  if (all.master == nullptr) // Clients then ask the next node.
    return {};
  auto names = known_master_names(env, all.state);
  auto guessed = split("mymaster myMaster master myprimary primary default redis redis-master redismaster");
  guessed.emplace_back(env.opts().cluster);
  for (auto name : guessed)
    if (std::find(names.begin(), names.end(), name) == names.end())
      names.emplace_back(name);
  return names;
}

std::string_view host_of(const client_info& client) {
  return std::string_view{client.address}.substr(0, client.address.rfind(':'));
}

} // namespace crema::gateway::resp
