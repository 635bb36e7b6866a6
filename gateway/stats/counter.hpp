#pragma once

#include <atomic>
#include <cstdint>

namespace crema::gateway::resp {

/// A counter with one writer and any number of readers.
class counter {
public:
  void add(uint64_t n) { value_.store(value_.load(std::memory_order_relaxed) + n, std::memory_order_relaxed); }
  void set(uint64_t n) { value_.store(n, std::memory_order_relaxed); }
  uint64_t get() const { return value_.load(std::memory_order_relaxed); }

private:
  std::atomic<uint64_t> value_{0};
};

} // namespace crema::gateway::resp
