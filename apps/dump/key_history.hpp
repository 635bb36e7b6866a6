// Remembers which keys a load has met, in 16 MiB of memory whatever their number. It is a table of hashes with a chain
// for each slot, whose older links move to a temporary file.
#pragma once

#include "apps/transfer/temporary_file.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace crema::cli {

class key_history {
public:
  void add(const std::string& bucket, const std::string& key);
  /// Fails if the temporary file has failed, now or in add().
  result<bool> has(const std::string& bucket, const std::string& key) const;

private:
  struct link {
    uint64_t hash = 0;
    uint64_t previous = 0; ///< Links are numbered from 1 in the order of add(). 0 ends a chain.
  };
  static constexpr size_t slots = size_t{1} << 20, recent_max = size_t{1} << 19;

  std::vector<uint64_t> heads_; // The last link of each slot.
  std::vector<link> recent_;
  temporary_file file_;
  uint64_t in_file_ = 0; // The number of links there.
  result<void> stored_;
};

} // namespace crema::cli
