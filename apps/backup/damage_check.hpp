// Looks whether the files of backups are as they were written. Each is read once, however many backups need it.
#pragma once

#include "apps/backup/archive.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace crema::cli {

class damage_check {
public:
  static constexpr size_t cheap_files_max = 100;
  static constexpr uint64_t cheap_bytes_max = uint64_t{64} << 20;

  damage_check(archive& backups, bool quiet) : archive_(backups), quiet_(quiet) {}

  /// What is missing or damaged of a backup, file by file. @param bucket only of this one; empty: of all.
  std::vector<std::string> of(const backup_point& point, const std::string& bucket = "");
  /// The same, or nothing if this object would then have read more than the two limits allow.
  std::optional<std::vector<std::string>> if_cheap(const backup_point& point);
  /// The newest complete backup before this one that is whole; null: there is none.
  const backup_point* whole_before(const backup_point& point, const std::string& bucket);

private:
  /// The files of a backup: what is known to be wrong with them, and those that have not been read.
  struct needs {
    std::set<std::string> wrong;
    std::vector<const file_facts*> unread;
    uint64_t unread_bytes = 0;
  };

  needs needs_of(const backup_point& point, const std::string& bucket);
  std::vector<std::string> read(needs x);

  archive& archive_;
  bool quiet_;
  std::map<std::string, std::string> known_; ///< What is wrong with a file, or "".
  uint64_t read_bytes_ = 0;
};

/// Describes the completeness of a backup whose files are intact, for example as "is whole". It also names the buckets
/// that --bucket has excluded.
std::string soundness_of(const backup_point& x);

} // namespace crema::cli
