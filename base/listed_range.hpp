// Ranges of keys in the order of their bytes.
#pragma once

#include "base/tunable.hpp"

#include <memory>
#include <string>
#include <string_view>

namespace crema {

struct listed_range {
  std::string after{}; ///< Exclusive. Empty: the range begins with the first key.
  std::string until{}; ///< Inclusive. Empty: the range ends with the last key.

  bool ends_before(std::string_view key) const { return !until.empty() && key > until; }
};

/// A SCAN may examine so many keys whatever its COUNT, because they cost less than another round trip.
constexpr size_t scan_keys_min = 100;

/// A store steps over deleted keys until they are compacted. So that a scan can stop among them, it reports a *gap*, a
/// key with an empty object, after this many hidden entries.
constexpr size_t gap_entries = 64;
constexpr size_t gap_units = 50'000; ///< The work for one gap, in the units of work_meter.
constexpr size_t gaps_per_key = 4;   ///< So many gaps count as one examined key of a SCAN.
/// A page ends after so many gaps, even if it has no key.
constexpr protocol::tunable<size_t> page_gaps_max{200, 1, 3};

/// Shared by a series of short scans of one partition. The store keeps its iterator here and caches the blocks that it
/// reads, so later scans are cheaper, but may miss writes since the first. It must not outlive the store.
using scan_series = std::shared_ptr<void>;

/// A string above the keys with this prefix, except for those that continue with a long run of 0xFF bytes.
std::string behind_prefix(std::string_view prefix);
/// A string below the key, with the same exception for the keys between the two. Empty if the key is.
std::string just_before(std::string_view key);
/// The least string above all that begin with the prefix. Empty: there is none.
std::string end_of_prefix(std::string_view prefix);

/// The literal characters with which a glob pattern begins, without their escapes.
struct pattern_prefix {
  std::string text;
  bool is_whole = false; ///< The pattern matches nothing else.
};
pattern_prefix prefix_of_pattern(std::string_view pattern, size_t bytes_max);
/// A range with all keys that match a glob pattern. It is narrow if the pattern begins with literal characters.
listed_range range_of_pattern(std::string_view pattern);

} // namespace crema
