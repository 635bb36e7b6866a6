// While nobody needs a password, only clients on the node's own machine are let in, if the configuration says so.
// A server that listens on all addresses trusts only the loopback, because a container's port forwarder can connect
// from the container's own address. One that listens on a chosen address has no loopback, and trusts that address.
#pragma once

#include "gateway/context/environment.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <string>

namespace crema::gateway {

/// Of a connection that was just accepted: what its client is told instead; empty: it may stay.
std::string refusal_of(const resp::environment& env, const boost::asio::ip::tcp::socket& client,
                       const endpoint& server);

/// Clients for Cluster and Sentinel dial the hosts of the view. While only the loopback is trusted, this replaces the
/// host of the nodes on this machine.
void lead_to_loopback(const options& opts, cluster_view& view);

/// For the log of a node that lets in everybody, and whose configuration does not say that it should.
void warn_of_open_door(const resp::environment& env);

} // namespace crema::gateway
