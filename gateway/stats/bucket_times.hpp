// How long commands take, by bucket: crema_command_seconds.
//
// Each gateway thread has its own, as with all that is counted (statistics.hpp). There may be many buckets, so
// durations are in few classes, and only commands that a bucket has seen take room.
#pragma once

#include "gateway/stats/counter.hpp"

#include <array>
#include <atomic>
#include <bit>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::gateway::resp {

/// Below 64 µs, 256 µs, … 17 s, and longer.
struct coarse_duration {
  static constexpr unsigned first = 6, last = 24, step = 2; ///< Powers of two microseconds.
  static constexpr size_t bounds = (last - first) / step + 1;

  static size_t of(uint64_t micros) {
    auto power = static_cast<unsigned>(std::bit_width(micros | 1)) - 1;
    return power < first ? 0 : power >= last ? bounds : (power - first) / step + 1;
  }
  static uint64_t bound(size_t i) { return uint64_t{1} << (first + i * step); }
};

/// Of one command in one bucket.
struct command_times {
  uint64_t micros = 0; ///< All together.
  std::array<uint64_t, coarse_duration::bounds + 1> took{};
};
/// By the name of the bucket and the number of the command.
using times_by_bucket = std::map<std::pair<std::string, size_t>, command_times>;

/// Of one thread: that one writes, anybody reads.
class bucket_times {
public:
  static constexpr size_t buckets_max = 64;               ///< By name, since the start; all others are counted as one.
  static constexpr uint16_t no_bucket = 0, others = 1;    ///< Places.
  static constexpr std::string_view name_of_others = "*"; ///< No bucket is called so.

  /// @param commands how many there are.
  explicit bucket_times(size_t commands);

  /// Of a bucket, and of each that is later made by that name.
  uint16_t place_of(std::string_view bucket);
  const std::string& name_of(uint16_t place) const { return places_[place].bucket; }
  void add(uint16_t place, size_t command, uint64_t micros) {
    auto* x = places_[place].by_command[command].load(std::memory_order_relaxed);
    if (x == nullptr)
      x = &begin(place, command);
    x->micros.add(micros);
    x->took[coarse_duration::of(micros)].add(1);
  }

  void add_to(times_by_bucket& sum) const;

private:
  struct counts {
    counter micros;
    std::array<counter, coarse_duration::bounds + 1> took;
  };
  struct row {
    std::string bucket;
    std::vector<std::atomic<counts*>> by_command; // Null: not seen yet.
  };
  counts& begin(uint16_t place, size_t command);
  void open(std::string_view bucket);

  size_t commands_;
  std::array<row, buckets_max + 2> places_;
  std::atomic<uint16_t> size_{0}; // Places in use. They are never given back.
  std::vector<std::unique_ptr<counts>> all_;
};

} // namespace crema::gateway::resp
