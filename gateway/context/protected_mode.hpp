// While nobody needs a password, only clients on the node's own machine are let in, if the configuration says so.
#pragma once

#include "gateway/context/environment.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <string>

namespace crema::gateway {

/// Of a connection that was just accepted: what its client is told instead; empty: it may stay.
std::string refusal_of(const resp::environment& env, const boost::asio::ip::tcp::socket& client);

/// For the log of a node that lets in everybody, and whose configuration does not say that it should.
void warn_of_open_door(const resp::environment& env);

} // namespace crema::gateway
