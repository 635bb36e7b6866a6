#include "config/unix_socket.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace crema::config {

namespace {

constexpr size_t socket_path_bytes_max = sizeof(sockaddr_un::sun_path) - 1;

unexpected cannot_listen_at(const std::string& path, const std::string& why) {
  return fail(fmt::format("cannot listen on the unixsocket {}: {}", path, why));
}

/// Opens a socket, and calls `use(descriptor, address, size)`. @returns the descriptor, or the negated errno.
template <class Use>
int open_unix_socket(const std::string& path, Use use) {
  sockaddr_un where{};
  where.sun_family = AF_UNIX;
  path.copy(where.sun_path, socket_path_bytes_max);
  int socket = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket < 0)
    return -errno;
  if (use(socket, reinterpret_cast<const sockaddr*>(&where), socklen_t{sizeof where}))
    return socket;
  auto error = errno;
  ::close(socket);
  return -error;
}

} // namespace

result<void> check_socket_path(const std::string& path) {
  if (path.size() > socket_path_bytes_max)
    return cannot_listen_at(path, fmt::format("the path is longer than {} bytes", socket_path_bytes_max));
  struct stat file{};
  if (::lstat(path.c_str(), &file) != 0)
    return errno == ENOENT ? result<void>{} : cannot_listen_at(path, std::strerror(errno));
  if (!S_ISSOCK(file.st_mode))
    return cannot_listen_at(path, "the file exists and is not a socket");
  auto probe = open_unix_socket(path, [](int fd, auto where, auto size) { return ::connect(fd, where, size) == 0; });
  if (probe == -ECONNREFUSED)
    return {};
  if (probe >= 0)
    ::close(probe);
  return cannot_listen_at(path,
                          probe >= 0 || probe == -EAGAIN ? "another server listens there" : std::strerror(-probe));
}

result<int> listen_at_path(const std::string& path, uint32_t permissions) {
  CREMA_CHECK(check_socket_path(path));
  auto socket = open_unix_socket(path, [&](int fd, auto where, auto size) {
    return (::unlink(path.c_str()) == 0 || errno == ENOENT) && ::bind(fd, where, size) == 0 &&
           (permissions == 0 || ::chmod(path.c_str(), permissions) == 0) && ::listen(fd, SOMAXCONN) == 0;
  });
  if (socket < 0)
    return cannot_listen_at(path, std::strerror(-socket));
  return socket;
}

} // namespace crema::config
