// The thread that reads and writes links, and runs the actors that live there (loop_actor.hpp). CAF's own loop asks the
// kernel for news after each step of an actor, and tells it before and after each message that there is something to
// send. Here the actors come to rest first; then what they have left for a peer is sent at once. A node with
// several lanes has one more such loop for each (lanes.hpp).
#pragma once

#include "actors/loop/loop_timers.hpp"

#include <caf/io/network/default_multiplexer.hpp>
#include <caf/resumable.hpp>

#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace crema {

class fast_path;
class wide_scribe;

/// The key in the configuration of the actor system that gives its loops a fast path.
constexpr caf::string_view direct_transport_key{"crema.direct-transport"};

class links_loop final : public caf::io::network::default_multiplexer {
public:
  explicit links_loop(caf::actor_system* system);
  links_loop(const links_loop&) = delete;
  links_loop& operator=(const links_loop&) = delete;
  ~links_loop() override;

  /// From any thread.
  void exec_later(caf::resumable* what) override;
  void run() override;
  /// On its thread: x->send() is called before the loop looks for news.
  void send_later(wide_scribe& x);
  /// On its thread: destroys it when the kernel tells of its socket no more, which it is to have been asked.
  void add_due(std::unique_ptr<caf::io::network::event_handler> x) { dead_.push_back(std::move(x)); }
  /// On its thread.
  loop_timers& timers() { return timers_; }
  /// Null unless the transport is "direct".
  fast_path* fast() const { return fast_.get(); }

private:
  using work = std::vector<caf::resumable*>; // Each with a reference that it owns.

  void work_once();
  void run_all(work& x);
  bool take(work& to);
  void send();
  /// @returns whether the loop may wait: who adds work from now on rings the alarm.
  bool fall_asleep();

  const size_t messages_max_;
  work ready_, now_; // On this thread only.
  std::vector<caf::intrusive_ptr<wide_scribe>> to_send_;
  std::vector<std::unique_ptr<caf::io::network::event_handler>> dead_;
  loop_timers timers_{*this};
  std::unique_ptr<fast_path> fast_;
  std::mutex mutex_;
  work arrived_;
  bool asleep_ = false;
};

/// The loop that has the links. @pre the system was configured by configure_caf().
links_loop& loop_of(caf::actor_system& system);

} // namespace crema
