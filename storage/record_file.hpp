// Reads the format that RocksDB's MANIFEST and write-ahead logs share (rocksdb/db/log_format.h). A file consists of
// blocks of 32 KiB, and a record of one fragment per block: checksum (4 bytes), length (2), type (1), payload.
#pragma once

#include <rocksdb/status.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace crema::storage {

/// @pre at most eight bytes.
uint64_t little_endian(std::string_view bytes);

struct records_read {
  rocksdb::Status outcome; ///< An error of the system. A flaw in the file is none.
  bool has_hole = false;   ///< A sound block follows the first flaw.
};
/// Visits the records before the first flaw, until `visit` returns false.
records_read read_records(const std::string& path, const std::function<bool(std::string_view)>& visit);

/// Adds a record to the bytes of such a file.
void append_record(std::string& file, std::string_view record);

/// The checksum of a fragment, over its type and its payload.
uint32_t masked_crc32c(std::string_view bytes);

} // namespace crema::storage
