#include "config/listen.hpp"

#include "base/containers.hpp"
#include "base/text.hpp"
#include "config/resolve.hpp"

#include <fmt/format.h>

#include <cerrno>

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

namespace crema::config {

int try_bind(const addrinfo& address) {
  int fd = ::socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0)
    return errno;
  // As the servers do: connections of a node that stopped a moment ago are no obstacle.
  int on = 1;
  int result = 0;
  if (::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      (address.ai_family == AF_INET6 && ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on) != 0) ||
      ::bind(fd, address.ai_addr, address.ai_addrlen) != 0)
    result = errno;
  ::close(fd);
  return result;
}

namespace {

void add_bindable(const std::string& host, std::vector<std::string>& result) {
  auto found = resolve(host, "0", AI_PASSIVE | AI_NUMERICSERV, lookup_limit);
  for (const auto* a = found.list.get(); a != nullptr; a = a->ai_next) {
    char text[NI_MAXHOST];
    if (::getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST) == 0 &&
        !contains(result, text) && try_bind(*a) == 0)
      result.emplace_back(text);
  }
}

bool is_number(const std::string& host) {
  in_addr address{};
  return host.contains(':') || ::inet_pton(AF_INET, host.c_str(), &address) == 1;
}

bool is_loopback(const std::string& address) { return address == "::1" || address.starts_with("127."); }

} // namespace

std::vector<std::string> listening_addresses(const std::string& host) {
  if (auto several = crema::split(host); several.size() > 1)
    return {several.begin(), several.end()};
  if (is_number(host))
    return {host};
  std::vector<std::string> result;
  if (host == "localhost")
    for (const auto* address : {"127.0.0.1", "::1"})
      add_bindable(address, result);
  else
    add_bindable(host, result);
  return result.empty() ? std::vector{host} : result;
}

bool is_local_only(const std::string& host) {
  auto addresses = listening_addresses(host);
  return all_of(addresses, is_loopback);
}

std::string misleading_name(const std::string& host) {
  if (host == "localhost" || is_number(host) || crema::split(host).size() > 1)
    return {};
  auto addresses = listening_addresses(host);
  if (!all_of(addresses, is_loopback))
    return {};
  return fmt::format("\"{}\" is {} on this machine, so no other machine reaches it (allowed: a network address, or a "
                     "name that /etc/hosts maps to one)",
                     host, addresses.front());
}

} // namespace crema::config
