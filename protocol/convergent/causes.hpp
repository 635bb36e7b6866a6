// The dependencies that a convergent object carries in a causal bucket (docs/internals/convergent.md).
//
// An owner applies a delta only after the writes of the key that the delta's source had. The newest write of each
// replica therefore stands for all earlier ones, and the list does not grow with the rate of writes.
#pragma once

#include "protocol/data/dot_clock.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::convergent {

struct causes {
  struct write {
    dot id{};
    timestamp time = 0;
    uint64_t previous = 0; ///< The counter of the same replica's previous write of the key. 0: all owners have it.
  };
  std::vector<write> latest{}; ///< One write per replica, sorted. Includes removals, which leave no cell.
  std::string past{};          ///< What the writers' sessions had seen (protocol/data/past.hpp).

  /// @pre `id` is the newest write of its replica.
  void add(const dot& id, timestamp time);
  /// Drops the entries of `latest` up to this time, which all owners have.
  void forget(timestamp settled);
  /// The writes that an owner needs before it applies the delta of `id`, or before it gives a dot if `id` is zero.
  dot_clock needed_before(const dot& id = {}) const;
  timestamp newest() const;

  /// Persisted: varint count | per write: u64 replica, varint counter, u64 time, varint previous | past.
  /// No dependencies: no bytes.
  std::string encode() const;
  static std::optional<causes> decode(std::string_view bytes);
};

/// Empty if the object has none, or if they are malformed.
causes causes_of(std::string_view object);
/// Joins two encodings. One that does not decode counts as empty.
std::string join_causes(std::string_view a, std::string_view b);

} // namespace crema::protocol::convergent
