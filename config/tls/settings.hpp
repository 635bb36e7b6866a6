// The section "tls" of the configuration: what is encrypted, and with which files (docs/guide/tls.md).
#pragma once

#include <cstdint>
#include <string>

namespace crema::tls {

enum class use : uint8_t {
  off,
  allow,   ///< With whoever can; others go on without. The way from `off` to `require`, node by node.
  require, ///< Nothing else.
};

struct settings {
  /// PEM files, relative to the configuration file. "{node}" stands for the node's name: all nodes have the same file.
  std::string authority = "tls/ca.crt";
  std::string certificate = "tls/{node}.crt";
  std::string key = "tls/{node}.key";
  use peers = use::allow;
  use clients = use::allow;           ///< RESP and HTTP.
  use client_certificates = use::off; ///< off: clients are not asked for one.
  bool certificate_names_user = true; ///< Only the directives of Redis turn it off.

  /// True if a client whose certificate has the name of a user needs no password.
  bool certificates_log_in() const { return client_certificates != use::off && certificate_names_user; }
  bool is_on() const { return peers != use::off || clients != use::off; }
};

} // namespace crema::tls
