// How much log a primary keeps for owners that are not in sync, and in which portions it sends it. The simulator and
// tests choose small values.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace crema::protocol {

struct log_limits {
  /// The log is kept for an owner that is away while it has at most this many entries, and is no larger than the
  /// partition.
  uint64_t entries_max = 100'000;
  /// Less is not worth a trim.
  uint64_t trim_entries_min = 256, trim_bytes_min = uint64_t{256} << 10;
  /// A longer log is still kept for an owner that is catching up, until the owner has been silent for this time. No log
  /// is kept beyond this size. The owner then starts again with a full copy.
  uint64_t catch_up_bytes_max = uint64_t{1} << 30;
  std::chrono::seconds catch_up_silence_max{60};
  /// Awaited replies whose nodes are away are written to the log again, in entries of about this size at most.
  size_t renewed_bytes_max = size_t{64} << 20;
  /// The size of a page on a fast link. Heavy writes enlarge it up to the second value, which also bounds the window.
  size_t page_bytes = size_t{128} << 10, page_bytes_max = size_t{32} << 20;
  /// The first and smallest window of the pages to one node (link/copy_window.hpp).
  size_t window_bytes = size_t{16} << 10;
};

} // namespace crema::protocol
