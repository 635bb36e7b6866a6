// What the RESP and the HTTP server do alike with sockets.
#pragma once

#include "config/tls/socket.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::gateway {

/// Opens a listening socket. @returns an error in words, or nothing.
std::optional<std::string> listen(boost::asio::ip::tcp::acceptor& acceptor, const std::string& host, uint16_t port);

/// A machine that went down or was cut off says no goodbye. The system asks an idle connection for a sign of life, and
/// ends it after five minutes without one; Linux alone would take more than two hours.
void watch_for_life(int socket);

/// True if the client has closed its side. It may still read.
bool has_closed_its_side(int socket);

/// Of a connection that may be encrypted. Does not wait.
/// @param tls null: it is not.
size_t read_some(int socket, tls::socket* tls, char* to, size_t max, boost::system::error_code& e);
/// @param more without TLS the bytes are kept back until more is sent, or the connection is ended.
size_t write_some(int socket, tls::socket* tls, std::string_view bytes, boost::system::error_code& e,
                  bool more = false);

inline bool would_block(const boost::system::error_code& e) {
  return e == boost::asio::error::would_block || e == boost::asio::error::try_again;
}

/// A client that begins with TLS has so much time to agree on it.
constexpr std::chrono::seconds handshake_max{10};

/// Writes what the socket takes at once, and closes it.
void send_away(boost::asio::ip::tcp::socket& socket, std::string_view last_words);

} // namespace crema::gateway
