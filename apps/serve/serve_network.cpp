#include "apps/serve/serve_network.hpp"

#include "apps/cluster/local_node.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "config/json_reader.hpp"
#include "config/listen.hpp"
#include "config/resolve.hpp"
#include "config/rules.hpp"
#include "config/unix_socket.hpp"
#include "storage/files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <ifaddrs.h>
#include <net/if.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace crema::cli::serving {

namespace {

config::addresses look_up(const std::string& host, uint16_t port) {
  return config::resolve(host, std::to_string(port), AI_NUMERICSERV, config::lookup_limit);
}

std::string numeric_host(const sockaddr* where, socklen_t size) {
  char text[NI_MAXHOST];
  if (::getnameinfo(where, size, text, sizeof text, nullptr, 0, NI_NUMERICHOST) != 0)
    return {};
  constexpr std::string_view mapped_ipv4 = "::ffff:";
  std::string host = text;
  return host.starts_with(mapped_ipv4) ? host.substr(mapped_ipv4.size()) : host;
}

std::string own_host_of(int socket) {
  sockaddr_storage where{};
  socklen_t size = sizeof where;
  auto* plain = reinterpret_cast<sockaddr*>(&where);
  return ::getsockname(socket, plain, &size) == 0 ? numeric_host(plain, size) : "";
}

/// The IPv4 address from which this machine would send to `member`. Connecting a datagram socket sends nothing.
std::string host_towards(const config::address& member) {
  auto found = look_up(member.host, member.port);
  for (const auto* a = found.list.get(); a != nullptr; a = a->ai_next) {
    storage::descriptor socket{::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
    if (a->ai_family == AF_INET && ::connect(socket.get(), a->ai_addr, a->ai_addrlen) == 0)
      return own_host_of(socket.get());
  }
  return {};
}

std::string interface_of_default_route() {
  std::ifstream routes{"/proc/net/route"};
  for (std::string line; std::getline(routes, line);) {
    std::string name, destination;
    std::istringstream{line} >> name >> destination;
    if (destination == "00000000")
      return name;
  }
  return {};
}

/// An IPv4 address of the best interface: that of the default route, else one with a link, else the loopback.
std::string host_of_interfaces() {
  ifaddrs* list = nullptr;
  std::string best = "127.0.0.1";
  if (::getifaddrs(&list) != 0)
    return best;
  std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owner{list, &::freeifaddrs};
  auto preferred = interface_of_default_route();
  auto best_rank = 0;
  for (const auto* i = list; i != nullptr; i = i->ifa_next) {
    if (i->ifa_addr == nullptr || i->ifa_addr->sa_family != AF_INET ||
        (i->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP)
      continue;
    auto rank = 1 + ((i->ifa_flags & IFF_RUNNING) != 0 ? 1 : 0) + (preferred == i->ifa_name ? 2 : 0);
    if (rank > best_rank) {
      best_rank = rank;
      best = numeric_host(i->ifa_addr, sizeof(sockaddr_in));
    }
  }
  return best;
}

/// @returns 0 or an errno.
int await_socket(int fd, short events) {
  constexpr int limit_ms = 2000;
  pollfd waiting{fd, events, 0};
  int error = ETIMEDOUT;
  socklen_t size = sizeof error;
  if (::poll(&waiting, 1, limit_ms) > 0 && ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
    return errno;
  return error;
}

result<void> check_unix_socket(const redis_settings& given) {
  auto folder = storage::parent_of(given.unix_socket);
  auto is_created_later = std::filesystem::path{folder}.lexically_relative(given.dir) == ".";
  if (!is_created_later && ::access(folder.c_str(), W_OK | X_OK) != 0)
    return fail("unixsocket: " + storage::system_error(folder, "write").error);
  return config::check_socket_path(given.unix_socket);
}

} // namespace

result<std::vector<std::string>> addresses_to_bind(const std::string& list) {
  std::string words = list.empty() ? "* -::1" : list;
  std::replace(words.begin(), words.end(), ',', ' ');
  std::vector<std::string> all;
  for (auto word : split(words)) {
    if (word.empty())
      continue;
    auto is_optional = word.front() == '-';
    word.remove_prefix(is_optional ? 1 : 0);
    std::string host{word == "*" ? "0.0.0.0" : word == "::*" ? "::" : word};
    if (auto why = config::check_host(host); !why.empty())
      return fail(fmt::format("{} {} (allowed: addresses of this machine)", config::quoted(host), why));
    for (auto& numeric : config::listening_addresses(host)) {
      auto is_here = bind_error({numeric}, 0) == 0;
      if (!is_here && !is_optional)
        return fail(host + " is not an address of this machine. Behind NAT or a port mapping, use --advertise");
      if (is_here && std::find(all.begin(), all.end(), numeric) == all.end())
        all.push_back(std::move(numeric));
    }
  }
  if (all.empty())
    return fail(config::quoted(list) + " names no address of this machine");
  auto has = [&all](const char* host) { return std::find(all.begin(), all.end(), host) != all.end(); };
  if (has("::")) // Such a socket takes IPv4 as well.
    return std::vector<std::string>{"::"};
  auto is_covered = [any = has("0.0.0.0")](const std::string& x) {
    return any && !is_any_address(x) && !x.contains(':');
  };
  all.erase(std::remove_if(all.begin(), all.end(), is_covered), all.end());
  return all;
}

int bind_error(const std::vector<std::string>& addresses, uint16_t port) {
  for (const auto& host : addresses) {
    auto found = look_up(host, port);
    if (auto error = found.list ? config::try_bind(*found.list) : EADDRNOTAVAIL; error != 0)
      return error;
  }
  return 0;
}

result<void> check_own_ports(const serve_options& options) {
  if (auto error = bind_error(options.bind, options.port); error != 0)
    return fail(fmt::format("cannot listen on port {}: {}. If Redis or another node runs there, choose another --port",
                            options.port, std::strerror(error)));
  if (auto port = options.redis.tls_port; port != 0)
    if (auto error = bind_error(options.bind, port); error != 0)
      return fail(fmt::format("cannot listen on tls-port {}: {}", port, std::strerror(error)));
  if (auto error = bind_error(options.bind, options.own_peer_port()); error != 0)
    return fail(fmt::format("cannot listen for other nodes on port {}: {}. Choose another --port or --peer-port",
                            options.own_peer_port(), std::strerror(error)));
  auto sentinel_port = options.sentinel_port.value_or(0);
  if (auto error = sentinel_port != 0 ? bind_error(options.bind, sentinel_port) : 0; error != 0)
    return fail(fmt::format("cannot listen for Sentinel clients on port {}: {}. Choose another --sentinel-port, or 0",
                            sentinel_port, std::strerror(error)));
  return options.redis.unix_socket.empty() ? result<void>{} : check_unix_socket(options.redis);
}

uint16_t nominal_port_for(const std::string& socket_path) {
  constexpr size_t first = 10000, count = 10000, tries = 100;
  auto is_taken = [](uint16_t x) { return bind_error({"127.0.0.1"}, x) != 0; };
  auto port = static_cast<uint16_t>(first + std::hash<std::string>{}(socket_path) % count);
  for (size_t i = 0; i < tries && (is_taken(port) || is_taken(peer_port_for(port))); ++i)
    ++port;
  return port;
}

std::string own_host(const serve_options& options, const std::string& before) {
  const auto& bind = options.bind;
  if (std::none_of(bind.begin(), bind.end(), is_any_address)) {
    auto open = std::find_if_not(bind.begin(), bind.end(), config::is_local_only);
    return open != bind.end() ? *open : bind.front();
  }
  if (!before.empty() && !config::is_local_only(before) && is_this_machine(before))
    return before;
  for (const auto& member : options.join)
    if (auto routed = host_towards(member); !routed.empty() && !config::is_local_only(routed))
      return routed;
  return host_of_interfaces();
}

std::vector<std::string> numeric_hosts(const std::string& host) {
  auto found = look_up(host, 0);
  std::vector<std::string> all;
  for (const auto* a = found.list.get(); a != nullptr; a = a->ai_next)
    if (auto numeric = numeric_host(a->ai_addr, a->ai_addrlen); std::count(all.begin(), all.end(), numeric) == 0)
      all.push_back(std::move(numeric));
  return all;
}

bool is_unreachable(const serve_options& options, const std::string& host) {
  return config::is_local_only(host) && (config::misleading_name(host).empty() ||
                                         std::all_of(options.bind.begin(), options.bind.end(), config::is_local_only));
}

result<port_kind> probe_port(const config::address& where) {
  constexpr std::string_view ping = "PING\r\n";
  auto found = look_up(where.host, where.port);
  std::string why = found.list ? "" : ::gai_strerror(found.error);
  for (const auto* a = found.list.get(); a != nullptr; a = a->ai_next) {
    storage::descriptor socket{::socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    int error = ::connect(socket.get(), a->ai_addr, a->ai_addrlen) == 0 ? 0 : errno;
    if (error == EINPROGRESS)
      error = await_socket(socket.get(), POLLOUT);
    if (error == 0 || error == ECONNRESET || error == EPIPE) { // A refusal can arrive together with the connection.
      error =
          ::send(socket.get(), ping.data(), ping.size(), MSG_NOSIGNAL) < 0 ? errno : await_socket(socket.get(), POLLIN);
      char first = 0;
      if (::recv(socket.get(), &first, 1, 0) == 1 && (first == '+' || first == '-'))
        return port_kind::clients;
      if (error != ETIMEDOUT)
        return port_kind::peers;
    }
    why = std::strerror(error);
  }
  return fail(fmt::format("no answer from {}: {}", config::to_string(where), why));
}

std::vector<config::address> nodes_served_here() {
  constexpr uint16_t neighbours = 3; // The first nodes of --nodes.
  const char* variable = std::getenv("CREMA_PORT");
  auto first = protocol::parse_whole<uint16_t>(variable != nullptr ? variable : "").value_or(default_port);
  std::vector<config::address> nodes;
  for (uint16_t i = 0; i < neighbours; ++i) // Redis may be on the client port, but has nothing on the peer port.
    if (auto port = static_cast<uint16_t>(first + i); bind_error({"127.0.0.1"}, peer_port_for(port)) == EADDRINUSE)
      nodes.push_back({"127.0.0.1", port});
  return nodes;
}

} // namespace crema::cli::serving
