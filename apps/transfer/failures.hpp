// What could not be dumped or loaded, told at the end.
#pragma once

#include "apps/commands.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace crema::cli {

class failures {
public:
  void add(std::string why) {
    if (why.contains("unknown command"))
      why += " (this tool needs that command: use a node whose configuration has no rename-command for it)";
    if (++count_ <= shown_max)
      shown_.push_back(std::move(why));
  }

  /// The first hundred.
  const std::vector<std::string>& shown() const { return shown_; }

  /// @returns the exit code.
  int tell() const {
    for (const auto& why : shown_)
      failed(why);
    if (count_ > shown_max)
      failed("and " + std::to_string(count_ - shown_max) + " more");
    return count_ == 0 ? exit_ok : exit_failure;
  }

private:
  static constexpr uint64_t shown_max = 100;

  uint64_t count_ = 0;
  std::vector<std::string> shown_;
};

} // namespace crema::cli
