// Lists and reads the keys of the selected strong bucket from a snapshot of each partition, for a backup or dump.
//
// Invariant: all pages and replies show the bucket at one moment, unless partitions are skipped. So a value that moves
// to another key or partition meanwhile is found exactly once.
#pragma once

#include "apps/transfer/bucket_scan.hpp"
#include "apps/transfer/collection_export.hpp"

#include <chrono>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <vector>

namespace crema::cli {

/// After its snapshots have ended, a bucket is read again so often. A damaged or failed primary needs a moment to be
/// replaced, so each try waits one pause longer than the one before.
constexpr int snapshot_tries_max = 5;
constexpr std::chrono::milliseconds snapshot_pause{400};

/// Finds the partitions that are outside the scope or cannot be read now. The result has them as left_out() and gaps().
result<bucket_scan> survey_partitions(pipeline& nodes, const bucket_facts& bucket, scan_scope scope = {});

/// All functions fail like ask_for_snapshot().
class snapshot_scan {
public:
  static constexpr uint32_t page_keys_max = 1000;

  /// @param skipped partitions. With any, each of the others is read as of a moment of its own.
  snapshot_scan(pipeline& nodes, const bucket_facts& bucket, const std::set<uint32_t>& skipped);

  result<void> open();
  /// The same, and opens the partitions that a scan would open in their turn. This is for a caller that does not scan.
  result<std::vector<open_snapshot>> open_all();
  bool has_more() const { return !left_.empty() && (after_ || left_.size() > 1); }

  struct listed_key {
    std::string key, version;
  };
  /// A page of one partition, in the order of its keys. @pre has_more()
  result<std::vector<listed_key>> next(uint32_t count);
  /// Takes an item of the reply to KV.SNAPSHOT FETCH.
  using reply_fn = std::function<result<void>(size_t index, resp_reply& item)>;
  /// Calls `answered` for each key, in order. @pre The snapshot has listed the keys.
  result<void> read(const open_snapshot& from, const std::vector<std::string>& keys, const reply_fn& answered);
  /// The snapshot of the last page.
  const open_snapshot& snapshot() const { return left_.front(); }
  /// A primary ends a snapshot that is not used for a minute. next() calls this, and so must the reader of a long key.
  result<void> keep_open();
  /// Ends the snapshots that are open. Otherwise they end after a minute.
  void close();

private:
  result<void> open_cut();
  result<void> ask_each(const char* subcommand);

  pipeline& nodes_;
  bool is_one_partition_, skips_some_;
  std::deque<open_snapshot> left_;       // The first one is being read. An id is empty until its snapshot is open.
  std::optional<std::string> after_{""}; // Nothing: the first partition has no further page.
  std::chrono::steady_clock::time_point used_at_;
};

} // namespace crema::cli
