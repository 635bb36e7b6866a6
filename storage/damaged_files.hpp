// The databases that repairs have set aside in a data directory. The caller holds the directory's lock.
//
//   damaged/            the newest one
//   damaged/REDUNDANT   this node or other members have all of it, so the next repair deletes it
//   damaged/COPIED      its sound part is the database in use, whose lost ranges have not come back yet
//   damaged.1/, ...     earlier ones without that mark, which only an operator deletes
#pragma once

#include "storage/sound_copy.hpp"

#include <cstdint>
#include <string>

namespace crema::storage {

constexpr const char* redundant_mark = "REDUNDANT";

bool is_set_aside_folder(const std::string& name);

struct damaged_files {
  bool has_database = false;   ///< False if an interrupted repair or an operator has moved it.
  bool has_copy = false;       ///< An interrupted replace_with_sound_copy() has left a copy that must be used.
  uint64_t database_bytes = 0; ///< The size of the database that is still in its place.
  uint64_t free_bytes = 0;     ///< Counts a redundant database as free space.
  uint64_t disk_bytes = 0;
  size_t kept_databases = 0; ///< The set-aside databases that are not marked as redundant.
};
result<damaged_files> measure_damaged_files(const std::string& directory);

/// Frees damaged/ for set_aside(). Does nothing once the database has moved, so it may be repeated after a crash.
result<void> vacate_damaged_folder(const std::string& directory);
result<void> delete_database(const std::string& directory);
/// Marks the database that has just been set aside.
result<void> mark_redundant(const std::string& directory);

struct read_files {
  size_t tables = 0;                   ///< The number of table files.
  std::vector<std::string> unreadable; ///< The files of any kind that cannot be read to their end.

  /// True if most table files fail at both ends, which no bad sector explains.
  bool shows_failed_volume() const;
};
result<read_files> read_database_files(const std::string& directory);
/// Tries the unreadable ones again.
void read_again(read_files& files);
/// For a suspicion that was wrong.
result<void> forget_damage(const std::string& directory);

/// Puts a copy of its sound data in the place of the damaged database, which moves to damaged/ if there is room. The
/// directory keeps its id, and so its vote. May be repeated after a crash. @param boot_id as for open_data_directory().
/// @returns the number of vnodes that have lost something. Errors are those of copy_sound_data().
result<size_t> replace_with_sound_copy(const std::string& directory, const std::string& boot_id,
                                       const copy_terms& terms);
/// All lost ranges have come back, so the database that was copied is redundant. Does nothing without one.
result<void> note_losses_repaired(const std::string& directory);

} // namespace crema::storage
