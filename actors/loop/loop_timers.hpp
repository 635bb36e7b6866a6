// Messages that actors of a loop have sent themselves for later. The loop's own thread waits for them together with its
// sockets: CAF's clock is a thread that is woken to hear of each one, and then has to wake the loop.
#pragma once

#include <caf/actor_control_block.hpp>
#include <caf/io/network/event_handler.hpp>
#include <caf/message.hpp>

#include <chrono>
#include <map>
#include <optional>

namespace crema {

class links_loop;

/// For the thread of its loop only.
class loop_timers final : public caf::io::network::event_handler {
public:
  using clock = std::chrono::steady_clock;

  explicit loop_timers(links_loop& loop);

  /// It is dropped if the actor is gone by then.
  void add(clock::time_point due, caf::weak_actor_ptr to, caf::message what);
  /// Before the loop waits: has the kernel wake it for the first one, or at `latest`.
  void arm(std::optional<clock::time_point> latest = {});

private:
  void handle_event(caf::io::network::operation op) override;
  void removed_from_loop(caf::io::network::operation) override {}
  void graceful_shutdown() override {}

  struct timer {
    caf::weak_actor_ptr to;
    caf::message what;
  };
  links_loop& loop_;
  std::multimap<clock::time_point, timer> timers_;
  std::optional<clock::time_point> armed_; // What the kernel was told last.
  bool rings_ = false;                     // Until it is told something again.
};

} // namespace crema
