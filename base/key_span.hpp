// An interval of keys, and the direction in which it is read.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema {

struct key_span {
  std::string low;  ///< Inclusive.
  std::string high; ///< Exclusive.
  bool reverse = false;

  bool empty() const { return low >= high; }
  /// True if `a` is read before `b`.
  bool precedes(std::string_view a, std::string_view b) const { return reverse ? b < a : a < b; }

  void raise_low(std::string_view key, bool includes_key) {
    low = std::max(low, std::string{key}.append(includes_key ? 0 : 1, '\0'));
  }
  void lower_high(std::string_view key, bool includes_key) {
    high = std::min(high, std::string{key}.append(includes_key ? 1 : 0, '\0'));
  }
  /// Keeps only the keys that are read after this one.
  void continue_after(std::string_view key) { reverse ? lower_high(key, false) : raise_low(key, false); }
};

/// Gets a key and its object, or a gap (listed_range.hpp). Returns false to end the scan.
using span_visitor = std::function<bool(std::string_view key, std::string_view object)>;

/// Visits a span of a store in memory that scans only forwards. @param scan visits all keys of that store.
template <class Scan>
void visit_span(const key_span& keys, const Scan& scan, const span_visitor& visit) {
  std::vector<std::pair<std::string, std::string>> found;
  scan([&](std::string_view key, std::string_view object) {
    if (keys.low <= key && key < keys.high)
      found.emplace_back(key, object);
    return key < keys.high;
  });
  if (keys.reverse)
    std::reverse(found.begin(), found.end());
  for (const auto& [key, object] : found)
    if (!visit(key, object))
      return;
}

} // namespace crema
