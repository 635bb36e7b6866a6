#include "storage/reclaimer.hpp"

#include "storage/keys.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace crema::storage {

namespace {

constexpr uint64_t worth_bytes = uint64_t{16} << 20; // Less is not worth reading all files of a small database.
constexpr uint64_t near_bytes = uint64_t{64} << 20;  // About a file.

/// [first, second)
using span = std::pair<std::string, std::string>;

} // namespace

uint64_t file_bytes_in(database& db, column_family which, const std::string& begin, const std::string& end) {
  rocksdb::Range range{begin, end};
  uint64_t bytes = 0;
  auto s = db.db->GetApproximateSizes(rocksdb::SizeApproximationOptions{}, db.families[which], &range, 1, &bytes);
  return s.ok() ? bytes : 0;
}

bool has_shrunk(database& db, vnode_id vnode, uint64_t erased, const std::atomic<bool>& stop) {
  auto end = vnode_end(vnode);
  rocksdb::Slice bound{end};
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  options.iterate_upper_bound = &bound;
  std::unique_ptr<rocksdb::Iterator> it{db.db->NewIterator(options, db.families[cf_data])};
  it->Seek(vnode_prefix(vnode));
  for (uint64_t left = 0; it->Valid() && left < 4 * erased && !stop; ++left)
    it->Next();
  return !it->Valid();
}

rocksdb::Status reclaim(database& db, const std::set<vnode_id>& vnodes, std::atomic<bool>& stop) {
  uint64_t in_memory = 0; // As much is in the write-ahead log, until all column families are flushed.
  db.db->GetIntProperty(db.families[cf_data], rocksdb::DB::Properties::kCurSizeAllMemTables, &in_memory);
  uint64_t in_files = 0;
  for (auto vnode : vnodes)
    in_files += file_bytes_in(db, cf_data, vnode_prefix(vnode), vnode_end(vnode));
  if (!vnodes.empty() && in_memory + in_files >= worth_bytes)
    if (auto s = db.db->Flush({}, db.families); !s.ok())
      return s;
  for (auto which : {cf_data, cf_log}) {
    uint64_t all = 0;
    std::vector<span> spans;
    for (auto vnode : vnodes) { // In the order of their keys.
      auto begin = vnode_prefix(vnode), end = vnode_end(vnode);
      auto bytes = file_bytes_in(db, which, begin, end);
      if (bytes == 0)
        continue;
      all += bytes;
      if (!spans.empty() && file_bytes_in(db, which, spans.back().second, begin) < near_bytes)
        spans.back().second = std::move(end); // Else a file would be written anew for each of them.
      else
        spans.emplace_back(std::move(begin), std::move(end));
    }
    if (all < worth_bytes)
      continue;
    rocksdb::CompactRangeOptions options;
    options.exclusive_manual_compaction = false;
    options.max_subcompactions = 1;
    options.canceled = &stop;
    for (const auto& [first, last] : spans) {
      rocksdb::Slice begin{first}, end{last};
      auto s = db.db->CompactRange(options, db.families[which], &begin, &end);
      if (!s.ok() || stop)
        return s;
    }
  }
  return {};
}

reclaimer::~reclaimer() {
  {
    std::lock_guard<std::mutex> lock{mutex_};
    stopping_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void reclaimer::note(const std::vector<vnode_id>& dropped, const std::vector<vnode_id>& erased) {
  std::lock_guard<std::mutex> lock{mutex_};
  if (dropped_.empty() && erased_.empty())
    changed_.notify_one();
  dropped_.insert(dropped.begin(), dropped.end());
  for (auto vnode : erased)
    ++erased_[vnode];
  last_ = std::chrono::steady_clock::now();
}

void reclaimer::run() {
  std::unique_lock<std::mutex> lock{mutex_};
  for (;;) {
    changed_.wait(lock, [this] { return stopping_ || !dropped_.empty() || !erased_.empty(); });
    auto latest = std::chrono::steady_clock::now() + delay_max;
    while (!stopping_ && std::chrono::steady_clock::now() < std::min(last_ + pause, latest))
      changed_.wait_until(lock, std::min(last_ + pause, latest));
    if (stopping_)
      return;
    auto vnodes = std::exchange(dropped_, {});
    auto erased = std::exchange(erased_, {});
    lock.unlock();
    for (auto [vnode, count] : erased) {
      auto& x = history_[vnode];
      x.count += count;
      if (4 * x.count < 5 * x.looked_at)
        continue;
      x.looked_at = x.count;
      if (has_shrunk(db_, vnode, x.count, stopping_))
        vnodes.insert(vnode);
    }
    for (auto vnode : vnodes)
      history_.erase(vnode);
    // An error of a compaction shows at the next write, which fails as well.
    static_cast<void>(reclaim(db_, vnodes, stopping_).ok());
    lock.lock();
  }
}

} // namespace crema::storage
