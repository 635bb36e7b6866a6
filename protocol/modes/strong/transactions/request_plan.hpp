// What the words of a request tell about its needs, before it runs.
#pragma once

#include "protocol/modes/strong/replica_parts.hpp"

namespace crema::protocol::strong {

/// True if the request declares or watches a key of another partition.
bool names_other_partitions(const request& x, const partition_settings& home);

struct request_plan {
  static request_plan of(const request& x, work_meter& meter);

  std::vector<std::string> keys{}, watched{};
  std::vector<bool> writes{}; ///< For each of `keys`. False for scripts and blocking commands, which may only read.
  bool only_reads = true;
  bool omits_strings = true; ///< No command looks at the value of a string.
  bool uses_all_keys = true; ///< Each of `keys` counts as used for eviction, and no other key does.
};

} // namespace crema::protocol::strong
