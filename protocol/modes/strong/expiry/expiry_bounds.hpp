// Partitions answer a request at different times, and by different clocks. These bounds tell whether the keys and hash
// fields in their answers can be those of one moment.
#pragma once

#include "base/types.hpp"

#include <algorithm>

namespace crema::protocol::strong {

struct expiry_bounds {
  expiry_ms passed = 0; ///< No key or field is absent because of a later deadline.
  expiry_ms next = 0;   ///< The first deadline of the keys and fields that are present. 0: none.

  void merge(const expiry_bounds& other) {
    passed = std::max(passed, other.passed);
    if (next == 0 || expired(other.next, next))
      next = other.next;
  }
  /// True if a key or field is present although another one with the same or a later deadline may have expired.
  bool overlap() const { return expired(next, passed); }
};

} // namespace crema::protocol::strong
