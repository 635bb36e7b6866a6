// Finds out when the scripts of this node become busy and when they end, and has the gateways told. It polls only while
// a script runs in slices.
#pragma once

#include "gateway/context/environment.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <atomic>

namespace crema::gateway::resp {

class busy_watch {
public:
  /// @param loop has one thread, and stops before the watch is destroyed.
  busy_watch(environment& env, boost::asio::io_context& loop)
      : env_(env), scripts_(*env.opts().scripts), loop_(loop), timer_(loop) {
    scripts_.watch([this] { wake(); });
    wake();
  }
  ~busy_watch() { scripts_.watch(nullptr); }
  busy_watch(const busy_watch&) = delete;
  busy_watch& operator=(const busy_watch&) = delete;

private:
  void wake() {
    if (!is_polling_.exchange(true))
      boost::asio::post(loop_, [this] { poll(); });
  }

  void poll() {
    constexpr std::chrono::milliseconds interval{10};
    auto running = scripts_.all();
    env_.peers.share_busy_scripts(running);
    if (running.empty()) {
      is_polling_ = false;
      if (!scripts_.all().empty()) // It was added before the flag was cleared.
        wake();
      return;
    }
    timer_.expires_after(interval);
    timer_.async_wait([this](const boost::system::error_code& cancelled) {
      if (!cancelled)
        poll();
    });
  }

  environment& env_;
  long_scripts& scripts_;
  boost::asio::io_context& loop_;
  boost::asio::steady_timer timer_;
  std::atomic<bool> is_polling_{false};
};

} // namespace crema::gateway::resp
