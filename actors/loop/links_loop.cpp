#include "actors/loop/links_loop.hpp"

#include "actors/link/fast_path.hpp"
#include "actors/link/wide_scribe.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/io/middleman.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>

#include <cassert>
#include <utility>

namespace crema {

namespace {

/// Actors that always have more to do let sockets have their turn after so many steps.
constexpr int steps_max = 32;

/// A thread that has not slept for this long counts as busy.
constexpr std::chrono::microseconds awake_max{500};

thread_local links_loop* polled_loop = nullptr;  // This thread waits for its sockets.
thread_local links_loop* running_loop = nullptr; // This thread has its turn: the same loop, or one that it helps.

} // namespace

links_loop::links_loop(caf::actor_system* system)
    : default_multiplexer(system),
      messages_max_(caf::get_or(system->config(), "scheduler.max-throughput", size_t{100})) {
#ifdef CREMA_FAST_PATH
  if (caf::get_or(system->config(), direct_transport_key, false))
    fast_ = make_fast_path(*this);
#endif
}

links_loop::links_loop(caf::actor_system* system, links_loop& links, size_t lane) : links_loop(system) {
  links_ = &links;
  lane_ = lane;
  shares_work_ = !fast_; // The handlers of its links do not call on_event().
}

links_loop::~links_loop() {
  for (auto* list : {&ready_, &arrived_})
    for (auto* x : *list)
      caf::scheduler::abstract_coordinator::cleanup_and_release(x);
}

void links_loop::exec_later(caf::resumable* what) {
  auto subtype = what->subtype();
  if (subtype != caf::resumable::io_actor && subtype != caf::resumable::function_object)
    return default_multiplexer::exec_later(what); // To the scheduler.
  if (has_turn())
    return ready_.push_back(what);
  std::unique_lock lock{mutex_};
  arrived_.push_back(what);
  if (!asleep_)
    return;
  wake_up();
  lock.unlock();
  if (shares_work_ && polled_loop != nullptr && polled_loop->shares_work_)
    polled_loop->unwoken_.push_back(this);
  else
    alarm_.ring();
}

bool links_loop::has_turn() const { return running_loop == this; }

void links_loop::on_sockets_changed() {
  assert(has_turn());
  has_socket_changes_ = true;
}

loop_timers& links_loop::timers() {
  assert(has_turn());
  return timers_;
}

void links_loop::run() {
  run_until(std::atomic<bool>{false}, false);
  standby_.reset(); // The actor system's destructor waits for the end of each thread that has spawned an actor.
}

void links_loop::run_until(const std::atomic<bool>& ends, bool is_standby) {
  constexpr size_t own_handlers = 2; // The timers and the alarm keep no loop running.
  take_turn(is_standby);
  for (work_once(); !ends && num_socket_handlers() > own_handlers; work_once())
    blocking_call_ ? make_blocking_call() : poll();
  end_turn();
}

void links_loop::take_turn(bool is_standby) {
  turn_.lock();
  polled_loop = running_loop = this;
  if (links_ != nullptr)
    links_->gate_.on_work(lane_);
  may_block_ = !is_standby;
  awake_since_ = loop_timers::clock::now();
}

void links_loop::end_turn() {
  report_turn(false);
  polled_loop = running_loop = nullptr;
  turn_.unlock();
}

void links_loop::poll() {
  if (!fall_asleep())
    return static_cast<void>(poll_once(false));
  polls_ = true;
  if (shares_work_) {
    running_loop = nullptr;
    turn_.unlock();
  }
  poll_once(true);
  on_event();
}

void links_loop::on_event(bool is_of_client) {
  if (std::exchange(polls_, false)) {
    if (shares_work_)
      turn_.lock();
    running_loop = this;
    awake_since_ = loop_timers::clock::now();
    std::lock_guard lock{mutex_};
    wake_up();
  }
  client_events_ += is_of_client ? 1 : 0;
}

bool links_loop::has_spare_time() const { return loop_timers::clock::now() < awake_since_ + awake_max; }

bool links_loop::try_blocking_call(std::function<void()> call) {
  if (polled_loop != this || std::exchange(client_events_, 0) > 1 || !may_block_ || blocking_call_ || !has_spare_time())
    return false;
  blocking_call_ = std::move(call);
  return true;
}

void links_loop::make_blocking_call() {
  if (!standby_)
    standby_.emplace([this](const auto& is_relieved) { run_until(is_relieved, true); }, [this] { alarm_.ring(); });
  auto call = std::exchange(blocking_call_, nullptr);
  end_turn();
  standby_->cover(call);
  take_turn(false);
}

void links_loop::work_once() {
  help_others();
  for (int i = 0; i < steps_max && take(now_); ++i) {
    for (auto* what : now_) {
      run_one(what);
      // A socket that comes and goes between two of these calls is never told that it has left.
      handle_internal_events();
      help_others();
    }
    now_.clear();
  }
  timers_.arm(send());
  handle_internal_events();
  dead_.clear();
  has_socket_changes_ = false;
}

void links_loop::help_others() {
  while (!unwoken_.empty()) {
    auto* other = unwoken_.back();
    unwoken_.pop_back();
    running_loop = other;
    if (!other->work_as_helper(*this))
      other->alarm_.ring();
    running_loop = this;
  }
}

bool links_loop::work_as_helper(const links_loop& helper) {
  std::unique_lock turn{turn_, std::try_to_lock};
  if (!turn)
    return false;
  for (; helper.has_spare_time() && take(now_); now_.clear())
    for (auto* what : now_)
      run_one(what);
  timers_.arm();
  return !has_socket_changes_ && fall_asleep();
}

bool links_loop::take(work& to) {
  to.swap(ready_);
  std::lock_guard lock{mutex_};
  wake_up();
  to.insert(to.begin(), arrived_.begin(), arrived_.end()); // What an actor has posted while away precedes its return.
  arrived_.clear();
  return !to.empty();
}

void links_loop::run_one(caf::resumable* what) {
  assert(has_turn());
  auto result = what->resume(this, messages_max_);
  if (fast_)
    fast_->on_resumed(what);
  if (result == caf::resumable::resume_later)
    ready_.push_back(what);
  else if (result != caf::resumable::shutdown_execution_unit)
    caf::intrusive_ptr_release(what);
}

void links_loop::send_later(wide_scribe& x) {
  assert(has_turn());
  to_send_.emplace_back(&x);
}

void links_loop::call_with_output(std::function<void()> call) {
  if (links_ == nullptr)
    return call();
  links_->post([links = links_, call = std::move(call)] { links->calls_with_output_.push_back(call); });
}

std::optional<output_gate::time_point> links_loop::send() {
  auto has_output = !to_send_.empty() || !calls_with_output_.empty();
  auto held_until = has_output ? gate_.holds_until(loop_timers::clock::now()) : std::nullopt;
  if (!held_until) {
    for (size_t i = 0; i < to_send_.size(); ++i)
      to_send_[i]->send();
    to_send_.clear();
    for (const auto& call : std::exchange(calls_with_output_, {}))
      call();
  }
  if (fast_)
    fast_->flush();
  return held_until;
}

/// @pre the mutex is held.
void links_loop::wake_up() {
  if (std::exchange(asleep_, false) && links_ != nullptr)
    links_->gate_.on_work(lane_);
}

void links_loop::report_turn(bool has_work) {
  if (links_ != nullptr && links_->gate_.on_turn_ended(lane_, has_work))
    links_->alarm_.ring();
}

bool links_loop::fall_asleep() {
  std::lock_guard lock{mutex_};
  asleep_ = ready_.empty() && arrived_.empty();
  report_turn(!asleep_);
  return asleep_;
}

links_loop& loop_of(caf::actor_system& system) { return static_cast<links_loop&>(system.middleman().backend()); }

} // namespace crema
