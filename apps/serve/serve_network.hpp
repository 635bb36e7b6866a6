// The addresses of this machine, and what answers at an address.
#pragma once

#include "apps/serve/serve_options.hpp"
#include "base/result.hpp"

#include <optional>
#include <string>
#include <vector>

namespace crema::cli::serving {

inline bool is_any_address(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

/// The numeric addresses that a --bind list means. As in Redis, "*" and "::*" mean all addresses, and an address after
/// "-" is left out if this machine lacks it. An empty list means the default.
result<std::vector<std::string>> addresses_to_bind(const std::string& list);

/// @returns 0 if the port can be bound on all these addresses, or else an errno.
int bind_error(const std::vector<std::string>& addresses, uint16_t port);
/// Fails if the client port or the peer port cannot be bound, and names the option that changes it.
result<void> check_own_ports(const serve_options& options);

/// A free port for a node that serves only this Unix socket. It stays closed, but the node's name and its peer port
/// follow from it. It depends on the path, so that such nodes can start side by side.
uint16_t nominal_port_for(const std::string& socket_path);

/// The host to advertise if none is given. @param before the result at the last start, which is kept while it is valid.
std::string own_host(const serve_options& options, const std::string& before);

/// The addresses of a host, without duplicates. Empty if it has none.
std::vector<std::string> numeric_hosts(const std::string& host);

/// Debian's /etc/hosts gives this address to the machine's own name, which other machines resolve to a real one.
constexpr const char* own_name_address = "127.0.1.1";
/// True if no other machine can reach this node at `host`.
bool is_unreachable(const serve_options& options, const std::string& host);

enum class port_kind : uint8_t { clients, peers };
/// Sends PING. A client port answers something, even without the password, and a peer port hangs up.
result<port_kind> probe_port(const config::address& where);

/// The client addresses of the nodes that `crema serve` runs on this machine with the default or CREMA_PORT.
std::vector<config::address> nodes_served_here();

} // namespace crema::cli::serving
