#include "gateway/context/event_log.hpp"

#include "config/event_json.hpp"

#include <spdlog/logger.h>

#include <algorithm>
#include <utility>

namespace crema::gateway {

void event_log::record(protocol::event x) {
  x = protocol::printable(std::move(x));
  if (x.user.empty() && x.address.empty())
    log_->info("{}", x.text);
  else
    log_->info("{}, by the user {} at {}", x.text, x.user, x.address);
  x.node = node_;
  x.time_us = wall_us_();
  std::lock_guard lock{mutex_};
  while (!known_.add(x))
    ++x.time_us;
  unshared_.add(std::move(x));
  if (listener_)
    listener_();
}

result<void> event_log::learn(std::string_view text) {
  CREMA_TRY(auto events, config::events_from_json(text));
  std::lock_guard lock{mutex_};
  for (auto& x : events)
    if (known_.add(std::move(x)) && listener_)
      listener_();
  return {};
}

std::vector<protocol::event> event_log::all() const {
  std::lock_guard lock{mutex_};
  return known_.all();
}

std::string event_log::json() const { return config::events_to_json(all()); }

std::string event_log::own() const {
  auto events = all();
  events.erase(std::remove_if(events.begin(), events.end(), [this](const auto& x) { return x.node != node_; }),
               events.end());
  return events.empty() ? "" : config::events_to_json(events);
}

std::string event_log::take_unshared() {
  std::lock_guard lock{mutex_};
  return unshared_.all().empty() ? "" : config::events_to_json(std::exchange(unshared_, {}).all());
}

void event_log::set_listener(std::function<void()> listener) {
  std::lock_guard lock{mutex_};
  listener_ = std::move(listener);
}

} // namespace crema::gateway
