// A consumer's place in the change feed of a bucket. The consumer holds it as opaque text, and no node stores it.
#pragma once

#include "base/result.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/modes/strong/log/log_runs.hpp"

#include <optional>
#include <string>
#include <vector>

namespace crema::protocol {

/// A place among the names in a strong partition's log.
struct log_place {
  strong::position after{}; ///< The names of the entries up to this one have been given,
  uint64_t names = 0;       ///< and so many of the next entry.
  strong::position seen{};  ///< The states that were given are no newer than this entry.
  /// A hash of the entry `seen`, or 0. A cluster that starts from copied directories uses positions again.
  uint32_t seal = 0;
};

/// A place among the writes of a leaderless partition.
struct dot_place {
  dot_clock have;     ///< The states that were given show these writes,
  dot_clock doubtful; ///< and may show these.
  dot_clock closed;   ///< The writes that were known to be lost before a state could show them.

  dot_clock seen() const {
    auto all = have;
    all.join(doubtful);
    return all;
  }
};

struct partition_cursor {
  std::optional<std::string> listed{}; ///< The keys after this one are still to be listed. Nothing: none are.
  uint64_t complete_ms = 0;            ///< The writes that were acknowledged before this time have been given.
  log_place log{};
  dot_place dots{};
};

struct feed_cursor {
  uint64_t cluster = 0;  ///< A hash of the cluster's name and origin.
  uint32_t founding = 0; ///< Tells apart the clusters that were founded from one file. 0: unknown.
  bucket_id bucket = 0;
  uint32_t turn = 0;         ///< The partition that is read first.
  bool is_reachable = false; ///< The times of the partitions leave out the members that could not be asked.
  std::vector<partition_cursor> partitions{};
  bool is_placed = false; ///< False until all partitions have answered one call. The text is "0" meanwhile.

  /// Keeps the places, and takes over what the reply of a later cursor may show. A consumer that has applied any part
  /// of that reply can then go back to this cursor. @pre Both are of one bucket.
  void allow_for(const feed_cursor& later);

  void encode(byte_writer& out) const;
  /// Fails `in` if the bytes are malformed. The work is linear in their number.
  static feed_cursor decode(byte_reader& in);
  std::string text() const;
  static result<feed_cursor> parse(std::string_view text);
};

void encode(byte_writer& out, const log_place& x);
log_place decode_log_place(byte_reader& in);

} // namespace crema::protocol
