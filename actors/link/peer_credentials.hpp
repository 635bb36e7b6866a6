// How a node proves to its peers that it belongs to the cluster: by a certificate, or by the cluster secret.
#pragma once

#include "config/peer_secret.hpp"
#include "config/tls/credentials.hpp"

#include <memory>

namespace crema {

/// A connection with TLS needs no secret: its certificates prove more.
struct peer_credentials {
  peer_credentials() = default;
  peer_credentials(std::shared_ptr<const tls::credentials> certificate,
                   std::shared_ptr<const config::peer_secret> cluster_secret)
      : tls(certificate && certificate->how().peers != tls::use::off ? std::move(certificate) : nullptr),
        secret(std::move(cluster_secret)) {}

  bool requires_tls() const { return tls && tls->how().peers == crema::tls::use::require; }
  /// Whether a connection that proves nothing is refused.
  bool requires_proof() const { return requires_tls() || (secret && secret->required()); }

  std::shared_ptr<const crema::tls::credentials> tls; ///< Null if tls.peers is off.
  std::shared_ptr<const config::peer_secret> secret;  ///< Null if there is none.
};

} // namespace crema
