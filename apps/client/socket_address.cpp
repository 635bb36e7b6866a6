#include "apps/client/socket_address.hpp"

#include "config/json_reader.hpp"

#include <filesystem>
#include <map>
#include <mutex>

#include <sys/un.h>

namespace crema::cli {

namespace {

constexpr std::string_view socket_prefix = "unix:";

struct socket_routes {
  std::mutex guard; ///< Some tools connect from several threads.
  std::map<std::string, config::address> by_member;
};

socket_routes& known_routes() {
  static socket_routes routes;
  return routes;
}

} // namespace

result<config::address> socket_at(std::string_view path) {
  if (path.starts_with(socket_prefix))
    path.remove_prefix(socket_prefix.size());
  std::error_code error;
  auto whole = std::filesystem::absolute(path, error).lexically_normal().string();
  if (error || whole.empty() || whole.size() >= sizeof sockaddr_un::sun_path)
    return fail(config::quoted(std::string{path}) + " is not the path of a Unix socket (allowed: up to " +
                std::to_string(sizeof sockaddr_un::sun_path - 1) + " bytes from the root directory)");
  return config::address{std::move(whole), 0};
}

void reach_by_socket(const config::address& member, const config::address& socket) {
  auto& routes = known_routes();
  const std::lock_guard lock{routes.guard};
  routes.by_member[to_string(member)] = socket;
}

config::address route_to(const config::address& where) {
  auto& routes = known_routes();
  const std::lock_guard lock{routes.guard};
  auto found = routes.by_member.find(to_string(where));
  return found != routes.by_member.end() ? found->second : where;
}

} // namespace crema::cli
