// A map of a few entries in one block of memory, in the order of their keys: for what each request looks at, of each of
// thousands of partitions. Adding or removing an entry moves the others.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

namespace crema::protocol {

template <class Key, class Value>
class flat_map : std::vector<std::pair<Key, Value>> {
  using entries = std::vector<std::pair<Key, Value>>;

public:
  using entries::begin, entries::end, entries::clear, entries::erase;

  auto find(Key key) {
    return std::find_if(begin(), end(), [key](const auto& x) { return x.first == key; });
  }
  auto find(Key key) const {
    return std::find_if(begin(), end(), [key](const auto& x) { return x.first == key; });
  }
  Value& operator[](Key key) {
    auto at = std::find_if(begin(), end(), [key](const auto& x) { return !(x.first < key); });
    return (at != end() && at->first == key ? at : entries::emplace(at, key, Value{}))->second;
  }
};

} // namespace crema::protocol
