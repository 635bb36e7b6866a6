// Who listens to which channels on this node, in numbers: what PUBLISH and PUBSUB tell.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::gateway::resp {

/// Thread-safe.
class channel_table {
public:
  void add(const std::string& name, bool is_pattern);
  void remove(const std::string& name, bool is_pattern);

  /// So many subscriptions get what is published there.
  size_t receivers(std::string_view channel) const;
  /// Without patterns.
  size_t subscribers(std::string_view channel) const;
  std::vector<std::string> channels(std::string_view pattern) const;
  size_t patterns() const;

private:
  using counts = std::map<std::string, size_t, std::less<>>;
  mutable std::mutex mutex_;
  counts channels_, patterns_;
};

} // namespace crema::gateway::resp
