// SplitMix64 (Steele et al. 2014): pseudo-random numbers for pure code, which gets its seed as an argument.
#pragma once

#include <cstdint>

namespace crema {

inline uint64_t next_split_mix(uint64_t& state) {
  auto x = state += 0x9E3779B97F4A7C15;
  x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9;
  x = (x ^ x >> 27) * 0x94D049BB133111EB;
  return x ^ x >> 31;
}

/// A hash of two 32-bit numbers. Placement breaks ties by it, so that the partitions of a node have many co-owners.
inline uint64_t scatter(uint64_t high, uint64_t low) {
  auto state = high << 32 | low;
  return next_split_mix(state);
}

} // namespace crema
