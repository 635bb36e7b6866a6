#include "apps/node/service_manager.hpp"

#include "base/whole_number.hpp"
#include "storage/files.hpp"

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <iostream>

#include <sys/socket.h>
#include <sys/un.h>

namespace crema {

namespace {

std::string from_environment(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

} // namespace

service_manager::service_manager(std::function<bool()> is_live) : socket_(from_environment("NOTIFY_SOCKET")) {
  auto limit_us = protocol::to_integer(from_environment("WATCHDOG_USEC")).value_or(0);
  if (socket_.empty() || limit_us <= 0)
    return;
  std::chrono::microseconds pause{limit_us / 4};
  watchdog_.start("crema-watchdog", pause, pause, [this, is_live = std::move(is_live)] {
    if (is_live())
      notify("WATCHDOG=1");
    return true;
  });
}

void service_manager::notify(const std::string& state) const {
  if (socket_.empty())
    return;
  sockaddr_un address{AF_UNIX, {}};
  auto length = socket_.copy(address.sun_path, sizeof address.sun_path);
  if (socket_.front() == '@') // The abstract namespace.
    address.sun_path[0] = '\0';
  storage::descriptor sender{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
  if (::sendto(sender.get(), state.data(), state.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address),
               static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length)) < 0)
    std::cerr << "crema: cannot notify the service manager at " << socket_ << ": " << std::strerror(errno) << "\n";
}

} // namespace crema
