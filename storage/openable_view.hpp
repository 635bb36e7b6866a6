// A damaged database without the table files of `data` that do not open. One such file fails every read that may need
// it, and so hides the sound files around it.
//
// The view is a folder of links to the database's files, with its own MANIFEST that drops those files.
#pragma once

#include "base/key_ranges.hpp"
#include "base/result.hpp"
#include "storage/rocksdb_open.hpp"

namespace crema::storage {

struct openable_view {
  std::unique_ptr<database> opened; ///< Null if all files open.
  key_ranges doubtful;              ///< The keys that the dropped files span.
};

/// @param folder is replaced. The caller removes it.
result<openable_view> open_view(database& damaged, const std::string& folder, const rocksdb_options& options);

} // namespace crema::storage
