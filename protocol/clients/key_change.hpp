// The keys that a committed request has changed, on their way from a primary to the clients that cache them.
#pragma once

#include "base/types.hpp"

#include <string>
#include <vector>

namespace crema::protocol {

struct key_change {
  bucket_id bucket = 0;
  uint64_t writer = 0;     ///< The id of the client that made the change, if that client tracks keys.
  bool everything = false; ///< Any key may have changed, and `keys` is empty.
  std::vector<std::string> keys{};

  static key_change of_everything() { return {0, 0, true}; }
};

/// An estimate of the memory that the keys take.
inline size_t memory_of(const std::vector<std::string>& keys) {
  size_t bytes = 0;
  for (const auto& key : keys)
    bytes += sizeof(std::string) + key.size();
  return bytes;
}

inline size_t memory_of(const std::vector<key_change>& changes) {
  size_t bytes = 0;
  for (const auto& x : changes)
    bytes += sizeof(key_change) + memory_of(x.keys);
  return bytes;
}

} // namespace crema::protocol
