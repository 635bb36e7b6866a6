#include "apps/serve/join_places.hpp"

#include "apps/cluster/local_node.hpp"
#include "apps/serve/named_node.hpp"
#include "apps/serve/serve_network.hpp"
#include "base/whole_number.hpp"
#include "config/listen.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <future>

namespace crema::cli::serving {

namespace {

bool is_own_endpoint(const serve_options& options, const std::string& numeric, uint16_t port) {
  auto leads_here = [&numeric](const std::string& bound) {
    return bound == numeric || (is_any_address(bound) && is_this_machine(numeric)) ||
           (numeric == own_name_address && !config::is_local_only(bound));
  };
  return (port == options.port || port == options.own_peer_port()) &&
         std::any_of(options.bind.begin(), options.bind.end(), leads_here);
}

peer_reply ask_listed(inquiry& asking, const serve_options& options, const config::address& where) {
  auto kind = probe_port(where);
  std::vector<uint16_t> ports;
  if (kind == port_kind::peers)
    ports.push_back(where.port);
  if (kind || options.founds_together()) { // A node that waits for the others has not opened its client port.
    if (where.port == options.port && options.peer_port)
      ports.push_back(*options.peer_port);
    ports.push_back(peer_port_for(where.port));
  }
  peer_reply silence;
  silence.why = kind ? "" : kind.error().text;
  for (auto port : ports) {
    auto reply = asking.ask({where.host, port});
    if (reply.what != peer_reply::kind::silence)
      return reply;
    if (port == ports.front())
      silence.why += kind ? fmt::format("no answer from {}: {}", config::to_string(reply.from), reply.why)
                          : fmt::format(" (peer port {}: {})", port, reply.why);
  }
  if (kind == port_kind::clients)
    silence.why += ". That is the peer port of a `crema serve` there: check that no firewall blocks it. If that node "
                   "has --peer-port, name that port in --join";
  return silence;
}

peer_reply ask_place(inquiry& asking, const serve_options& options, const join_place& place) {
  if (place.what == join_place::kind::listed)
    return ask_listed(asking, options, place.where);
  auto reply = place.what == join_place::kind::peer ? asking.ask(place.where) : peer_reply{};
  if (place.what == join_place::kind::unresolved)
    reply.why = "the name has no address";
  if (!place.caller.empty() && reply.what != peer_reply::kind::refusal && reply.member != place.caller)
    reply = {peer_reply::kind::silence, {}, "it calls this node, but cannot be called back", {}, {}, {}, {}, {}};
  if (reply.what == peer_reply::kind::silence)
    reply.why = fmt::format("no answer from {}: {}", place.label, reply.why);
  return reply;
}

} // namespace

std::vector<join_place> listed_places(const serve_options& options, const std::vector<config::address>& entries,
                                      const config::address& advertised) {
  using kind = join_place::kind;
  auto has_ipv6 = advertised.host.contains(':');
  std::vector<join_place> places;
  for (const auto& entry : entries) {
    auto label = config::to_string(entry);
    if (entry == advertised) {
      places.push_back({kind::own, entry, label, {}});
      continue;
    }
    auto hosts = numeric_hosts(entry.host);
    if (hosts.empty())
      places.push_back({kind::unresolved, entry, label, {}});
    // With --nodes every address is a node that must answer, so a name with both kinds must not count each node twice.
    auto is_other_kind = [has_ipv6](const std::string& x) { return (x.contains(':')) != has_ipv6; };
    if (options.founders > 0 && !std::all_of(hosts.begin(), hosts.end(), is_other_kind))
      hosts.erase(std::remove_if(hosts.begin(), hosts.end(), is_other_kind), hosts.end());
    for (const auto& host : hosts) {
      config::address where{host, entry.port};
      auto is_own = where == advertised || is_own_endpoint(options, host, entry.port);
      places.push_back(
          {is_own ? kind::own : kind::listed, where, options.founders > 0 ? config::to_string(where) : label, {}});
    }
  }
  return places;
}

std::vector<join_place> places_of_callers(const serve_options& options, const std::set<peer_call>& calls) {
  constexpr uint16_t guessed_port_min = 1024; // A name such as "cache-2" holds no address.
  std::vector<join_place> places;
  for (const auto& call : calls) {
    auto add = [&](const config::address& where) {
      auto is_known = [&](const join_place& x) { return x.where == where && x.caller == call.node; };
      if (!call.node.empty() && !where.host.empty() && std::none_of(places.begin(), places.end(), is_known))
        places.push_back({join_place::kind::peer, where, call.node, call.node});
    };
    add({call.host, call.peer_port != 0 ? call.peer_port : options.own_peer_port()});
    auto dash = call.node.rfind('-'); // The default name is HOST-PORT.
    auto port = protocol::parse_whole<uint16_t>(call.node.substr(dash + 1)).value_or(0);
    if (call.peer_port != 0 || dash == std::string::npos || port < guessed_port_min)
      continue;
    for (const auto& host : {call.host, call.node.substr(0, dash)}) {
      add({host, peer_port_for(port)});
      add({host, static_cast<uint16_t>(port + options.own_peer_port() - options.port)});
    }
  }
  return places;
}

std::string own_host_in_list(const serve_options& options) {
  if (options.join.size() < 2 || options.founders > 0 ||
      std::none_of(options.bind.begin(), options.bind.end(), is_any_address))
    return {};
  for (const auto& entry : options.join)
    for (const auto& host : numeric_hosts(entry.host))
      if (is_own_endpoint(options, host, entry.port) && !is_unreachable(options, entry.host))
        return entry.host;
  return {};
}

std::string name_in(const protocol::ring& ring, const serve_options& options, const config::node_config& me) {
  if (ring.find(me.name) == nullptr && options.name.empty() && me.name == name_for({me.host, me.resp_port}))
    for (const auto& m : ring.members)
      if (m.state != protocol::member_state::gone && m.host == me.host && m.peer_port == me.peer_port)
        return m.name;
  return me.name;
}

std::vector<peer_reply> ask_places(const serve_options& options, const config::cluster_config& config,
                                   const std::vector<join_place>& places) {
  constexpr size_t at_once_max = 32;
  std::vector<peer_reply> replies;
  while (replies.size() < places.size()) {
    inquiry asking{config, config.nodes.front()};
    std::vector<std::future<peer_reply>> asked;
    for (auto i = replies.size(); i < places.size() && asked.size() < at_once_max; ++i)
      asked.push_back(std::async(std::launch::async, [&, i] { return ask_place(asking, options, places[i]); }));
    for (auto& reply : asked)
      replies.push_back(reply.get());
  }
  return replies;
}

} // namespace crema::cli::serving
