// --requirepass is an option of one node, but the password belongs to the whole cluster.
#pragma once

#include "protocol/ring/ring.hpp"
#include "protocol/topology/topology_change.hpp"

#include <optional>
#include <string>

namespace crema::cli::serving {

bool needs_password(const protocol::ring& ring);

/// The option sets the password if the cluster has none, or if the option has changed since the node's last start. So a
/// restart does not undo CONFIG SET requirepass, and a typing error on a new node does not lock out all clients.
class password_option {
public:
  /// @param given may be empty. @param before serve_record::password.
  password_option(std::string given, const std::optional<std::string>& before);

  /// The change that the ring still needs. Slow, because it hashes the password.
  std::optional<protocol::user_change> change_for(const protocol::ring& ring) const;
  /// True if a password is given and clients cannot log in with it. Slow.
  bool differs_from(const protocol::ring& ring) const;
  /// The next value of serve_record::password.
  const std::string& hash() const { return hash_; }

private:
  std::string given_;
  std::string hash_;
  bool has_changed_ = false;
};

} // namespace crema::cli::serving
