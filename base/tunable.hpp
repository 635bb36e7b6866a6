// Limits of the protocols that the simulator draws small for each seed, so that the code beyond each limit runs
// although a simulated cluster holds little data (docs/internals/testing.md). Nodes always use the usual value.
//
//   constexpr tunable<size_t> page_keys_max{1000, 1, 4};   // 1000; in the simulator also 1 to 4.
//   if (keys.size() == page_keys_max()) ...
#pragma once

#include <chrono>
#include <cstdint>
#include <type_traits>

namespace crema::protocol {

/// Process-wide. Only the simulator sets it, on its one thread.
struct drawn_limits {
  uint64_t seed = 0;                       ///< 0: every limit has its usual value.
  bool overload = false;                   ///< The limits beyond which requests are refused or dropped are drawn too.
  std::chrono::milliseconds slice_delay{}; ///< An added delay between two slices of a long request.

  /// Each limit keeps its usual value with every second seed, and has the same value throughout a run.
  uint64_t draw(uint64_t usual, uint64_t least, uint64_t most) const;
};
inline drawn_limits simulated_limits;

enum class limit_kind : uint8_t {
  harmless, ///< Beyond it, work is split up, repeated or deferred.
  overload, ///< Beyond it, requests fail.
};

/// @tparam T an unsigned number or a duration.
template <class T>
class tunable {
public:
  constexpr tunable(T usual, uint64_t least, uint64_t most, limit_kind what = limit_kind::harmless)
      : usual_(usual), least_(least), most_(most), what_(what) {}

  T operator()() const {
    if (simulated_limits.seed == 0 || (what_ == limit_kind::overload && !simulated_limits.overload))
      return usual_;
    if constexpr (std::is_integral_v<T>)
      return static_cast<T>(simulated_limits.draw(usual_, least_, most_));
    else
      return T{simulated_limits.draw(static_cast<uint64_t>(usual_.count()), least_, most_)};
  }

private:
  T usual_;
  uint64_t least_, most_;
  limit_kind what_;
};

using tunable_time = tunable<std::chrono::milliseconds>;

} // namespace crema::protocol
