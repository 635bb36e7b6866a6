// Lists and reads the keys of the selected bucket, page by page, for a backup or dump.
//
// Invariant: the pages and replies show every write that was acknowledged before the scan began, except as covered()
// says. A strong bucket gives that by itself. In other buckets, KV.SCAN names the owners that together hold all writes
// of a partition, and KV.READFROM makes each read ask exactly those. If one of them fails, the page is listed again.
//
// Partitions that cannot be read within the patience become a gap, and the scan goes on with the others.
#pragma once

#include "apps/transfer/collection_part.hpp"
#include "apps/transfer/coverage.hpp"
#include "apps/transfer/pipeline.hpp"
#include "base/result.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace crema::cli {

struct scan_scope {
  std::string match = "*";
  std::string group;
  bool reachable = false; ///< Does not wait for partitions that cannot be read.
};

class bucket_scan {
public:
  /// @pre The bucket is selected.
  bucket_scan(pipeline& nodes, bucket_facts bucket, scan_scope scope = {}, std::string cursor = "0")
      : nodes_(nodes), bucket_(std::move(bucket)), scope_(std::move(scope)), cursor_(std::move(cursor)),
        asks_all_owners_(!bucket_.strong) {}

  /// The keys of the next page. Some may turn out to be deleted. Fails like ask_for_snapshot(); so do the others.
  result<std::vector<std::string>> next();
  /// The cursor of the page after the last one. "0": there is none.
  const std::string& cursor() const { return cursor_; }

  /// Commands that only read keys of one partition, which is that of `key`.
  struct request {
    std::string key;
    std::vector<command_words> commands;
  };
  using reply_fn = std::function<bool(size_t index, std::vector<resp_reply>& replies)>;
  /// Calls `answered` once for each request, in order, until it returns false. The replies for keys that cannot be read
  /// are errors. @pre The keys are of the last page.
  result<void> read(const std::vector<request>& requests, const reply_fn& answered);
  result<std::vector<resp_reply>> read(const std::string& key, std::vector<command_words> commands);

  /// Lets read() take a key that the change feed has named, from an owner that has its state.
  void read_from(const std::string& key, const std::string& owner) {
    sources_[partition_of(key)] = {"KV.READFROM", owner};
    follows_feed_ = true;
  }
  /// True if read() has failed at such an owner. Only the feed can name another one.
  bool has_lost_owner() const { return has_lost_owner_; }

  /// To be called after the last read. A connection goes on in a new bucket of the same name, which leaves a gap.
  void check_bucket_is_same();

  const bucket_facts& bucket() const { return bucket_; }
  coverage covered() const;
  /// The partitions of which keys may be missing, each with the cause. A bucket in one partition has only number 0.
  using partition_gaps = std::map<uint32_t, std::string>;
  const partition_gaps& gaps() const { return gaps_; }
  /// The partitions with a gap or outside the scope.
  std::set<uint32_t> skipped() const;
  /// Makes the scan begin as if the patience had ended.
  void accept_gaps();
  /// The partitions outside the scope, by the reason.
  const std::map<std::string, std::vector<uint32_t>>& left_out() const { return left_out_; }

private:
  /// @returns [cursor, keys, ...].
  result<resp_reply> list(const std::string& cursor);
  command_words scan_command(const std::string& cursor) const;
  /// True if the page lacks the writes of a member that is up, and that may soon be read.
  bool is_worth_repeating(const std::vector<resp_reply>& rows);
  void take_left_out(const std::vector<resp_reply>& rows);
  void take_sources(const std::vector<resp_reply>& rows);
  result<void> give_up_all_owners();
  /// Learns again which owners to ask, from the beginning of the last page up to this key.
  result<void> renew_sources(const std::string& key);
  uint32_t partition_of(const std::string& key) const;
  /// Sends the requests from `next` on, and advances it with each answer. Stops at the first failure.
  void try_reads(const std::vector<request>& requests, size_t& next, const reply_fn& answered);
  unexpected lost() const;

  pipeline& nodes_;
  bucket_facts bucket_;
  scan_scope scope_;
  std::string cursor_, page_cursor_;
  bool asks_all_owners_;
  bool accepts_gaps_ = false, follows_feed_ = false, has_lost_owner_ = false;
  std::map<uint32_t, command_words> sources_; // The KV.READFROM of each partition of the page.
  std::map<std::string, std::chrono::steady_clock::time_point> awaited_until_; // By unread member.
  coverage covered_;
  partition_gaps gaps_;
  std::map<std::string, std::vector<uint32_t>> left_out_;
};

} // namespace crema::cli
