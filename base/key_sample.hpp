// Draws a key roughly uniformly from an ordered store that can only seek and step, and estimates the number of keys.
//
// The keys form a tree by their prefixes. A small subtree is read completely. Among large subtrees that look alike,
// such as "user:1" to "user:9", one is explored and stands for all (stratified sampling of a tree). So the work depends
// on the depth of the tree, and has a fixed upper bound.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace crema {

/// @param bytes the size of the value, as the cost of reading it. @returns false to end the scan.
using sampled_key_visitor = std::function<bool(std::string_view key, bool is_live, size_t bytes)>;
/// Visits the keys after `after` in their order.
using sampled_scan = std::function<void(const std::string& after, const sampled_key_visitor& visit)>;

struct key_sample {
  std::string key;      ///< Empty: the sample has no live key, although the store may have some.
  double live_keys = 0; ///< An estimate for the whole store.
};

key_sample sample_keys(const sampled_scan& scan, uint64_t seed);

} // namespace crema
