#include "gateway/context/event_log.hpp"

#include "config/event_json.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"

#include <spdlog/logger.h>

#include <algorithm>
#include <utility>

namespace crema::gateway {

namespace {

/// @pre `object` is the text of a JSON object with at least one field.
std::string with_backup_field(std::string object, const nlohmann::json& value) {
  return object.insert(object.rfind('}'), R"(,"backup":)" + json_text(value));
}

std::string events_and_backup(const std::vector<protocol::event>& events, const backup_record& backup) {
  auto text = config::events_to_json(events);
  return backup.empty() ? text : with_backup_field(std::move(text), backup.to_json());
}

} // namespace

void event_log::record(protocol::event x) {
  x = protocol::printable(std::move(x));
  if (x.user.empty() && x.address.empty())
    log_->log(x.is_warning ? spdlog::level::warn : spdlog::level::info, "{}", x.text);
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

void event_log::record_backup(backup_record::report report, const std::string& user, const std::string& address) {
  auto x = protocol::printable({{}, report.except, user, address});
  report.except = x.text;
  auto is_routine = report.due_ms != 0 && report.outcome == "complete" && report.except.empty();
  log_->log(is_routine ? spdlog::level::debug : spdlog::level::info, "backup {}{}{}, reported by the user {} at {}",
            report.outcome, x.text.empty() ? "" : " except for ", x.text, x.user, x.address);
  std::lock_guard lock{mutex_};
  backup_.add(std::move(report), wall_us_() / 1000);
  is_backup_unshared_ = true;
  if (listener_)
    listener_();
}

std::string event_log::with_backup(std::string status) const {
  std::lock_guard lock{mutex_};
  return backup_.empty() || status.empty() ? std::move(status)
                                           : with_backup_field(std::move(status), backup_.status(wall_us_() / 1000));
}

result<void> event_log::learn(std::string_view text) {
  CREMA_TRY(auto events, config::events_from_json(text));
  auto backup = backup_record::from_json(config::field_in(parse_json(text), "backup"));
  std::lock_guard lock{mutex_};
  for (auto& x : events)
    if (known_.add(std::move(x)) && listener_)
      listener_();
  if (backup_.merge(backup) && listener_)
    listener_();
  return {};
}

std::pair<std::vector<protocol::event>, backup_record> event_log::all() const {
  std::lock_guard lock{mutex_};
  return {known_.all(), backup_};
}

std::string event_log::json() const {
  auto [events, backup] = all();
  return events_and_backup(events, backup);
}

std::string event_log::own() const {
  auto [events, backup] = all();
  events.erase(std::remove_if(events.begin(), events.end(), [this](const auto& x) { return x.node != node_; }),
               events.end());
  return events.empty() && backup.empty() ? "" : events_and_backup(events, backup);
}

std::string event_log::take_unshared() {
  std::lock_guard lock{mutex_};
  auto has_news = std::exchange(is_backup_unshared_, false) || !unshared_.all().empty();
  return has_news ? events_and_backup(std::exchange(unshared_, {}).all(), backup_) : "";
}

void event_log::set_listener(std::function<void()> listener) {
  std::lock_guard lock{mutex_};
  listener_ = std::move(listener);
}

} // namespace crema::gateway
