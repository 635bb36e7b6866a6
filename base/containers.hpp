// Searching and erasing in a whole container, which C++17 offers only through pairs of iterators.
#pragma once

#include <algorithm>
#include <iterator>
#include <type_traits>

namespace crema {

/// As in C++20: keeps the order, and asks about each element once.
template <class Container, class Condition>
void erase_if(Container& all, Condition is_erased) {
  using category = typename std::iterator_traits<decltype(all.begin())>::iterator_category;
  if constexpr (std::is_base_of_v<std::random_access_iterator_tag, category>)
    all.erase(std::remove_if(all.begin(), all.end(), is_erased), all.end());
  else
    for (auto x = all.begin(); x != all.end();)
      x = is_erased(*x) ? all.erase(x) : std::next(x);
}

template <class Range, class Condition>
bool any_of(Range&& all, Condition holds) {
  return std::any_of(all.begin(), all.end(), holds);
}

template <class Range, class Condition>
bool all_of(Range&& all, Condition holds) {
  return std::all_of(all.begin(), all.end(), holds);
}

template <class Range, class Condition>
bool none_of(Range&& all, Condition holds) {
  return std::none_of(all.begin(), all.end(), holds);
}

template <class Range, class Condition>
auto count_if(Range&& all, Condition holds) {
  return std::count_if(all.begin(), all.end(), holds);
}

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
