#include "config/host_check.hpp"

#include "base/text.hpp"
#include "config/address.hpp"
#include "config/listen.hpp"
#include "config/resolve.hpp"

#include <cerrno>
#include <cstring>

#include <netdb.h>

namespace crema::config {

namespace {

/// @returns false if the host has no address.
bool check_port(const std::string& host, uint16_t port, const std::string& path, std::vector<problem>& problems) {
  const auto shown = to_string(address{host, port});
  auto found = resolve(host, std::to_string(port), AI_PASSIVE | AI_NUMERICSERV, lookup_limit);
  if (found.error != 0) {
    problems.push_back({path, shown + " cannot be bound: " + ::gai_strerror(found.error),
                        "an address of this machine, or a name that resolves to one"});
    return false;
  }
  // A name may have addresses of a family that this machine lacks: one that can be bound is enough.
  int failure = 0;
  bool bound = false;
  for (const auto* address = found.list.get(); address != nullptr; address = address->ai_next) {
    int error = try_bind(*address);
    if (error == EADDRINUSE) {
      problems.push_back({path, shown + " is in use", "a port that no other process listens on"});
      return true;
    }
    bound = bound || error == 0;
    failure = error != 0 ? error : failure;
  }
  if (!bound)
    problems.push_back(
        {path, shown + " cannot be bound: " + std::strerror(failure),
         failure == EACCES ? "a port that this user may bind, usually 1024 or above" : "an address of this machine"});
  return true;
}

} // namespace

std::string node_path(const cluster_config& config, const std::string& name) {
  for (size_t i = 0; i < config.nodes.size(); ++i)
    if (config.nodes[i].name == name)
      return "nodes[" + std::to_string(i) + "]";
  return "nodes[\"" + name + "\"]";
}

std::vector<problem> check_ports(const node_config& configured, std::string path) {
  auto node = configured.listening();
  if (path.empty())
    path = "nodes[\"" + node.name + "\"]";
  std::vector<problem> problems;
  const auto peer_path = path + ".peer_port", resp_path = path + ".resp_port";
  for (auto each : crema::split(node.host)) {
    std::string host{each};
    if (!check_port(host, node.peer_port, peer_path, problems))
      continue; // A host without an address is reported once, and not waited for again.
    check_port(host, node.resp_port, resp_path, problems);
    if (node.sentinel_port != 0 && !node.sentinel_is_optional)
      check_port(host, node.sentinel_port, path + ".sentinel_port", problems);
  }
  check_port(node.http_host, node.http_port, path + ".http_port", problems);
  return problems;
}

} // namespace crema::config
