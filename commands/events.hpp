// Keyspace notifications: what commands report, and the setting notify-keyspace-events that selects among them.
#pragma once

#include "base/result.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::commands {

/// One bit for each letter of the setting.
namespace event_class {
enum : unsigned {
  generic = 1 << 0,
  string = 1 << 1,
  list = 1 << 2,
  set = 1 << 3,
  hash = 1 << 4,
  zset = 1 << 5,
  expired = 1 << 6,
  evicted = 1 << 7,
  stream = 1 << 8,
  module = 1 << 9, ///< Accepted, although there are no modules.
  new_key = 1 << 10,
  by_key = 1 << 11,   ///< Publish on __keyspace@db__:key.
  by_event = 1 << 12, ///< Publish on __keyevent@db__:event.
};
} // namespace event_class

struct key_event {
  std::string name, key;
};

result<unsigned> parse_event_classes(std::string_view letters);
/// The letters as CONFIG GET shows them.
std::string event_letters(unsigned classes);
/// The channels and messages that announce the event.
std::vector<std::pair<std::string, std::string>> event_messages(const key_event& x, unsigned classes, unsigned db);

} // namespace crema::commands
