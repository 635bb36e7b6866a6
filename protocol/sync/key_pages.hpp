// Merges the key listings of several owners of one partition. Keys on which they agree are listed at once, and the
// others need a quorum read first (docs/internals/eventual.md, "Listing keys").
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace crema::protocol {

/// One owner's keys after the cursor, in key order.
struct owners_page {
  struct entry {
    std::string key;
    uint64_t content = 0; ///< A hash of what a reader would get; 0: nothing.
  };
  std::vector<entry> entries;
  std::string until; ///< The last key that the owner examined, unless `end` is set.
  bool end = false;  ///< The owner has reached the end of the partition.
};

/// The keys of the range that every owner has examined.
struct joined_page {
  std::vector<std::string> there;  ///< Keys for which all owners hold the same value.
  std::vector<std::string> unsure; ///< Keys on which owners differ. A quorum read decides.
  std::string until;
  bool end = false;
};

/// @pre there is a page.
joined_page join_pages(const std::vector<owners_page>& pages);

} // namespace crema::protocol
