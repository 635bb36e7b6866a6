// Keeps looking at the files that a continuous backup builds on, a few before each point. They were verified when they
// were first needed, and may have been damaged or removed since.
#pragma once

#include "apps/backup/archive.hpp"

#include <chrono>

namespace crema::cli {

class damage_patrol {
public:
  /// Sizes are looked up far more often than contents are read, which costs money on S3.
  static constexpr size_t sizes_per_visit = 16;
  static constexpr int64_t read_bytes_per_s = int64_t{64} << 10;

  /// @returns the first file that is missing or damaged, in words. A file that cannot be reached is neither.
  std::string visit(archive& backups);

private:
  size_t next_size_ = 0, next_read_ = 0;
  int64_t credit_bytes_ = 0;
  std::chrono::steady_clock::time_point visited_ = std::chrono::steady_clock::now();
};

} // namespace crema::cli
