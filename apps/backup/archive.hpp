// The directory of all backups of a cluster. Each has a folder of its own:
//
//   0002/backup.json          what it is made of (point.hpp); replaced after each part
//   0002/carts-1.keys.zst     the keys of a bucket that have changed since backup 1, and those that are gone
//   0002/carts-1.values.zst   the same with their values
#pragma once

#include "apps/backup/point.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace crema::cli {

/// All that a bucket is made of, oldest first: later ones say what has changed.
using bucket_chain = std::vector<const saved_bucket*>;

class archive {
public:
  using use = backup_target::use;

  /// To write makes the directory if there is none, and keeps other writers out. @returns false, and error() says why;
  /// so do the others.
  bool open(const std::string& place, use what);

  /// True if open() has failed because another run uses the place.
  bool is_in_use() const { return is_in_use_; }

  /// Looks again what there is.
  bool reload();
  /// The same for one backup that this process has saved or dropped. It invalidates all pointers to backups too.
  bool reload(uint64_t number);

  /// @pre open() has succeeded.
  backup_target& target() const { return *target_; }
  /// Oldest first, interrupted ones too.
  const std::vector<backup_point>& points() const { return points_; }
  const backup_point* find(uint64_t number) const;
  const backup_point* newest_complete() const;
  /// "1, 2, 4"
  std::string complete_ones() const;
  /// The backups whose backup.json is damaged or missing, by number, each with that finding in words.
  const std::map<uint64_t, std::string>& damaged() const { return damaged_; }

  /// @returns nothing, and error() names the file, if a backup before this one is needed, and missing or damaged.
  /// @param after the chain begins behind this backup, unless a later one is whole.
  bucket_chain chain_of(const backup_point& point, const std::string& bucket, uint64_t after = 0);

  static std::string manifest_of(uint64_t number);
  uint64_t next_number() const { return last_ + 1; }
  /// Makes the folder, or replaces what it says there. @param x that of next_number(), or one that is there.
  bool save(const backup_point& x);
  /// Removes it. The next writer finishes a removal that was interrupted.
  bool drop(uint64_t number);
  /// Removes the files of its folder that it is not made of any more.
  bool remove_unused(const backup_point& x);

  const std::string& error() const { return error_; }

private:
  bool fail(const std::string& why);
  bool check(const result<void>& outcome);
  result<void> load();
  result<void> load_point(uint64_t number);
  /// Removes the files of a folder for which `is_unused` holds.
  template <class Predicate>
  result<void> remove_in(uint64_t number, Predicate is_unused);
  result<void> remove_folder(uint64_t number);
  result<void> remove_leftovers();

  std::unique_ptr<backup_target> target_;
  std::string error_;
  bool is_in_use_ = false;
  std::vector<uint64_t> leftovers_; ///< Folders that a run had only begun to write or to remove.
  std::vector<backup_point> points_;
  std::map<uint64_t, std::string> damaged_;
  uint64_t last_ = 0; ///< The highest number, damaged ones too.
};

/// "0003"
std::string folder_of(uint64_t number);

} // namespace crema::cli
