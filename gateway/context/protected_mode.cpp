#include "gateway/context/protected_mode.hpp"

#include "base/text.hpp"
#include "config/listen.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

namespace crema::gateway {

using boost::asio::ip::tcp;

namespace {

using boost::asio::ip::address;

/// An IPv4 client of a socket that listens on "::" has a mapped address.
address unmapped(const address& x) {
  return x.is_v6() && x.to_v6().is_v4_mapped() ? make_address_v4(boost::asio::ip::v4_mapped, x.to_v6()) : x;
}

/// The loopback address of a server that listens on all addresses of a family. Empty for other servers.
std::string loopback_of(const endpoint& server) {
  auto hosts = split(server.host);
  return contains(hosts, "0.0.0.0") ? "127.0.0.1" : contains(hosts, "::") ? "::1" : "";
}

bool has_anonymous_user(const acl::stored_users& users) {
  auto [first, last] = users.equal_range(std::string{acl::user_table::default_name});
  return acl::user_table{acl::stored_users{first, last}}.anonymous_user() != nullptr;
}

} // namespace

std::string refusal_of(const resp::environment& env, const tcp::socket& client, const endpoint& server) {
  if (!env.opts().protected_mode.value_or(false) || env.users()->anonymous_user() == nullptr)
    return {};
  const auto& opts = env.opts();
  boost::system::error_code from_error, here_error;
  auto from = unmapped(client.remote_endpoint(from_error).address());
  auto here = unmapped(client.local_endpoint(here_error).address());
  if (!from_error && !here_error && (from.is_loopback() || (from == here && loopback_of(server).empty())))
    return {};
  auto loopback = loopback_of(opts.resp);
  return fmt::format(
      "{} is in protected mode: as long as nobody needs a password, only clients on its own machine are "
      "let in{}. Set a password there, for all nodes: redis-cli -h {} -p {} CONFIG SET requirepass "
      "PASSWORD. Or, in a network where everybody may read and write everything, say \"protected_mode\": "
      "false in the configuration. The options of `crema serve` are --requirepass and --protected-mode no",
      opts.node, loopback_of(server).empty() ? "" : ", and only through the loopback",
      loopback.empty() ? std::string{split(opts.resp.host).front()} : loopback, opts.resp.port);
}

void lead_to_loopback(const options& opts, cluster_view& view) {
  auto own = std::find_if(view.nodes.begin(), view.nodes.end(), [&](const auto& x) { return x.name == opts.node; });
  auto loopback = loopback_of(opts.resp);
  if (!opts.protected_mode.value_or(false) || loopback.empty() || own == view.nodes.end() ||
      !has_anonymous_user(view.stored))
    return;
  auto host = own->host;
  for (auto& x : view.nodes)
    if (x.host == host)
      x.host = loopback;
}

void warn_of_open_door(const resp::environment& env) {
  const auto& opts = env.opts();
  if (opts.protected_mode.has_value() || env.users()->anonymous_user() == nullptr)
    return;
  if (!config::is_local_only(opts.resp.host))
    opts.log->warn(
        "whoever reaches {}:{} may read and write everything: nobody needs a password. Say "
        "\"protected_mode\": true in the configuration, and set a password for all nodes: redis-cli -h {} -p "
        "{} CONFIG SET requirepass PASSWORD",
        opts.resp.host, opts.resp.port, opts.resp.host, opts.resp.port);
}

} // namespace crema::gateway
