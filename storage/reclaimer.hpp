// Gives the disk the space of dropped vnodes and erased keys back. A tombstone only hides what is in the files until
// these are compacted, which RocksDB may not do for weeks where little is written.
#pragma once

#include "storage/space_watch.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace crema::storage {

/// About how much is in files from `begin` to before `end`, hidden or not.
uint64_t file_bytes_in(database& db, column_family which, const std::string& begin, const std::string& end);

/// Whether so many erased keys were at least a fifth of the vnode. It reads four keys for each at most, so to look and
/// to compact costs a constant amount per delete.
bool has_shrunk(database& db, vnode_id vnode, uint64_t erased, const std::atomic<bool>& stop);

/// Compacts what is left of these vnodes; of what lies between them as well, where that is less than a file. Does
/// nothing if it is not worth it. @param stop ends it early if it becomes true.
/// @param has_many_removed it is worth it for the speed of scans, even if it frees little.
rocksdb::Status reclaim(database& db, const std::set<vnode_id>& vnodes, std::atomic<bool>& stop,
                        bool has_many_removed = false);

/// Frees all space that can be freed, for a disk that is short of it: write-ahead logs, hidden keys and blob garbage.
/// A second call costs little unless something was written in between.
rocksdb::Status reclaim_all(database& db, const protocol::disk_state& disk, std::atomic<bool>& stop);

/// A call of reclaim_all().
struct relief {
  protocol::disk_level level = protocol::disk_level::ample; ///< When it began.
  std::chrono::nanoseconds took{};
  bool has_failed = false;
};
/// The wait before the next call. The calls take a twentieth of the time on a disk that stays low, and otherwise half.
/// @param has_shrunk enough has been removed since then to be worth a compaction.
std::chrono::nanoseconds pause_after(const relief& last, protocol::disk_level now, bool has_shrunk = false);

/// Calls reclaim() in the background, when nothing was removed for a while, or the files have doubled in size.
/// The same thread collects the garbage in blob files, and calls reclaim_all() while the disk is low or full.
class reclaimer {
public:
  static constexpr std::chrono::seconds interval{3}, interval_if_low{1}, pause{9};
  static constexpr std::chrono::minutes delay_max{5}; ///< Where deletes never pause.

  /// @param space null: the disk is not watched.
  explicit reclaimer(database& db, space_watch* space = nullptr) : db_(db), space_(space), thread_([this] { run(); }) {}
  /// What was not done yet is forgotten; the next compaction does it.
  ~reclaimer();
  reclaimer(const reclaimer&) = delete;
  reclaimer& operator=(const reclaimer&) = delete;

  /// @param erased a vnode for each key.
  void note(const std::vector<vnode_id>& dropped, const std::vector<vnode_id>& erased);

private:
  struct erasures {
    uint64_t count = 0;     ///< Since the vnode was last compacted here.
    uint64_t looked_at = 0; ///< The count at which it had not shrunk yet.
  };

  void run();
  /// @returns whether the disk is short of space.
  bool relieve_disk();
  /// Compacts the queues of due entries if a quarter of their records are deletions. Deadlines rise, so RocksDB would
  /// move their files to the last level unmerged.
  void compact_due_entries();
  /// A few keys among many can hold most of the space. True if the erased ones could be worth a compaction.
  bool may_have_erased_blobs() const;
  /// Adds the vnodes that have lost enough keys.
  std::set<vnode_id> with_shrunk(std::set<vnode_id> vnodes, const std::map<vnode_id, uint64_t>& erased);

  database& db_;
  space_watch* space_;
  std::map<vnode_id, erasures> history_; ///< Only the background thread uses this and the next four members.
  uint64_t due_deletions_left_ = 0;      ///< After their last compaction, because of snapshots or new writes.
  std::chrono::steady_clock::time_point relieved_;
  relief last_relief_;
  std::set<vnode_id> shrunk_; ///< These wait for a compaction.
  std::mutex mutex_;
  std::condition_variable woken_;
  bool wants_flush_ = false;
  std::set<vnode_id> dropped_;
  std::map<vnode_id, uint64_t> erased_;
  std::chrono::steady_clock::time_point first_, last_; ///< When the first and last pending removals came.
  std::atomic<bool> stopping_{false};
  std::thread thread_; ///< Last: it uses all of the above.
};

} // namespace crema::storage
