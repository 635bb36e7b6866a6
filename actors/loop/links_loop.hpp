// The thread that reads and writes links, and runs the actors that live there (loop_actor.hpp). CAF's own loop asks the
// kernel for news after each step of an actor, and tells it before and after each message that there is something to
// send. Here the actors come to rest first; then what they have left for a peer is sent at once. A node with
// several lanes has one more such loop for each (lanes.hpp).
//
// Waking a thread costs more than a small request. So a lane with spare time runs the work that it gives to a sleeping
// lane itself, and it may make a short blocking call instead of passing it to another thread. A busy lane does neither.
//
// Invariant: one thread at a time has the loop's turn, and only that thread touches its actors, sockets and timers.
// "On its thread" means that thread, and is asserted. Only a thread that polls the loop changes which sockets are
// polled.
#pragma once

#include "actors/loop/loop_alarm.hpp"
#include "actors/loop/loop_standby.hpp"
#include "actors/loop/loop_timers.hpp"
#include "actors/loop/output_gate.hpp"

#include <caf/io/network/default_multiplexer.hpp>
#include <caf/resumable.hpp>

#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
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
  /// The loop of one of several lanes. It helps the others, and lets them help. All its handlers must call on_event().
  /// @param links outlives it.
  links_loop(caf::actor_system* system, links_loop& links, size_t lane);
  links_loop(const links_loop&) = delete;
  links_loop& operator=(const links_loop&) = delete;
  ~links_loop() override;

  /// From any thread.
  void exec_later(caf::resumable* what) override;
  void run() override;
  /// A handler calls this before it touches anything, because another lane may have the turn.
  void on_event(bool is_of_client = false);
  /// On its thread: a handler has asked to be added or removed.
  void on_sockets_changed();
  /// On its thread: makes a call that usually blocks for about a millisecond, before the loop waits for news. If it
  /// takes much longer, a standby thread runs the loop meanwhile.
  /// @returns false, and does nothing, if the loop is busy or has served several clients since the last request.
  bool try_blocking_call(std::function<void()> call);
  /// Has a short call made with the next output of the node (output_gate.hpp). A node's only lane makes it at once.
  void call_with_output(std::function<void()> call);
  /// On its thread: x->send() is called before the loop looks for news.
  void send_later(wide_scribe& x);
  /// On its thread: destroys it when the kernel tells of its socket no more, which it is to have been asked.
  void add_due(std::unique_ptr<caf::io::network::event_handler> x) {
    dead_.push_back(std::move(x));
    on_sockets_changed();
  }
  /// On its thread.
  loop_timers& timers();
  /// Null unless the transport is "direct".
  fast_path* fast() const { return fast_.get(); }

private:
  using work = std::vector<caf::resumable*>; // Each with a reference that it owns.

  bool has_turn() const;
  void run_until(const std::atomic<bool>& ends, bool is_standby);
  void take_turn(bool is_standby);
  void end_turn();
  void poll();
  void make_blocking_call();
  void work_once();
  void run_one(caf::resumable* what);
  bool take(work& to);
  void help_others();
  /// @returns false if the loop's own thread has to go on.
  bool work_as_helper(const links_loop& helper);
  bool has_spare_time() const;
  /// @returns the time at which it has to be called again, if the output is held back.
  std::optional<output_gate::time_point> send();
  void wake_up();
  void report_turn(bool has_work);
  /// @returns whether the loop may wait: who adds work from now on rings the alarm.
  bool fall_asleep();

  const size_t messages_max_;
  work ready_, now_; // On this thread only.
  std::vector<caf::intrusive_ptr<wide_scribe>> to_send_;
  std::vector<std::unique_ptr<caf::io::network::event_handler>> dead_;
  loop_timers timers_{*this};
  loop_alarm alarm_{*this};
  std::unique_ptr<fast_path> fast_;
  bool shares_work_ = false, has_socket_changes_ = false;
  links_loop* links_ = nullptr; // Set in the loop of one of several lanes.
  size_t lane_ = 0;
  output_gate gate_; // These two are used in the loop of the links.
  std::vector<std::function<void()>> calls_with_output_;
  std::mutex turn_;

  // For the thread that polls.
  bool polls_ = false, may_block_ = false;
  loop_timers::clock::time_point awake_since_;
  size_t client_events_ = 0;         // Since the last try_blocking_call().
  std::vector<links_loop*> unwoken_; // These have work from this thread, and their alarms have not rung.
  std::function<void()> blocking_call_;

  std::mutex mutex_;
  work arrived_;
  bool asleep_ = false;
  std::optional<loop_standby> standby_; // Last, because it may run the loop.
};

/// The loop that has the links. @pre the system was configured by configure_caf().
links_loop& loop_of(caf::actor_system& system);

} // namespace crema
