// The remains of a large convergent key that has lost rows (docs/internals/damage.md, "Large convergent keys").
//
// The key counts as lost. The store still holds its sound slots, as a well-formed key that only a refill may read.
#pragma once

#include "base/key_ranges.hpp"
#include "protocol/data/dot_clock.hpp"

namespace crema::protocol {

struct key_remnant {
  key_ranges slots; ///< The encoded names of the lost slots.
  dot_clock writes; ///< The logged writes of the key that may have changed those slots.

  friend bool operator==(const key_remnant& a, const key_remnant& b) {
    return a.slots == b.slots && a.writes == b.writes;
  }
};

using key_remnants = std::map<std::string, key_remnant, std::less<>>;

/// On disk and on the wire: varint count | per key: bytes key, key_ranges slots, clock writes.
inline void encode_remnants(const key_remnants& all, byte_writer& out) {
  out.varint(all.size());
  for (const auto& [key, x] : all) {
    out.bytes(key);
    x.slots.encode(out);
    x.writes.encode(out);
  }
}

/// Fails the reader if the bytes are malformed.
inline key_remnants decode_remnants(byte_reader& in) {
  key_remnants all;
  for (auto left = in.varint(); left > 0 && in.ok(); --left) {
    auto& x = all[std::string{in.bytes()}];
    x.slots = key_ranges::decode(in);
    if (auto writes = dot_clock::decode(in))
      x.writes = std::move(*writes);
    else
      in.fail();
  }
  return all;
}

} // namespace crema::protocol
