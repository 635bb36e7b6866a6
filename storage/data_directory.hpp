// The directory of one node: who it belongs to, and which replica id names its writes.
//
//   <data_dir>/LOCK            locked (flock) while a node runs in it; holds its pid
//   <data_dir>/identity.json   format, cluster, node, partitions, members, buckets, replica id, boot id, witness,
//                              clean stop, recorded damage
//   <data_dir>/history.json    see history_file.hpp
//   <data_dir>/events.json     likewise
//   <data_dir>/db/             RocksDB
//   <data_dir>/damaged/        db and identity.json that were set aside (damaged_files.hpp)
#pragma once

#include "base/types.hpp"
#include "storage/files.hpp"
#include "storage/rocksdb_store.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace crema::storage {

/// Whose a directory is. Cluster, node and partitions must not change between two starts on it.
struct identity {
  std::string cluster;
  std::string node;
  uint32_t partitions = 0;
  /// "name zone weight", and its group if it has one, of each member, sorted: those that the cluster began with. What
  /// is expected at a later start does not count.
  std::vector<std::string> members;
  struct bucket {
    std::string name;
    bucket_id id = 0;
    std::string conflict; ///< "lww" or "siblings".
    uint32_t n = 0;
    std::string mode = "eventual";
    friend bool operator==(const bucket& a, const bucket& b) {
      return a.name == b.name && a.id == b.id && a.conflict == b.conflict && a.n == b.n && a.mode == b.mode;
    }
  };
  std::vector<bucket> buckets; ///< Sorted by id. Recorded as given: config::founding_buckets decides.
};

/// Looks without writing. @returns an error in words (what is wrong with which file, what is allowed and how to go on)
/// if the directory cannot be created or written, is used by another process, is not empty and not crema's, belongs to
/// another cluster or node, or was made with other partitions.
status check_data_directory(const std::string& path, const identity& expected);

/// A directory that is open, locked and ours.
class data_directory {
public:
  virtual ~data_directory() = default;
  /// Opens the database. Every write must go through a store that was opened here.
  virtual open_result open_store(rocksdb_options options) = 0;
  /// Names this directory's writes, and is final after open_store(). A dot that is assigned twice loses data, so the id
  /// is kept only if the database provably has every write that was made under it: after an orderly stop, or if it
  /// reaches its write_witness. A copy of a directory takes a new id too, because its original may have gone on.
  virtual replica_id replica() const = 0;
  /// Was it created by this call?
  virtual bool created() const = 0;
  /// Is it a copy of the directory that was used last? Until a run has stopped in good order.
  virtual bool copied() const = 0;
  /// The directory id of the copy: the same at every start until it is copied again. 0: an older release found the
  /// copy.
  virtual uint64_t copy_id() const = 0;
  /// True if the directory was copied after an orderly stop.
  virtual bool clean_copy() const = 0;
  virtual std::string database_path() const = 0;
  /// Members have been changed while the cluster ran: what the directory records of them is history.
  virtual status note_members_agreed() = 0;
  /// Records that the database is damaged, until it is set aside or mark_clean() is called. Thread-safe.
  virtual status note_damage(const std::string& error) = 0;
  /// Makes this copy the directory of another cluster. To be called last, with the store closed.
  virtual status become(const std::string& cluster) = 0;
  /// To be called last in an orderly stop, after the store is synced and closed.
  virtual status mark_clean() = 0;
};

struct directory_result {
  std::unique_ptr<data_directory> opened; ///< Null on error.
  status what;
};
/// check_data_directory, then creates, locks and records what is new.
/// @param boot_id of this boot of the machine (/proc/sys/kernel/random/boot_id); an argument for tests.
directory_result open_data_directory(const std::string& path, const identity& expected, const std::string& boot_id);

/// Moves all there is into <data_dir>/damaged: the next start makes everything anew, under a new replica id. Nothing is
/// opened or removed. Repeated after a crash, it goes on. What was moved counts as an old copy should it be put back.
/// @returns an error if check_data_directory() finds one (a missing database is none), if there is nothing here, or if
/// something was set aside before: that may be the last copy of what it holds.
status set_aside(const std::string& path, const identity& expected);
/// The two steps of that, for a caller that works in the directory between them. Closing `lock` releases it.
status lock_data_directory(const std::string& path, const identity& expected, descriptor& lock);
status set_aside(const std::string& path, const descriptor& lock);

/// This boot's id; empty where the kernel tells none (then every unclean stop counts as a reboot).
std::string current_boot_id();

} // namespace crema::storage
