// Reads the files of Redis: an RDB, a log, or an RDB that a log follows.
#pragma once

#include "apps/import/byte_file.hpp"
#include "apps/import/key_sorter.hpp"

namespace crema::cli::importer {

/// @param after_record gets the offset after each part and command, and ends the read if it fails.
/// @param sort_dir if it is given, the keys of an RDB are sorted there (key_sorter.hpp), and limited to `tier`.
/// @returns the size of the file without a last command or transaction that is incomplete. The handler has seen the
/// commands of such a transaction.
result<uint64_t> read_source_file(const byte_file& file, source_handler& out,
                                  const std::function<result<void>(uint64_t)>& after_record,
                                  const std::optional<std::string>& sort_dir = std::nullopt, heat_tier tier = {});

/// A hash of the content, by which a later run recognizes the files.
result<std::string> fingerprint_of(const std::vector<byte_file>& files);

} // namespace crema::cli::importer
