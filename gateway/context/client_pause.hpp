// The state of CLIENT PAUSE at one node.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace crema::gateway::resp {

enum class pause_mode : uint8_t { none, writes, all };

/// Thread-safe. Times are those of environment::steady_us().
class client_pause {
public:
  /// As in Redis, a pause that is in effect keeps the later end and the stricter mode. @pre mode is not none.
  void begin(pause_mode mode, uint64_t ms, uint64_t now_us) {
    constexpr uint64_t endless_ms = uint64_t{1} << 42; // More than a century.
    auto end = now_us + std::min(ms, endless_ms) * 1000;
    auto merged = [&](uint64_t old) {
      auto holds_all = std::max(mode, mode_in(old, now_us)) == pause_mode::all;
      return std::max(end, old >> 1) << 1 | (holds_all ? 1U : 0U);
    };
    for (auto old = state_.load(); !state_.compare_exchange_weak(old, merged(old));) {
    }
  }
  void end() { state_ = 0; }

  pause_mode mode_at(uint64_t now_us) const { return mode_in(state_.load(), now_us); }
  uint64_t left_us(uint64_t now_us) const { return std::max(state_.load() >> 1, now_us) - now_us; }

private:
  static pause_mode mode_in(uint64_t state, uint64_t now_us) {
    return now_us >= state >> 1 ? pause_mode::none : (state & 1) != 0 ? pause_mode::all : pause_mode::writes;
  }

  std::atomic<uint64_t> state_{0}; // The end, followed by one bit for pause_mode::all.
};

} // namespace crema::gateway::resp
