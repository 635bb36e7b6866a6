#include "apps/ctl/progress_line.hpp"

#include <iostream>
#include <sys/ioctl.h>
#include <unistd.h>

namespace crema::cli {

namespace {

/// A line that is longer than the terminal's could not be overwritten.
size_t line_width() {
  winsize size{};
  auto known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1;
  return known ? size.ws_col - size_t{1} : 79;
}

} // namespace

progress_line::progress_line(bool may_overwrite) : overwrites_(may_overwrite && isatty(STDOUT_FILENO) != 0) {}

void progress_line::show(const std::string& line) {
  constexpr std::chrono::seconds between_lines{2};
  auto now = std::chrono::steady_clock::now();
  if (line == last_ || (!overwrites_ && !last_.empty() && now - shown_at_ < between_lines))
    return;
  std::cout << (overwrites_ ? "\r\x1b[K" + line.substr(0, line_width()) : line + "\n") << std::flush;
  last_ = line;
  shown_at_ = now;
}

void progress_line::end() {
  if (overwrites_ && !last_.empty())
    std::cout << "\n";
  last_.clear();
}

} // namespace crema::cli
