// A node's Unix socket as an address: the host is its absolute path, and the port is 0.
#pragma once

#include "base/result.hpp"
#include "config/address.hpp"

#include <string_view>

namespace crema::cli {

inline bool is_socket(const config::address& where) { return where.port == 0 && where.host.starts_with('/'); }

/// Makes the path absolute, and drops a prefix "unix:". Fails if it is empty or too long for a socket.
result<config::address> socket_at(std::string_view path);

/// Records that a member answers on this socket. Its own address may be closed, so later connections use the socket.
void reach_by_socket(const config::address& member, const config::address& socket);
/// The socket that was recorded for this address, or else the address.
config::address route_to(const config::address& where);

} // namespace crema::cli
