// Ranges of keys in the order of their bytes.
#pragma once

#include <string>
#include <string_view>

namespace crema {

struct listed_range {
  std::string after{}; ///< Exclusive. Empty: the range begins with the first key.
  std::string until{}; ///< Inclusive. Empty: the range ends with the last key.

  bool ends_before(std::string_view key) const { return !until.empty() && key > until; }
};

/// A string above the keys with this prefix, except for those that continue with a long run of 0xFF bytes.
std::string behind_prefix(std::string_view prefix);
/// A string below the key, with the same exception for the keys between the two. Empty if the key is.
std::string just_before(std::string_view key);
/// A range with all keys that match a glob pattern. It is narrow if the pattern begins with literal characters.
listed_range range_of_pattern(std::string_view pattern);

} // namespace crema
