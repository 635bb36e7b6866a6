// A look into a stopped node's database that changes nothing on disk.
#pragma once

#include "storage/rocksdb_store.hpp"

#include <string>

namespace crema::storage {

/// A store in memory with the named values (store::get_meta) of the database in this data directory, and no keys.
/// Fails where open_rocksdb() would, with the same error.
open_result copy_of_meta(const std::string& data_dir);

} // namespace crema::storage
