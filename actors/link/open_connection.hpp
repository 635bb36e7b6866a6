// A connection between two nodes, on its way from one thread to another.
#pragma once

#include "config/tls/socket.hpp"

#include <caf/allowed_unsafe_message_type.hpp>

#include <unistd.h>

#include <memory>
#include <utility>

namespace crema {

/// Owns its descriptor until it is taken.
struct open_connection {
  explicit open_connection(int socket, std::unique_ptr<tls::socket> encrypted = nullptr)
      : fd(socket), tls(std::move(encrypted)) {}
  open_connection(open_connection&& x) noexcept : fd(std::exchange(x.fd, -1)), tls(std::move(x.tls)) {}
  open_connection& operator=(open_connection&&) = delete;
  ~open_connection() {
    if (fd >= 0)
      ::close(fd);
  }
  int fd;
  std::unique_ptr<tls::socket> tls; ///< Null: it is not encrypted.
};

/// To an end of a lane's link (lane_link.cpp): this is its connection.
struct lane_connected {
  std::shared_ptr<open_connection> connection;
};

} // namespace crema

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(crema::lane_connected)
