#include "gateway/context/protected_mode.hpp"

#include "config/listen.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

namespace crema::gateway {

using boost::asio::ip::tcp;

std::string refusal_of(const resp::environment& env, const tcp::socket& client) {
  if (!env.opts().protected_mode.value_or(false) || env.users()->anonymous_user() == nullptr)
    return {};
  boost::system::error_code e;
  auto from = client.remote_endpoint(e).address();
  auto here = client.local_endpoint(e).address();
  if (e || from.is_loopback() || from == here) // The latter: by another address of the same machine.
    return {};
  return fmt::format(
      "{} is in protected mode: as long as nobody needs a password, only clients on its own machine are "
      "let in. Set a password there, for all nodes: redis-cli -h {} -p {} CONFIG SET requirepass "
      "PASSWORD. Or, in a network where everybody may read and write everything, say \"protected_mode\": "
      "false in the configuration. The options of `crema serve` are --requirepass and --protected-mode no",
      env.opts().node, here.to_string(), env.opts().resp.port);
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
