#include "apps/transfer/progress.hpp"

#include "apps/ctl/status_table.hpp"
#include "apps/ctl/topology_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>

#include <unistd.h>

namespace crema::cli {

namespace {

double seconds_in(std::chrono::steady_clock::duration x) { return std::chrono::duration<double>(x).count(); }

std::string megabytes(uint64_t bytes) { return fmt::format("{:.1f} MB", static_cast<double>(bytes) / 1e6); }

} // namespace

progress::progress(bool quiet, uint64_t all, std::string unit)
    : quiet_(quiet), terminal_(::isatty(STDERR_FILENO) != 0), all_(all), unit_(std::move(unit)) {}

uint64_t progress::keys_per_second(uint64_t keys) const {
  return static_cast<uint64_t>(static_cast<double>(keys) / std::max(seconds_in(clock::now() - begin_), 1e-3));
}

void progress::show(uint64_t keys, uint64_t bytes, uint64_t done) {
  auto now = clock::now();
  if (quiet_ || now - last_ < (terminal_ ? std::chrono::milliseconds{200} : std::chrono::seconds{10}))
    return;
  last_ = now;
  auto line = fmt::format("{} {}, {}, {} {}/s", keys, unit_, megabytes(bytes), keys_per_second(keys), unit_);
  if (auto first = resumed_at_.value_or(0); done > first && done <= all_) { // Beyond an estimate nothing is known.
    auto left_ms =
        seconds_in(now - begin_) * 1000 * static_cast<double>(all_ - done) / static_cast<double>(done - first);
    line =
        fmt::format("{}  {}, {} left", progress_bar(done, all_), line, format_duration(static_cast<uint64_t>(left_ms)));
  }
  std::cerr << (terminal_ ? "\r\033[K" : "") << line << (terminal_ ? "" : "\n") << std::flush;
  shown_ = terminal_;
}

void progress::resume_at(uint64_t done) {
  if (resumed_at_)
    return;
  resumed_at_ = done;
  begin_ = clock::now();
}

void progress::clear() {
  if (shown_)
    std::cerr << "\r\033[K" << std::flush;
  shown_ = false;
}

void progress::end(const std::string& verb, uint64_t keys, uint64_t bytes) {
  clear();
  if (!quiet_)
    std::cerr << fmt::format("{} {} {}, {} in {:.1f} s ({} {}/s)\n", verb, keys, unit_, megabytes(bytes),
                             seconds_in(clock::now() - begin_), keys_per_second(keys), unit_);
}

} // namespace crema::cli
