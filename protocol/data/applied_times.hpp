// An upper bound on the newest timestamp of each key, in a fixed table whose slots keys share. A write above its slot's
// bound is certainly the newest of its key, so the stored value need not be read for a comparison.
#pragma once

#include "base/types.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

namespace crema::protocol {

class applied_times {
public:
  /// @param floor everything applied before now has at most this time.
  explicit applied_times(timestamp floor) : slots_(slot_count, floor) {}

  /// Records a write. @returns true if the key may already have a write with the same or a later timestamp.
  bool note(vnode_id vnode, std::string_view key, timestamp time) {
    auto hash = std::hash<std::string_view>{}(key) ^ std::hash<vnode_id>{}(vnode);
    auto& slot = slots_[(hash ^ hash >> 32) % slot_count];
    auto before = slot;
    slot = std::max(slot, time);
    return time <= before;
  }

private:
  static constexpr size_t slot_count = size_t{1} << 14; // 128 KiB: the writes of a few milliseconds rarely collide.
  std::vector<timestamp> slots_;
};

} // namespace crema::protocol
