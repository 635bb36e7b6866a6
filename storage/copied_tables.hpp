// Frees the parts of table files that a sound copy has passed (sound_copy.hpp), on a disk that cannot hold them twice.
//
// The data blocks of a file are in the order of their keys, so the file system can take back those in front. One that
// cannot punch holes frees only whole files, and none of level 0, because every read opens those.
#pragma once

#include "base/result.hpp"
#include "storage/rocksdb_open.hpp"

namespace crema::storage {

class copied_tables {
public:
  copied_tables(database& original, column_family which);

  /// The bytes that are freed soon after they are copied.
  uint64_t freed_bytes() const { return freed_bytes_; }
  /// Frees the blocks that hold only keys below `next`. Those keys must not be read again.
  result<void> free_before(const std::string& next);

private:
  struct table {
    std::string path, smallest, largest;
    bool is_of_level_0, takes_holes;
  };

  rocksdb::Options options_;
  std::vector<table> tables_; // Those that are not passed yet.
  uint64_t freed_bytes_ = 0;
};

} // namespace crema::storage
