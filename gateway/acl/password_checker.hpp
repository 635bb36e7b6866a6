// Looks whether passwords are right. That is slow on purpose, so it has a thread of its own, and remembers which were
// right: an application opens many connections with the same one.
#pragma once

#include "gateway/acl/user.hpp"

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_set>

namespace crema::gateway::acl {

/// Thread-safe.
class password_checker {
public:
  static constexpr size_t waiting_max = 1000;

  password_checker();
  ~password_checker();
  /// Forgets what waits; later() is refused from then on. May be called twice.
  void stop();
  password_checker(const password_checker&) = delete;
  password_checker& operator=(const password_checker&) = delete;

  /// Was it right before? At once.
  bool remembers(const user& who, const std::string& digest) const;
  /// Slow.
  bool is_right(const user& who, const std::string& digest);
  /// Does it on the poller's thread, one after the other. @returns false if too many wait, or it has stopped.
  bool later(std::function<void()> work);

private:
  static constexpr size_t remembered_max = 100'000;
  std::string mark(const std::string& stored, const std::string& digest) const;
  void run();

  const std::string secret_; // So that what is remembered is of no use elsewhere.
  mutable std::mutex mutex_;
  std::condition_variable news_;
  std::unordered_set<std::string> right_;
  std::deque<std::function<void()>> work_;
  bool ends_ = false;
  std::thread thread_; // From the first work on.
};

} // namespace crema::gateway::acl
