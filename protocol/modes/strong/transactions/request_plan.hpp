// What the words of a request tell about its needs, before it runs.
#pragma once

#include "protocol/modes/strong/replica_parts.hpp"

namespace crema::protocol::strong {

/// The keys that a command or a script declares. They point into the arguments.
std::vector<const std::string*> declared_keys_of(const arguments& args);

/// True if the request declares or watches a key of another partition.
bool names_other_partitions(const request& x, const partition_settings& home);

bool names_partition(const request& x, partition_id wanted, const partition_settings& home);

/// True if the request has come to the common home (hot_keys.hpp) without needing a key there.
bool is_guest(const request& x, const partition_settings& home);

/// The declared keys through which a request can meet others in a group (attempt_groups.hpp).
struct group_keys {
  static constexpr size_t bytes_max = size_t{1} << 20;
  /// Finds no keys if the request has to run alone: it is large, or has an internal command.
  static group_keys of(const request& x);

  std::vector<const std::string*> keys{}; ///< The request may write these. They point into it.
  size_t bytes = 0;                       ///< The size of the request and its locks. 0: it has to run alone.
};

/// Identifies the first script of the request that may write. 0: there is none.
uint64_t writing_script_of(const request& x);

/// False if the command needs at most the type, length and expiry of the strings that it reads.
bool needs_values(const arguments& args);

/// How an attempt fetches a key.
struct key_need {
  bool writes = false; ///< The lock is exclusive. Scripts and blocking commands may only read their keys.
  bool needs_value = false;
  bool is_declared = false;
};

struct request_plan {
  void add(const request& x, work_meter& meter);

  std::vector<std::string> keys{}, watched{};
  std::vector<key_need> needs{}; ///< For each of `keys`.
  bool only_reads = true;
  bool uses_all_keys = true; ///< Each of `keys` counts as used for eviction, and no other key does.
};

} // namespace crema::protocol::strong
