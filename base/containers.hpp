// Searching in a whole container.
#pragma once

#include <algorithm>

namespace crema {

using std::ranges::all_of;
using std::ranges::any_of;
using std::ranges::count_if;
using std::ranges::none_of;

/// A linear search.
template <class Range, class Value>
bool contains(const Range& all, const Value& wanted) {
  return std::find(all.begin(), all.end(), wanted) != all.end();
}

/// Null: no element fits.
template <class Range, class Condition>
auto* first_where(Range& all, Condition fits) {
  auto found = std::find_if(all.begin(), all.end(), fits);
  return found != all.end() ? &*found : nullptr;
}

/// Null: the map lacks the key.
template <class Map, class Key = typename Map::key_type>
auto* find_value(Map& map, const Key& key) {
  auto found = map.find(key);
  return found != map.end() ? &found->second : nullptr;
}

template <class Map, class Key = typename Map::key_type>
auto value_or(const Map& map, const Key& key, typename Map::mapped_type fallback) {
  auto found = map.find(key);
  return found != map.end() ? found->second : fallback;
}

} // namespace crema
