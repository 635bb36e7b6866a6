// The command line of `crema restore`.
#pragma once

#include "apps/transfer/options.hpp"

#include <cstdint>
#include <string>

#include <optional>

namespace crema::cli {

struct restore_options : transfer_options {
  std::string directory;
  uint64_t at = 0;               ///< 0: the newest.
  std::optional<uint64_t> at_ms; ///< In place of `at`: the last one that had ended by then.
  std::string into;
  bool overwrite = false, dry_run = false;
  bool missing = false, writers_stopped = false;
  bool exact = false, yes = false;
  bool json = false;
  uint64_t skip = 0;
  bool is_resumed = false; ///< --skip was given, so the buckets may have the keys of the earlier run.

  bool replaces() const { return overwrite || exact; }
};

} // namespace crema::cli
