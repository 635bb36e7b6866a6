// The file of a listening Unix domain socket.
#pragma once

#include "base/result.hpp"

#include <cstdint>
#include <string>

namespace crema::config {

/// Fails if the path is too long, or holds anything but a socket that a dead server has left behind.
result<void> check_socket_path(const std::string& path);

/// Replaces a socket that was left behind. No client can connect before the permissions are set.
/// @param permissions 0: the umask decides. @returns the descriptor. The caller closes it and removes the file.
result<int> listen_at_path(const std::string& path, uint32_t permissions);

} // namespace crema::config
