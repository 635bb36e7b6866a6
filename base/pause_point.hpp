// Marks the loops over a large request that cannot be given up half-way: those that decode it, apply it and log it. A
// thread that runs in slices may be paused there. On any other thread a pause point does nothing.
//
// The shard answers reads during a pause. So a caller of these loops, such as the encoders and decoders of requests,
// replies and log messages, must not hold a reference to anything that answering a read changes.
#pragma once

#include "base/work_meter.hpp"

#include <utility>

namespace crema {

/// While it exists, the pause points of its thread charge `meter`, which must not throw.
class pause_scope {
public:
  explicit pause_scope(work_meter& meter) : outer_(std::exchange(current, &meter)) {}
  ~pause_scope() { current = outer_; }
  pause_scope(const pause_scope&) = delete;
  pause_scope& operator=(const pause_scope&) = delete;

  static inline thread_local work_meter* current = nullptr;

private:
  work_meter* outer_;
};

/// Call it once per element. @param bytes how many of the element's bytes are copied.
inline void pause_point(size_t bytes = 0) {
  if (auto* meter = pause_scope::current) {
    meter->charge_items();
    meter->charge_bytes(bytes);
  }
}

} // namespace crema
