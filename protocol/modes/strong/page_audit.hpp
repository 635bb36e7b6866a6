// Checks the pages of one replica against its keys, for the simulator and the tests.
#pragma once

#include "protocol/modes/strong/partition_counts.hpp"

#include <map>
#include <string>

namespace crema::protocol::strong {

struct page_audit {
  std::string fault;        ///< Empty if each page is reachable exactly once and all counts are right.
  size_t live_pages = 0;    ///< Reachable from keys.
  size_t garbage_pages = 0; ///< Reachable from the garbage list, including its own.
  partition_counts counts;
};

/// @param records all keys and pages by their names (records.hpp).
page_audit audit_pages(const std::map<std::string, std::string>& records);

} // namespace crema::protocol::strong
