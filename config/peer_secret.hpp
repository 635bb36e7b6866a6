// The cluster secret: a file that all nodes share, by which they recognise each other on connections without TLS.
#pragma once

#include "base/result.hpp"
#include "config/cluster_config.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace crema::config {

/// The file has one secret per line, and may have comments. A node proves the first secret and accepts any, so that a
/// secret can be replaced.
///
/// Releases up to 0.5.0 take each line as it is: a comment too, and a secret with its indentation or byte order mark.
/// These *former keys* serve only on links with such nodes, so that an upgrade does not split the cluster.
class peer_secret {
public:
  static constexpr size_t bytes_min = 16;
  static constexpr size_t proof_bytes = 32;
  /// A node with an older message version may prove a former key.
  static constexpr uint16_t first_without_former_keys = 32;

  struct keys {
    std::vector<std::string> secrets; ///< Not empty.
    std::vector<std::string> former;  ///< The former keys that differ from every secret.
  };

  struct opened {
    std::shared_ptr<const peer_secret> made; ///< Null if none is configured, or if there are problems.
    std::vector<problem> problems;
  };
  static opened open(const cluster_config& config);
  /// The path of `peers.secret_file`; empty if none is configured.
  static std::string file_of(const cluster_config& config);
  /// The text of a failure begins with the path.
  static result<keys> read(const std::string& path);
  static result<keys> parse(std::string_view text);
  /// A new random secret.
  static std::string generate();

  peer_secret(keys of_file, bool required) : keys_(std::move(of_file)), required_(required) {}

  bool required() const { return required_; }
  /// The secrets have the numbers from 0 on, and the former keys follow them.
  size_t count(bool with_former) const { return keys_.secrets.size() + (with_former ? keys_.former.size() : 0); }
  /// The numbers of the keys that a dialler tries: the first secret, and the former key that contains it, if any.
  std::vector<size_t> offered() const;
  /// HMAC-SHA256 of the challenge, keyed with one of the keys.
  std::string proof(size_t which, std::string_view challenge) const;
  /// Short hashes of the secrets, by which members compare them.
  std::vector<std::string> fingerprints() const;

private:
  keys keys_;
  bool required_;
};

/// The fingerprints of a node's secrets. Both lists are empty if its links do not depend on them.
struct secret_state {
  std::vector<std::string> running{};
  std::vector<std::string> next{}; ///< After a restart.
  bool is_unusable = false;        ///< The file would keep the node from starting.

  /// True if this node, once restarted, and `peer` would each accept the secret that the other proves.
  bool would_link_with(const secret_state& peer) const {
    return next.empty() || peer.running.empty() ||
           (std::ranges::contains(peer.running, next.front()) && std::ranges::contains(next, peer.running.front()));
  }
};

/// From the system's cryptographic generator. Throws if that fails.
std::string random_bytes(size_t count);

} // namespace crema::config
