#include "apps/serve/named_node.hpp"

#include "apps/serve/serve_options.hpp"
#include "config/json_reader.hpp"
#include "config/rules.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::cli::serving {

std::string name_for(const config::address& advertised) {
  constexpr size_t host_bytes_max = 58;
  auto name = advertised.host.substr(0, host_bytes_max);
  std::replace_if(name.begin(), name.end(), [](char c) { return c == ':' || c == '%'; }, '_');
  return name + "-" + std::to_string(advertised.port);
}

result<config::node_config> read_named_node(const std::string& text) {
  auto equals = text.find('=');
  config::address where;
  if (auto why =
          config::read_address(equals == std::string::npos ? text : text.substr(equals + 1), where, default_port);
      !why.empty())
    return fail(why);
  config::node_config node;
  node.name = equals == std::string::npos ? name_for(where) : text.substr(0, equals);
  if (auto why = config::check_name(node.name); !why.empty())
    return fail(fmt::format("the name {} {} (allowed: {})", config::quoted(node.name), why, config::name_allowed));
  node.host = where.host;
  node.resp_port = where.port;
  node.peer_port = peer_port_for(where.port);
  return node;
}

} // namespace crema::cli::serving
