// A change of users does not wait for a node that is silent. So a node that has stood still, or has been without a
// majority, may hold revoked rights when it returns. Its clients then wait until it has confirmed its ring.
//
// This class renews environment::users_trusted_until_us while the process runs. After a standstill that time has
// passed, so every thread knows of the doubt before it serves anything.
#pragma once

#include "gateway/context/environment.hpp"

#include <boost/asio/steady_timer.hpp>

#include <atomic>
#include <functional>
#include <memory>

namespace crema::gateway::resp {

/// Used on the thread of `loop`, or while that does not run.
class return_watch {
public:
  /// @param resume lets the waiting clients go on.
  return_watch(environment& env, client_backend& backend, boost::asio::io_context& loop, std::function<void()> resume)
      : env_(env), backend_(backend), timer_(loop), resume_(std::move(resume)) {}

  void start();
  /// Makes clients wait for a new confirmation. A node that gets none serves again after options::suspect_after.
  void doubt();
  /// Trusts the users from now on.
  void stop();

private:
  void tick();
  void trust_until(uint64_t until_us);

  environment& env_;
  client_backend& backend_;
  boost::asio::steady_timer timer_;
  std::function<void()> resume_;
  bool is_running_ = false;
  uint64_t ticked_us_ = 0, gives_up_at_us_ = 0;
  std::shared_ptr<std::atomic<bool>> is_answered_; // Null unless a confirmation is awaited.
};

} // namespace crema::gateway::resp
