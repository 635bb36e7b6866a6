// An actor that may run on a lane (lanes.hpp), the thread that reads and writes the sockets, so that a request needs no
// other thread. The actor delays everything else on its lane, and on a node's only lane the heartbeats too. So it moves
// to a thread of the scheduler, with its mailbox, for work that takes long or waits for the disk.
#pragma once

#include <caf/actor_clock.hpp>
#include <caf/actor_config.hpp>
#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/scoped_execution_unit.hpp>

#include <atomic>
#include <chrono>
#include <functional>
#include <utility>

namespace crema {

class links_loop;

/// A lane without a thread, for the simulator. The scheduler runs its actors, which follow the rules of a lane.
struct simulated_lane : caf::scoped_execution_unit {
  using caf::scoped_execution_unit::scoped_execution_unit;
};

class loop_actor : public caf::event_based_actor {
public:
  /// @param cfg as spawn_on_loop() makes it; by any other the scheduler runs the actor.
  explicit loop_actor(caf::actor_config& cfg);

  using caf::event_based_actor::enqueue;
  void enqueue(caf::mailbox_element_ptr what, caf::execution_unit* from) override;
  subtype_t subtype() const override;
  resume_result resume(caf::execution_unit* here, size_t messages_max) override;
  using caf::event_based_actor::consume;
  caf::invoke_message_result consume(caf::mailbox_element& x) override;

  /// True while work must not block.
  bool is_on_lane() const { return is_on_lane_; }
  /// Null if the actor has no lane, or a simulated one.
  links_loop* loop() const { return loop_; }
  /// The loop, for its timers and sockets. Null also while the actor is away.
  links_loop* running_loop() const { return is_on_lane_ ? loop_ : nullptr; }
  /// Decides whether the following messages are handled off the lane, on a thread of the scheduler.
  void stay_away(bool away) { away_ = away; }
  bool is_away() const { return away_; }
  /// Leaves the lane after the current message. No timer brings the actor back: it checks is_due_back() when it
  /// flushes, and calls stay_away(false) if it has no long work left.
  void leave_lane_for(caf::actor_clock::duration_type duration);
  bool is_due_back(caf::actor_clock::time_point now) const { return now >= away_until_; }

  /// As `delayed_send` to itself.
  void remind(std::chrono::nanoseconds after, caf::message what);
  /// What its handler of `flush` does.
  void flush_by(std::function<void()> flush) { flush_ = std::move(flush); }
  /// Has it flush behind all that is in its mailbox now. On a lane that takes no message if there is nothing.
  void flush_soon();
  /// From now on messages of other nodes find it. CAF sees to that only for what it sends itself.
  void let_peers_answer();

private:
  links_loop* loop_;
  bool has_simulated_lane_;
  std::function<void()> flush_;
  bool in_handler_ = false, flush_next_ = false, registered_ = false;
  bool is_on_lane_ = false;        // For the current message.
  std::atomic<bool> away_ = false; // Senders read it too.
  caf::actor_clock::time_point away_until_{};
};

/// @param loop null: the scheduler runs it.
/// @param start a function whose first parameter is a stateful<State, loop_actor>*.
template <class Function, class... Ts>
caf::actor spawn_on_loop(caf::actor_system& system, caf::execution_unit* loop, Function start, Ts&&... xs) {
  caf::actor_config cfg{loop};
  return system.spawn_functor<caf::no_spawn_options>(std::true_type{}, cfg, start, std::forward<Ts>(xs)...);
}

} // namespace crema
