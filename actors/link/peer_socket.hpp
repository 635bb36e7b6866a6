// The sockets of links. CAF's broker reads from them through a gate (protocol/link/basp_gate.hpp) that lets
// unauthenticated peers say little.
#pragma once

#include "actors/link/peer_acceptor.hpp"
#include "actors/link/pending_peers.hpp"
#include "protocol/link/basp_gate.hpp"

#include <caf/actor_system.hpp>
#include <caf/io/doorman.hpp>
#include <caf/io/scribe.hpp>

#include <memory>

namespace crema {

/// Of a connected socket, which it will close.
/// @param tls after its handshake; null: the connection is not encrypted.
caf::io::scribe_ptr make_peer_socket(caf::actor_system& system, int fd, protocol::basp_gate::side by,
                                     std::shared_ptr<pending_peers> pending, std::unique_ptr<tls::socket> tls);
/// Of a listening one.
/// @param first gets whoever connects; null: there is neither TLS nor a secret.
caf::io::doorman_ptr make_peer_doorman(caf::actor_system& system, int fd, std::shared_ptr<pending_peers> pending,
                                       std::shared_ptr<peer_acceptor> first);

} // namespace crema
