// The key distributions and the checkable values of steady_load. None of them takes memory per key.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace crema::bench {

/// The output function of SplitMix64.
inline uint64_t hashed(uint64_t x) {
  x += 0x9e3779b97f4a7c15;
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
  return x ^ (x >> 31);
}

/// The key at `position` of a fixed random permutation of all keys: a Feistel network with cycle walking.
/// @pre `position` < `keys`
inline uint64_t shuffled_key(uint64_t position, uint64_t keys) {
  unsigned half_bits = 1;
  while (half_bits < 32 && keys >> (2 * half_bits) > 0)
    ++half_bits;
  auto mask = (uint64_t{1} << half_bits) - 1;
  do {
    for (uint64_t round = 0; round < 4; ++round) {
      auto low = position & mask;
      position = low << half_bits | ((position >> half_bits ^ hashed(4 * low + round)) & mask);
    }
  } while (position >= keys);
  return position;
}

/// YCSB's scrambled Zipfian distribution: a rank among 10^10 items, hashed onto the keys.
/// The rank is drawn as in Gray et al., "Quickly Generating Billion-Record Synthetic Databases".
inline uint64_t zipfian_key(uint64_t random, uint64_t keys) {
  constexpr double items = 1e10, theta = 0.99, zeta_of_items = 26.469028;
  static const double zeta_of_two = 1 + std::pow(0.5, theta);
  static const double eta = (1 - std::pow(2 / items, 1 - theta)) / (1 - zeta_of_two / zeta_of_items);
  auto uniform = static_cast<double>(random) * 0x1p-64;
  auto mass = uniform * zeta_of_items;
  auto rank = mass < 1 ? 0 : mass < zeta_of_two ? 1 : items * std::pow(eta * uniform - eta + 1, 1 / (1 - theta));
  return hashed(static_cast<uint64_t>(rank)) % keys;
}

/// An incompressible value: `salt`, and then random bytes that depend on the salt and on the key.
inline std::string value_of(uint64_t key, uint64_t salt, size_t bytes) {
  std::string value(bytes, '\0');
  auto seed = hashed(key) ^ salt;
  for (size_t at = 0; at < bytes; at += sizeof salt) {
    auto word = at == 0 ? salt : hashed(seed + at);
    std::memcpy(&value[at], &word, std::min(sizeof word, bytes - at));
  }
  return value;
}

/// True if `value` was made for this key, with any salt.
inline bool is_value_of(uint64_t key, std::string_view value, size_t bytes) {
  uint64_t salt = 0;
  std::memcpy(&salt, value.data(), std::min(sizeof salt, value.size()));
  return value == value_of(key, salt, bytes);
}

} // namespace crema::bench
