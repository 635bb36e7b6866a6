// What a node shows others, and whom it trusts: the files of the section "tls", read again when they change.
#pragma once

#include "config/cluster_config.hpp"
#include "config/tls/certificate.hpp"
#include "config/tls/peer_trust.hpp"

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace crema::tls {

/// The files of one node, by their paths.
struct files {
  std::string authority, certificate, key;
};
/// @pre the configuration has a section "tls".
files files_of(const config::cluster_config& config, const std::string& node);

/// With so little time left a certificate is warned of.
constexpr std::time_t renew_before_s = std::time_t{30} * 24 * 3600;

struct chain_end {
  std::time_t at = 0;
  std::string warning; ///< For when that is near.
};

struct check_result {
  std::vector<config::problem> problems;
  std::string warning; ///< The certificate or an authority above it ends soon; empty: none does.
};
/// Can the node of this name use these files now?
check_result check(const settings& how, const files& which, const std::string& node);

/// Thread-safe, but for refresh(), which is for one thread.
class credentials {
public:
  /// Who is on the other side.
  enum class role : uint8_t { peer, client };
  struct opened {
    std::shared_ptr<credentials> made; ///< Null if there are problems.
    std::vector<config::problem> problems;
  };
  /// Of a node; none, and no problems, if its configuration has TLS off.
  static opened open(const config::cluster_config& config, const std::string& node);

  const settings& how() const { return how_; }

  /// A connection to be, with the newest certificate.
  ssl_ptr connection(role other) const;

  /// When the certificate ends, or before it an authority above it.
  std::time_t ends_at() const;
  peer_trust trust() const;
  /// True if refresh() has refused the files as they are now.
  bool has_unusable_files() const { return has_unusable_files_; }

  /// Looks whether the files have changed, and reads them. What cannot be used leaves everything as it was.
  /// @returns what is to be logged, if there is something: as a warning, if it is `bad`.
  struct news {
    std::string text;
    bool bad = false;
  };
  std::optional<news> refresh();

private:
  credentials(const settings& how, files which, std::string node);
  std::string read(); ///< @returns an error, or nothing.
  std::vector<std::string> state_of_files() const;

  const settings how_;
  const files files_;
  const std::string node_;
  std::vector<std::string> seen_, last_look_; ///< state_of_files(): when they were read last, and when looked at.
  chain_end end_;
  peer_trust trust_;
  std::time_t warned_ = 0;
  std::atomic<bool> has_unusable_files_ = false;
  mutable std::mutex mutex_;
  context_ptr peers_, clients_;
};

} // namespace crema::tls
