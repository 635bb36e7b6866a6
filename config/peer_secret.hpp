// The cluster secret: a file that all nodes share, by which they recognise each other on connections without TLS.
#pragma once

#include "base/result.hpp"
#include "config/cluster_config.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace crema::config {

/// The file has one secret per line. A node proves the first and accepts any, so that a secret can be replaced.
class peer_secret {
public:
  static constexpr size_t bytes_min = 16;
  static constexpr size_t proof_bytes = 32;

  struct opened {
    std::shared_ptr<const peer_secret> made; ///< Null if none is configured, or if there are problems.
    std::vector<problem> problems;
  };
  static opened open(const cluster_config& config);
  /// The secrets in the text of a file.
  static result<std::vector<std::string>> parse(std::string_view text);
  /// A new random secret.
  static std::string generate();

  peer_secret(std::vector<std::string> secrets, bool required) : secrets_(std::move(secrets)), required_(required) {}

  bool required() const { return required_; }
  size_t count() const { return secrets_.size(); }
  /// HMAC-SHA256 of the challenge, keyed with one of the secrets.
  std::string proof(size_t which, std::string_view challenge) const;

private:
  std::vector<std::string> secrets_;
  bool required_;
};

/// From the system's cryptographic generator. Throws if that fails.
std::string random_bytes(size_t count);

} // namespace crema::config
