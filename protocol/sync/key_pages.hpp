// Merges the key listings of several owners of one partition. Keys on which they agree are listed at once, and the
// others need a quorum read first (docs/internals/eventual.md, "Listing keys").
#pragma once

#include "protocol/data/dot_clock.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace crema::protocol {

/// One replica's keys after the cursor, in key order.
struct owners_page {
  struct entry {
    std::string key;
    uint64_t content = 0;   ///< A hash of what a reader would get; 0: nothing.
    bool is_hidden = false; ///< A reader gets nothing, but `content` may join with another to a visible key.
  };
  std::vector<entry> entries;
  std::string until;        ///< The last key that the owner examined, unless `end` is set.
  bool end = false;         ///< The owner has reached the end of the partition.
  uint64_t hidden_hash = 0; ///< A hash of the deleted and expired keys that have no entry. 0: there is none.
  dot_clock clock{};
  bool is_fallback = false;
};

/// The keys of the range that every owner has examined.
struct joined_page {
  std::vector<std::string> there;  ///< Keys for which all owners hold the same value.
  std::vector<std::string> unsure; ///< Keys on which owners differ. A quorum read decides.
  std::string until;
  bool end = false;
};

/// Drops the pages of fallbacks whose writes one of the owners has. A fallback lacks most keys, and each of these would
/// need a read.
void drop_covered_fallbacks(std::vector<owners_page>& pages);
/// True if the replicas may hold different states of a key that all of them have omitted. In a crdt bucket such states
/// can join to a visible key.
bool omitted_keys_may_differ(const std::vector<owners_page>& pages);
/// @pre there is a page.
joined_page join_pages(const std::vector<owners_page>& pages);

} // namespace crema::protocol
