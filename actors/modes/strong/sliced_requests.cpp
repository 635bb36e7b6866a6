#include "actors/modes/strong/sliced_requests.hpp"

#include <utility>

namespace crema {

sliced_requests::~sliced_requests() {
  while (!paused_.empty())
    cancel(paused_.begin()->first);
}

bool sliced_requests::has_room(bool for_script) const {
  auto is_of_its_kind = [for_script](const auto& x) { return (x.second->script != nullptr) == for_script; };
  return static_cast<size_t>(count_if(paused_, is_of_its_kind)) < paused_max;
}

const long_scripts::script* sliced_requests::script_in_the_way() const {
  const long_scripts::script* found = nullptr;
  for (const auto& [partition, x] : paused_) {
    if (x->script && !x->script->is_busy)
      return nullptr;
    found = x->script ? x->script.get() : found;
  }
  return has_room(true) ? nullptr : found;
}

sliced_requests::running* sliced_requests::find(vnode_id partition) const {
  auto found = paused_.find(partition);
  return found != paused_.end() ? found->second.get() : nullptr;
}

std::unique_ptr<sliced_requests::running>
sliced_requests::start(waiting_request request, std::function<outcome(const protocol::strong::client_command&)> job) {
  if (!idle_)
    idle_ = std::make_unique<sliced_thread>(env_.own_time);
  auto x = std::make_unique<running>(running{std::move(request), env_.own_time()});
  if (idle_->start([&own = *x, run = std::move(job)] { own.waits_for = run(own.request.command); }))
    return x;
  x->thread = std::move(idle_);
  auto partition = x->request.partition;
  for (const auto& args : x->request.command.what.commands)
    if (auto call = x->script ? std::nullopt : commands::script_call_of(args.front())) {
      auto is_function = !call->function.empty();
      x->script =
          std::make_shared<long_scripts::script>(partition, is_function, long_scripts::call_of(call->function, args));
      env_.shared.write().scripts.add(x->script);
    }
  pause(*x);
  paused_.emplace(partition, std::move(x));
  return nullptr;
}

std::unique_ptr<sliced_requests::running> sliced_requests::resume(vnode_id partition) {
  auto& x = *paused_.at(partition);
  if (x.thread->resume())
    return take(partition);
  pause(x);
  return nullptr;
}

/// A slice takes no time in the simulator, so it draws a delay in which other things can happen.
void sliced_requests::pause(running& x) const {
  constexpr protocol::tunable_time delay{std::chrono::milliseconds{0}, 1, 1500, protocol::limit_kind::overload};
  x.next_slice = env_.own_time() + delay() + protocol::simulated_limits.slice_delay;
}

sliced_requests::waiting_request sliced_requests::cancel(vnode_id partition) {
  paused_.at(partition)->thread->cancel();
  return std::move(take(partition)->request);
}

std::unique_ptr<sliced_requests::running> sliced_requests::take(vnode_id partition) {
  auto x = std::move(paused_.extract(partition).mapped());
  idle_ = std::move(x->thread);
  if (x->script)
    env_.shared.write().scripts.remove(x->script);
  return x;
}

} // namespace crema
