#include "gateway/context/channel_table.hpp"

#include "base/glob.hpp"

namespace crema::gateway::resp {

void channel_table::add(const std::string& name, bool is_pattern) {
  std::lock_guard lock{mutex_};
  ++(is_pattern ? patterns_ : channels_)[name];
}

void channel_table::remove(const std::string& name, bool is_pattern) {
  std::lock_guard lock{mutex_};
  auto& counted = is_pattern ? patterns_ : channels_;
  if (auto found = counted.find(name); found != counted.end() && --found->second == 0)
    counted.erase(found);
}

size_t channel_table::receivers(std::string_view channel) const {
  std::lock_guard lock{mutex_};
  auto found = channels_.find(channel);
  auto count = found == channels_.end() ? 0 : found->second;
  for (const auto& [pattern, listeners] : patterns_)
    count += protocol::glob_matches(pattern, channel, false) ? listeners : 0;
  return count;
}

size_t channel_table::subscribers(std::string_view channel) const {
  std::lock_guard lock{mutex_};
  auto found = channels_.find(channel);
  return found == channels_.end() ? 0 : found->second;
}

std::vector<std::string> channel_table::channels(std::string_view pattern) const {
  std::lock_guard lock{mutex_};
  std::vector<std::string> names;
  for (const auto& [name, listeners] : channels_)
    if (protocol::glob_matches(pattern, name, false))
      names.push_back(name);
  return names;
}

size_t channel_table::patterns() const {
  std::lock_guard lock{mutex_};
  return patterns_.size();
}

} // namespace crema::gateway::resp
