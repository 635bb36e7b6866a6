// Looks whether passwords are right. That is slow on purpose, so it has a thread of its own, and remembers the
// results: an application opens many connections with the same password, also with an outdated one.
#pragma once

#include "config/worker_pool.hpp"
#include "gateway/acl/user.hpp"

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <unordered_set>

namespace crema::gateway::acl {

/// Thread-safe.
class password_checker {
public:
  password_checker();

  /// True if the user is enabled, and needs no password or this one was right before. Fast. @param who may be null.
  bool admits(const user* who, const std::string& digest) const {
    return who != nullptr && who->enabled && (who->needs_no_password || remembers(*who, digest));
  }
  /// Slow for a password that it has not seen before.
  bool is_right(const user& who, const std::string& digest);
  /// The number of slow hashes so far.
  uint64_t hashes() const { return hashes_; }
  /// These two are those of the checker's worker_pool.
  bool later(std::function<void()> job) { return thread_.later(std::move(job)); }
  void stop() { thread_.stop(); }

private:
  static constexpr size_t remembered_max = 100'000;
  bool remembers(const user& who, const std::string& digest) const;
  std::string mark(const std::string& stored, const std::string& digest) const;

  const std::string secret_; // So that what is remembered is of no use elsewhere.
  mutable std::mutex mutex_;
  std::unordered_set<std::string> right_, wrong_; // Apart, so that wrong passwords never displace right ones.
  std::atomic<uint64_t> hashes_{0};
  config::worker_pool thread_{"crema-password", config::worker_pool::on_demand{}};
};

} // namespace crema::gateway::acl
