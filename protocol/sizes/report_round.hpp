// Collects size reports from several sources, one round at a time.
//
// Invariants: a round ends by its deadline, and a source has at most one unanswered request. A source that has missed a
// deadline is not waited for in the rounds that follow soon, so a paused node delays an operator only once.
#pragma once

#include "protocol/sizes/size_report.hpp"

#include <chrono>
#include <optional>

namespace crema::protocol {

class report_round {
public:
  using time = std::chrono::nanoseconds;
  /// For so long, a report stands in for a missing one, and a missed deadline is remembered.
  static constexpr std::chrono::seconds memory{10};

  explicit report_round(time patience) : patience_(patience) {}

  /// Forgets all other sources. @returns the sources to send a request to. @pre !is_running()
  std::vector<uint32_t> begin(const std::vector<uint32_t>& sources, time now);
  /// @param report nothing: the request has failed.
  void on_answer(uint32_t source, std::optional<size_report> report, time now);
  /// @returns true once per round, when it is complete or overdue.
  bool try_end(time now);

  bool is_running() const { return began_.has_value(); }
  /// True for four times as long as the last round took, and a second at most. That bounds the cost of polling.
  bool is_fresh(time now) const { return now < fresh_until_; }
  const std::map<uint32_t, size_report>& reports() const { return reports_; }

private:
  struct source_state {
    bool asked = false, awaited = false;
    time answered{}, slow_until{};
  };

  time patience_, fresh_until_{};
  std::optional<time> began_;
  std::map<uint32_t, source_state> sources_;
  std::map<uint32_t, size_report> reports_;
};

} // namespace crema::protocol
