#include "actors/loop/links_loop.hpp"

#include "actors/link/fast_path.hpp"
#include "actors/link/wide_scribe.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/io/middleman.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>

#include <thread>
#include <utility>

namespace crema {

namespace {

/// Actors that always have more to do let sockets have their turn after so many steps.
constexpr int steps_max = 32;

/// Makes the kernel tell a loop that there is work.
struct alarm final : caf::resumable {
  subtype_t subtype() const override { return function_object; }
  resume_result resume(caf::execution_unit*, size_t) override { return done; }
  void intrusive_ptr_add_ref_impl() override {}
  void intrusive_ptr_release_impl() override {}
};

} // namespace

links_loop::links_loop(caf::actor_system* system)
    : default_multiplexer(system),
      messages_max_(caf::get_or(system->config(), "scheduler.max-throughput", size_t{100})) {
#ifdef CREMA_FAST_PATH
  if (caf::get_or(system->config(), direct_transport_key, false))
    fast_ = make_fast_path(*this);
#endif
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
  if (std::this_thread::get_id() == thread_id())
    return ready_.push_back(what);
  std::unique_lock lock{mutex_};
  arrived_.push_back(what);
  if (!std::exchange(asleep_, false))
    return;
  lock.unlock();
  static alarm ring; // One that nobody hears any more is still looked at when the loop has been destroyed.
  default_multiplexer::exec_later(&ring);
}

void links_loop::run() {
  while (work_once(), num_socket_handlers() > 1) // The timers keep nobody.
    poll_once(fall_asleep());
}

void links_loop::work_once() {
  for (int i = 0; i < steps_max && take(now_); ++i)
    run_all(now_);
  send();
  timers_.arm();
  handle_internal_events();
  dead_.clear();
}

bool links_loop::take(work& to) {
  to.swap(ready_);
  std::lock_guard lock{mutex_};
  asleep_ = false;
  to.insert(to.begin(), arrived_.begin(), arrived_.end()); // What an actor has posted while away precedes its return.
  arrived_.clear();
  return !to.empty();
}

void links_loop::run_all(work& x) {
  for (auto* what : x) {
    auto result = what->resume(this, messages_max_);
    if (fast_)
      fast_->on_resumed(what);
    switch (result) {
    case caf::resumable::resume_later:
      ready_.push_back(what);
      break;
    case caf::resumable::shutdown_execution_unit:
      break;
    default:
      caf::intrusive_ptr_release(what);
    }
    handle_internal_events(); // A socket that comes and goes between two of these calls is never told that it has left.
  }
  x.clear();
}

void links_loop::send_later(wide_scribe& x) { to_send_.emplace_back(&x); }

void links_loop::send() {
  for (size_t i = 0; i < to_send_.size(); ++i)
    to_send_[i]->send();
  to_send_.clear();
  if (fast_)
    fast_->flush();
}

bool links_loop::fall_asleep() {
  if (!ready_.empty())
    return false;
  std::lock_guard lock{mutex_};
  return asleep_ = arrived_.empty();
}

links_loop& loop_of(caf::actor_system& system) { return static_cast<links_loop&>(system.middleman().backend()); }

} // namespace crema
