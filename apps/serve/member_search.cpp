#include "apps/serve/member_search.hpp"

#include "apps/cluster/local_node.hpp"
#include "apps/serve/join_places.hpp"
#include "apps/serve/serve_network.hpp"

#include <algorithm>

namespace crema::cli::serving {

member_search::member_search(const serve_options& options, config::cluster_config config, const serve_record& before)
    : options_(options), config_(std::move(config)) {
  auto& me = config_.nodes.front();
  has_address_of_another_ =
      std::count(before.members.begin(), before.members.end(), config::address{me.host, me.peer_port}) > 0;
  me.peer_port = 0; // Members refuse a request that claims a known name for another address.
}

node_hooks::addresses member_search::poll(const node_hooks::node_view& node) {
  const auto& members = node.ring->members;
  auto now = std::chrono::steady_clock::now();
  if (!round_.valid()) {
    auto is_up = [&node](const protocol::member& m) { return node.is_up(m.id); };
    if (!options_.join.empty() && now >= next_round_ && !std::all_of(members.begin(), members.end(), is_up))
      round_ =
          std::async(std::launch::async, [this, ring = node.ring, origin = node.origin] { return ask(*ring, origin); });
    return {};
  }
  if (round_.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
    return {};
  next_round_ = now + std::exchange(pause_, std::min(2 * pause_, pause_max));
  auto found = round_.get();
  auto before = std::exchange(redirected_, {});
  node_hooks::addresses places;
  for (const auto& m : members)
    if (found.contains(m.name) && !node.is_up(m.id)) {
      places[m.name] = found[m.name];
      redirected_.insert(m.name);
    } else if (before.contains(m.name)) { // The address that the member has announced counts again.
      places[m.name] = {m.host, m.peer_port, m.resp_port};
    }
  return places;
}

node_hooks::addresses member_search::ask(const protocol::ring& ring, uint64_t origin) const {
  const auto& me = config_.nodes.front();
  std::vector<config::address> known;
  if (!has_address_of_another_)
    for (const auto& m : ring.members)
      for (const auto& host : numeric_hosts(m.host))
        known.insert(known.end(), {config::address{host, m.peer_port}, config::address{host, m.resp_port}});
  std::vector<join_place> places;
  for (auto& x : listed_places(options_, options_.join, {me.host, me.resp_port}))
    if (x.what == join_place::kind::listed && std::find(known.begin(), known.end(), x.where) == known.end())
      places.push_back(std::move(x));
  node_hooks::addresses found;
  for (const auto& reply : ask_places(options_, config_, places))
    if (reply.ring && reply.ring->origin == origin)
      found[reply.member] = {reply.from.host, reply.from.port, 0};
  return found;
}

} // namespace crema::cli::serving
