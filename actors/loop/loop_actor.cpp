#include "actors/loop/loop_actor.hpp"

#include "actors/loop/links_loop.hpp"
#include "messages/local.hpp"
#include "messages/register.hpp"

#include <caf/scheduler/abstract_coordinator.hpp>

namespace crema {

loop_actor::loop_actor(caf::actor_config& cfg)
    : caf::event_based_actor(cfg), loop_(dynamic_cast<links_loop*>(cfg.host)),
      has_simulated_lane_(dynamic_cast<simulated_lane*>(cfg.host) != nullptr) {}

void loop_actor::enqueue(caf::mailbox_element_ptr what, caf::execution_unit* from) {
  caf::event_based_actor::enqueue(std::move(what), loop_ == nullptr ? from : away_ ? nullptr : loop_);
}

caf::resumable::subtype_t loop_actor::subtype() const {
  return loop_ != nullptr ? caf::resumable::io_actor : caf::event_based_actor::subtype();
}

caf::resumable::resume_result loop_actor::resume(caf::execution_unit* here, size_t messages_max) {
  if (loop_ == nullptr) {
    is_on_lane_ = has_simulated_lane_ && !away_;
    return caf::event_based_actor::resume(here, has_simulated_lane_ ? 1 : messages_max);
  }
  for (size_t handled = 0; handled < messages_max; ++handled) {
    is_on_lane_ = here == loop_;
    if (away_ == is_on_lane_) {
      intrusive_ptr_add_ref(ctrl());
      if (away_)
        home_system().scheduler().enqueue(this);
      else
        loop_->exec_later(this);
      return awaiting_message; // As far as this thread is concerned: another one has it already.
    }
    // Once it waits for messages another thread may have it as well.
    if (auto result = caf::event_based_actor::resume(here, 1); result != resume_later)
      return result;
  }
  return resume_later;
}

caf::invoke_message_result loop_actor::consume(caf::mailbox_element& x) {
  in_handler_ = true;
  auto result = caf::event_based_actor::consume(x);
  in_handler_ = false;
  if (!std::exchange(flush_next_, false) || getf(is_shutting_down_flag))
    return result;
  if (away_)
    flush_soon();
  else
    flush_();
  return result;
}

void loop_actor::leave_lane_for(caf::actor_clock::duration_type duration) {
  away_until_ = clock().now() + duration;
  away_ = true;
}

void loop_actor::flush_soon() {
  if (is_on_lane_ && in_handler_ && mailbox().empty())
    flush_next_ = true;
  else
    send(this, flush{});
}

void loop_actor::remind(std::chrono::nanoseconds after, caf::message what) {
  if (running_loop() != nullptr)
    loop_->timers().add(loop_timers::clock::now() + after, ctrl(), std::move(what));
  else
    delayed_send(this, after, std::move(what));
}

void loop_actor::let_peers_answer() {
  if (!std::exchange(registered_, true))
    system().registry().put(id(), ctrl());
}

} // namespace crema
