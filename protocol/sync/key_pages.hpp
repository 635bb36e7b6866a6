// The keys of one partition, as several of its owners list them: what a listing can say at once, and what has to be
// read first (docs/internals/eventual.md, "Listing keys").
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace crema::protocol {

/// What one owner holds behind some key, in key order.
struct owners_page {
  struct entry {
    std::string key;
    uint64_t content = 0; ///< A hash of what a reader would get; 0: nothing.
  };
  std::vector<entry> entries;
  std::string until; ///< So far the owner has looked,
  bool end = false;  ///< unless it came to the end of the partition.
};

/// As far as all of them have looked.
struct joined_page {
  std::vector<std::string> there;  ///< All hold the same.
  std::vector<std::string> unsure; ///< They differ: a quorum read tells whether there is a value.
  std::string until;
  bool end = false;
};

/// @pre there is a page.
joined_page join_pages(const std::vector<owners_page>& pages);

} // namespace crema::protocol
