#include "storage/reclaimer.hpp"

#include "storage/blob_files.hpp"
#include "storage/database_reader.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

namespace crema::storage {

namespace {

constexpr uint64_t worth_bytes = uint64_t{16} << 20; // Less is not worth reading all files of a small database.
constexpr uint64_t many_removed = 10'000;            // A scan takes milliseconds to step over so many keys.
constexpr uint64_t near_bytes = uint64_t{64} << 20;  // About a file.

/// [first, second)
using span = std::pair<std::string, std::string>;

uint64_t entries_in_memtable(database& db, column_family which) {
  uint64_t entries = 0;
  return db.db->GetIntProperty(db.families[which], rocksdb::DB::Properties::kNumEntriesActiveMemTable, &entries)
             ? entries
             : 0;
}

uint64_t data_file_bytes(database& db) {
  uint64_t tables = 0;
  auto is_known = db.db->GetIntProperty(db.families[cf_data], rocksdb::DB::Properties::kLiveSstFilesSize, &tables);
  return blob_bytes(db) + (is_known ? tables : 0);
}

struct file_totals {
  uint64_t bytes = 0, records = 0, deletions = 0;
};

file_totals totals_of_due_files(database& db) {
  rocksdb::ColumnFamilyMetaData family;
  db.db->GetColumnFamilyMetaData(db.families[cf_due], &family);
  file_totals sum{family.size};
  for (const auto& level : family.levels)
    for (const auto& file : level.files) {
      sum.records += file.num_entries;
      sum.deletions += file.num_deletions;
    }
  return sum;
}

} // namespace

uint64_t file_bytes_in(database& db, column_family which, const std::string& begin, const std::string& end) {
  rocksdb::Range range{begin, end};
  uint64_t bytes = 0;
  auto s = db.db->GetApproximateSizes(rocksdb::SizeApproximationOptions{}, db.families[which], &range, 1, &bytes);
  return s.ok() ? bytes : 0;
}

bool has_shrunk(database& db, vnode_id vnode, uint64_t erased, const std::atomic<bool>& stop) {
  checked_iterator it{db, cf_data, without_caching(), vnode_end(vnode)};
  it.seek(vnode_prefix(vnode));
  for (uint64_t left = 0; it.valid() && left < 4 * erased && !stop; ++left)
    it.next();
  return !it.valid() && it.outcome().ok();
}

rocksdb::Status reclaim(database& db, const std::set<vnode_id>& vnodes, std::atomic<bool>& stop,
                        bool has_many_removed) {
  if (vnodes.empty())
    return {};
  uint64_t in_memory = 0; // As much is in the write-ahead log, until all column families are flushed.
  db.db->GetIntProperty(db.families[cf_data], rocksdb::DB::Properties::kCurSizeAllMemTables, &in_memory);
  auto in_files = blob_bytes(db); // RocksDB does not tell to which keys they belong.
  for (auto vnode : vnodes)
    in_files += file_bytes_in(db, cf_data, vnode_prefix(vnode), vnode_end(vnode));
  if (has_many_removed || in_memory + in_files >= worth_bytes)
    if (auto s = db.db->Flush({}, db.families); !s.ok())
      return s;
  for (auto which : {cf_data, cf_log, cf_due}) {
    auto all = which == cf_data ? blob_bytes(db) : 0;
    std::vector<span> spans;
    for (auto vnode : vnodes) { // In the order of their keys.
      auto begin = vnode_prefix(vnode), end = vnode_end(vnode);
      auto bytes = file_bytes_in(db, which, begin, end);
      if (bytes == 0 && all == 0) // The keys of a few large values are too small to be measured.
        continue;
      all += bytes;
      if (!spans.empty() && file_bytes_in(db, which, spans.back().second, begin) < near_bytes)
        spans.back().second = std::move(end); // Else a file would be written anew for each of them.
      else
        spans.emplace_back(std::move(begin), std::move(end));
    }
    if (all < worth_bytes && !(has_many_removed && which == cf_data))
      continue;
    auto options = manual_compaction(stop);
    for (const auto& [first, last] : spans) {
      rocksdb::Slice begin{first}, end{last};
      auto s = db.db->CompactRange(options, db.families[which], &begin, &end);
      if (!s.ok() || stop)
        return s;
    }
  }
  return {};
}

rocksdb::Status reclaim_all(database& db, const protocol::disk_state& disk, std::atomic<bool>& stop) {
  if (entries_in_memtable(db, cf_data) > 0 || entries_in_memtable(db, cf_log) > 0)
    if (auto s = db.db->Flush({}, db.families); !s.ok())
      return s;
  auto options = manual_compaction(stop);
  rocksdb::Status result; // If one step lacks room, the next may still free some.
  for (auto which : {cf_log, cf_due, cf_data})
    if (auto s = db.db->CompactRange(options, db.families[which], nullptr, nullptr); !s.ok())
      result = s;
  auto collected = collect_blob_garbage(db, disk, stop);
  return result.ok() ? collected : result;
}

std::chrono::nanoseconds pause_after(const relief& last, protocol::disk_level now, bool has_shrunk) {
  constexpr std::chrono::seconds failure_cost{5}; // Each attempt that fails for lack of room leaves a file in level 0.
  auto is_routine = last.level == protocol::disk_level::low && now == protocol::disk_level::low && !has_shrunk;
  return last.took * (is_routine ? 19 : 1) + (last.has_failed ? failure_cost : std::chrono::seconds{});
}

reclaimer::~reclaimer() {
  {
    std::lock_guard<std::mutex> lock{mutex_};
    stopping_ = true;
  }
  woken_.notify_one();
  thread_.join();
}

void reclaimer::note(const std::vector<vnode_id>& dropped, const std::vector<vnode_id>& erased) {
  std::lock_guard<std::mutex> lock{mutex_};
  if (dropped_.empty() && erased_.empty())
    first_ = std::chrono::steady_clock::now();
  dropped_.insert(dropped.begin(), dropped.end());
  if (!dropped.empty() && entries_in_memtable(db_, cf_data) >= many_removed) {
    wants_flush_ = true;
    woken_.notify_one();
  }
  for (auto vnode : erased)
    ++erased_[vnode];
  last_ = std::chrono::steady_clock::now();
}

/// An error of a compaction is not reported here. Damage fails the store at once, and others at the next write.
void reclaimer::run() {
  std::unique_lock<std::mutex> lock{mutex_};
  auto is_low = false;
  for (uint64_t blobs_before = 0, least_bytes = 0;;) {
    woken_.wait_for(lock, is_low ? interval_if_low : interval, [this] { return stopping_ || wants_flush_; });
    if (stopping_)
      return;
    auto flushes = std::exchange(wants_flush_, false);
    lock.unlock();
    if (flushes) // A scan jumps over dropped keys in files, but steps over each one in the memtable.
      static_cast<void>(db_.db->Flush({}, db_.families[cf_data]).ok());
    is_low = relieve_disk();
    auto bytes = data_file_bytes(db_);
    least_bytes = std::min(least_bytes, bytes);
    auto has_doubled = bytes >= 2 * least_bytes + worth_bytes; // A cache never pauses its removals.
    lock.lock();
    auto is_due = has_doubled || std::chrono::steady_clock::now() >= std::min(last_ + pause, first_ + delay_max);
    auto dropped = is_due ? std::exchange(dropped_, {}) : decltype(dropped_){};
    auto erased = is_due ? std::exchange(erased_, {}) : decltype(erased_){};
    lock.unlock();
    auto removed = std::accumulate(erased.begin(), erased.end(), uint64_t{0},
                                   [](uint64_t sum, const auto& x) { return sum + x.second; });
    shrunk_.merge(with_shrunk(std::move(dropped), erased));
    if (!is_low) { // Otherwise these steps could need more room than there is.
      static_cast<void>(reclaim(db_, std::exchange(shrunk_, {}), stopping_, removed >= many_removed).ok());
      static_cast<void>(collect_blob_garbage(db_, blob_bytes(db_) <= blobs_before, stopping_).ok());
      blobs_before = blob_bytes(db_);
      compact_due_entries();
    }
    if (is_due)
      least_bytes = data_file_bytes(db_);
    lock.lock();
  }
}

void reclaimer::compact_due_entries() {
  auto all = totals_of_due_files(db_);
  due_deletions_left_ = std::min(due_deletions_left_, all.deletions);
  auto deletions = all.deletions - due_deletions_left_;
  if (4 * deletions <= all.records || (all.bytes < worth_bytes && deletions < many_removed))
    return;
  auto options = manual_compaction(stopping_);
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  if (db_.db->CompactRange(options, db_.families[cf_due], nullptr, nullptr).ok())
    due_deletions_left_ = totals_of_due_files(db_).deletions;
}

bool reclaimer::relieve_disk() {
  auto disk = space_ != nullptr ? space_->measure() : protocol::disk_state{};
  if (disk.level == protocol::disk_level::ample)
    return false;
  auto began = std::chrono::steady_clock::now();
  if (began < relieved_ + pause_after(last_relief_, disk.level, !shrunk_.empty()))
    return true;
  auto done = reclaim_all(db_, disk, stopping_);
  if (done.ok())
    shrunk_.clear();
  space_->note_reclaimed();
  relieved_ = std::chrono::steady_clock::now();
  last_relief_ = {disk.level, relieved_ - began, !done.ok()};
  return true;
}

bool reclaimer::may_have_erased_blobs() const {
  uint64_t keys = 0, table_bytes = 0;
  for (const auto& [vnode, x] : history_) {
    keys += x.count;
    table_bytes += file_bytes_in(db_, cf_data, vnode_prefix(vnode), vnode_end(vnode));
  }
  return blob_bytes_of(db_, keys) >= std::max(worth_bytes, table_bytes);
}

std::set<vnode_id> reclaimer::with_shrunk(std::set<vnode_id> vnodes, const std::map<vnode_id, uint64_t>& erased) {
  for (auto [vnode, count] : erased) {
    auto& x = history_[vnode];
    x.count += count;
    if (4 * x.count < 5 * x.looked_at)
      continue;
    x.looked_at = x.count;
    if (has_shrunk(db_, vnode, x.count, stopping_))
      vnodes.insert(vnode);
  }
  if (!erased.empty() && may_have_erased_blobs())
    for (const auto& x : history_)
      vnodes.insert(x.first);
  for (auto vnode : vnodes)
    history_.erase(vnode);
  return vnodes;
}

} // namespace crema::storage
