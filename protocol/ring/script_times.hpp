// The time limits of scripts and long commands, which are settings of the whole cluster.
#pragma once

#include "base/whole_number.hpp"
#include "protocol/ring/ring.hpp"

#include <algorithm>
#include <chrono>

namespace crema::protocol {

namespace setting {
constexpr const char* busy_after = "busy-reply-threshold";
constexpr const char* cpu_limit = "script-cpu-limit";
} // namespace setting

struct script_times {
  /// A script that has run for this long makes other writers of its partition fail with BUSY. 0: they never do.
  std::chrono::milliseconds busy_after{5000};
  /// A script or command that has used this much CPU time is stopped, and changes nothing.
  std::chrono::milliseconds cpu_limit{60'000};

  static script_times of(const ring& x) {
    static constexpr int64_t endless_ms = int64_t{1} << 42; // More than a century, and still fits into nanoseconds.
    auto read = [&x](const char* name, std::chrono::milliseconds otherwise) {
      auto number = to_integer(x.settings.text_of(name));
      return number ? std::chrono::milliseconds{std::clamp<int64_t>(*number, 0, endless_ms)} : otherwise;
    };
    script_times usual;
    return {read(setting::busy_after, usual.busy_after), read(setting::cpu_limit, usual.cpu_limit)};
  }
};

} // namespace crema::protocol
