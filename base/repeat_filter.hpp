// Thins out a log line that a retry loop repeats: it passes after 1 s, then 2 s and so on, up to once a minute.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace crema {

class repeat_filter {
public:
  using time = std::chrono::nanoseconds;
  static constexpr std::chrono::seconds pause_first{1}, pause_max{60};
  /// With more different lines, the one that was seen least recently is forgotten.
  static constexpr size_t lines_max = 256;

  /// @returns nothing if the line is to be left out, or else how often it was left out since it last passed.
  std::optional<uint64_t> pass(const std::string& line, time now) {
    auto& x = lines_[line];
    auto has_rested = now - std::exchange(x.seen, now) >= x.pause;
    if (!has_rested && now < x.passed + x.pause) {
      ++x.left_out;
      return std::nullopt;
    }
    x.pause = has_rested ? pause_first : std::min(2 * x.pause, pause_max);
    x.passed = now;
    auto left_out = std::exchange(x.left_out, 0);
    if (lines_.size() > lines_max)
      lines_.erase(std::min_element(lines_.begin(), lines_.end(),
                                    [](const auto& a, const auto& b) { return a.second.seen < b.second.seen; }));
    return left_out;
  }

private:
  struct history {
    time seen{}, passed{};
    std::chrono::seconds pause{0};
    uint64_t left_out = 0;
  };
  std::map<std::string, history> lines_;
};

} // namespace crema
