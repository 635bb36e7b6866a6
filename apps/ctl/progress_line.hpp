// The progress of a job that is being followed: one line that changes on a terminal, and elsewhere a line now and then.
#pragma once

#include <chrono>
#include <string>

namespace crema::cli {

class progress_line {
public:
  /// @param may_overwrite false: every line stays, also on a terminal.
  explicit progress_line(bool may_overwrite);

  void show(const std::string& line);
  /// Call it before any other output.
  void end();

private:
  bool overwrites_;
  std::string last_; ///< Empty: nothing was shown.
  std::chrono::steady_clock::time_point shown_at_;
};

} // namespace crema::cli
