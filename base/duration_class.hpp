// Counting durations without keeping them: in classes that are a fifth of their size wide, four for each power of two
// microseconds.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace crema::protocol {

struct duration_class {
  static constexpr unsigned parts = 4; ///< Of each power of two.
  static constexpr unsigned powers = 30;
  static constexpr size_t count = size_t{powers} * parts;

  /// Below one microsecond is in the first class, what is too long in the last.
  static size_t of(uint64_t micros) {
    constexpr uint64_t longest = (uint64_t{1} << powers) - 1;
    // The part is what the two bits behind the first say; below four the classes are too fine, which does no harm.
    auto scaled = std::clamp<uint64_t>(micros, 1, longest) * parts;
    auto power = static_cast<unsigned>(std::bit_width(scaled)) - 1;
    return size_t{power - 2} * parts + ((scaled >> (power - 2)) & (parts - 1));
  }
  /// What all durations of the class are below, in microseconds; below four, what they are.
  static uint64_t end(size_t i) { return ((parts + i % parts + 1) << (i / parts)) / parts; }
  /// All durations below 2^power microseconds are in classes below this one. The first class has 0 as well.
  static constexpr size_t first_from(unsigned power) { return size_t{power} * parts; }
  /// The end of the class that holds the `rank`th shortest duration, counted from 1. @param in_class counts by class.
  template <class Counts>
  static uint64_t at_rank(const Counts& in_class, uint64_t rank) {
    size_t i = 0;
    for (uint64_t seen = in_class[0]; seen < rank && i + 1 < count;)
      seen += in_class[++i];
    return end(i);
  }
};

} // namespace crema::protocol
