// <db>/SYNCED: how far the write-ahead log is known to be on disk. One line, rewritten in place after every sync:
//
//   crema-synced 1 <boot id, or -> [<sequence number at the last open> ]<sequence number> <checksum>
//
// Only releases up to 0.5.0 write a boot id. The first ones write no first number, and read it as a part of that id.
//
// At start it tells a torn end (written, never synced: a crash explains it) from the loss of synced writes (nothing
// explains it, so the database is refused). The file itself is synced only at open and close: what is read back after a
// power failure may be older than the last sync, never newer, so it never refuses a good database.
#pragma once

#include "storage/files.hpp"

#include <cstdint>
#include <mutex>
#include <string>

namespace crema::storage {

struct synced_state {
  std::string boot_id;   ///< Read only to verify the checksum.
  uint64_t sequence = 0; ///< All writes up to this one were synced.
  uint64_t opened = 0;   ///< All up to this one are in table files. 0: unknown.
};

class synced_mark {
public:
  static std::string path_in(const std::string& database) { return database + "/SYNCED"; }
  /// Missing and damaged are errors: the file is made before a database gets its name.
  static status parse(const std::string& database, const file_content& content, synced_state& out);

  /// Writes `state`, durably, and keeps the file open for `advance`.
  status open(const std::string& database, synced_state state);
  /// Notes that writes up to `sequence` are on disk. Thread-safe; never goes back.
  status advance(uint64_t sequence);
  uint64_t sequence() const;
  status sync();

private:
  status write_locked();

  mutable std::mutex mutex_;
  std::string path_;
  descriptor file_;
  synced_state state_;
};

} // namespace crema::storage
