#include "gateway/sentinel/access.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

// Larger requests need a login.
constexpr size_t open_argument_bytes_max = 256, open_subscriptions_max = 256;

bool is_one_of(const std::vector<std::string_view>& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

/// The channels and patterns to which client libraries subscribe.
bool is_sentinel_event(std::string_view name) {
  static const auto events = split("+switch-master switch-master +sdown -sdown [-+]sdown +odown -odown [-+]odown "
                                   "+slave +sentinel +slave-reconf-done +replica-reconf-done +convert-to-slave "
                                   "+failover-end +reset-master +reboot");
  return is_one_of(events, name);
}

bool is_open_on_client_port(const call& c) {
  auto name = c.spec.name;
  if (name == "client|setname" || name == "client|setinfo")
    return c.args.back().size() <= open_argument_bytes_max;
  if (name == "subscribe" || name == "psubscribe" || name == "unsubscribe" || name == "punsubscribe")
    return std::all_of(c.args.begin() + 1, c.args.end(), is_sentinel_event);
  return name == "ping" && c.client.subscriptions() > 0;
}

/// Any channel is open, because only Sentinel's events are published on this port.
bool is_open_on_sentinel_port(const call& c) {
  static const auto open = split("client|getname client|id client|no-evict client|no-touch client|setinfo "
                                 "client|setname client|tracking command command|count command|docs command|info "
                                 "command|list info ping psubscribe punsubscribe role subscribe unsubscribe");
  auto is_short = [](std::string_view x) { return x.size() <= open_argument_bytes_max; };
  auto added = c.spec.has(flag::names_channels | flag::names_patterns) ? c.client.subscriptions() : 0;
  return is_one_of(open, c.spec.name) && added + c.args.size() <= open_subscriptions_max &&
         std::all_of(c.args.begin(), c.args.end(), is_short);
}

} // namespace

bool is_known_to(const client_info& client, const command& spec) {
  if (!client.on_sentinel_port)
    return true;
  static const auto known = split("acl auth client command hello info ping psubscribe publish punsubscribe quit role "
                                  "sentinel shutdown subscribe unsubscribe");
  return is_one_of(known, spec.name.substr(0, spec.name.find('|')));
}

result<void> check_on_sentinel_port(const call& c) {
  static const auto refused = split("client|pause client|unpause shutdown");
  if (c.spec.name == "publish")
    return fail("ERR Only HELLO messages are accepted by Sentinel instances.");
  if (is_one_of(refused, c.spec.name))
    return fail("ERR '" + std::string{c.spec.name} +
                "' is not supported: this Sentinel is a part of the data node, so use the node's client port");
  return {};
}

bool is_open_to_sentinel_clients(const call& c) {
  if (c.client.info.on_sentinel_port)
    return is_open_on_sentinel_port(c);
  return c.client.user() == nullptr && is_open_on_client_port(c);
}

} // namespace crema::gateway::resp
