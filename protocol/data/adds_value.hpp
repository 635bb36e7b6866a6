// Distinguishes deltas and objects that need disk space from those that a node with an exhausted disk still accepts.
#pragma once

#include "protocol/convergent/object.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/data/object.hpp"

namespace crema::protocol {

/// False for a delete, for a new expiry of a value, and for bytes that do not decode.
inline bool adds_value(std::string_view object) {
  if (auto x = skim_lww(object))
    return !x->tombstone && x->amends.time == 0;
  if (convergent::is_object(object))
    return convergent::adds_content(object);
  auto x = view_siblings(object);
  return x && any_of(x->siblings, [](const sibling_view& s) { return !s.is_amended(); });
}

} // namespace crema::protocol
