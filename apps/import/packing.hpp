// Unpacks compressed files and archives with the programs of the system, such as gzip and tar.
#pragma once

#include "apps/import/byte_file.hpp"

#include <functional>

namespace crema::cli::importer {

struct packing {
  std::string_view name, magic;
  size_t magic_offset;
  std::string_view command; ///< Reads standard input. Writes to standard output, or for an archive into its directory.
  bool is_archive;
};

/// Recognizes a format by the first bytes of a file. @returns null if there is none.
const packing* packing_of(std::string_view start);

/// @returns a temporary file.
result<byte_file> decompress(const byte_file& file, const packing& format, const std::string& spool_dir);
/// Passes a temporary directory with the members of an archive to `use`. Files that it has opened stay readable.
result<void> extract(const byte_file& file, const packing& format, const std::string& spool_dir,
                     const std::function<result<void>(const std::string&)>& use);

} // namespace crema::cli::importer
