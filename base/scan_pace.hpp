// A scan returns keys in the order of their names, so it would follow keys with rising names forever if they arrived
// faster than its pages go. A long scan therefore counts the keys of its partition once. When it has asked for twice as
// many, it is following new keys, and its pages grow.
//
// Liveness: the pages grow without a limit, so one of them reaches the end of a partition whose size is bounded.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

namespace crema {

class scan_pace {
public:
  /// True if the keys are to be counted before the next page. @param count the page size that the client wants.
  bool wants_size(size_t count) const {
    constexpr int64_t short_scan_pages = 16;
    return !has_size_ && excess_ >= short_scan_pages * bounded(count);
  }
  /// @param keys nothing: the count has failed, and is tried again some pages later.
  void take_size(std::optional<uint64_t> keys) {
    has_size_ = keys.has_value();
    excess_ = -2 * bounded(keys.value_or(0));
  }
  /// Accounts for a page. @returns its size. Large pages grow slowly, because many old keys may follow the new ones.
  size_t next_page(size_t count) {
    constexpr int64_t doubled_max = 32'768, slow_growth = 64;
    if (has_size_ && excess_ > 0)
      count = std::max(count, static_cast<size_t>(std::min(excess_, doubled_max + excess_ / slow_growth)));
    excess_ = std::min(excess_ + bounded(count), keys_max);
    return count;
  }

  /// On disk and on the wire. The number has at most 48 bits, and is 0 for a new scan.
  uint64_t encode() const {
    return static_cast<uint64_t>(std::max(excess_, -excess_)) << 2 | (excess_ < 0 ? 2U : 0U) | (has_size_ ? 1U : 0U);
  }
  static scan_pace decode(uint64_t bits) {
    scan_pace x;
    x.has_size_ = (bits & 1) != 0;
    x.excess_ = bounded(bits >> 2) * ((bits & 2) != 0 ? -1 : 1);
    return x;
  }

private:
  static constexpr int64_t keys_max = int64_t{1} << 40;
  static int64_t bounded(uint64_t keys) { return static_cast<int64_t>(std::min<uint64_t>(keys, keys_max)); }

  bool has_size_ = false;
  int64_t excess_ = 0; // The sum of the page sizes since the count, less twice the counted keys.
};

/// The state for which a cursor stands.
struct scan_place {
  std::string after{}; ///< Empty: the scan goes on at the first key.
  scan_pace pace{};
};

} // namespace crema
