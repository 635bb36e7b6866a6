// WAIT and WAITAOF in strong buckets. All owners in sync have every acknowledged write, so the answer is the smallest
// number of them, less the primary, among the partitions that the connection has written to. The primaries are asked.
#pragma once

#include "gateway/context/options.hpp"
#include "messages/client.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace crema::gateway::resp {

class replica_wait {
public:
  struct goal {
    int64_t replicas = 0;
    uint64_t until_us = UINT64_MAX; ///< By environment::steady_us().
  };

  void note_write(vnode_id where, uint32_t partitions);
  /// Notes a script, which can write to any partition of its bucket.
  void note_write_anywhere(bucket_id bucket) { written_anywhere_.insert(bucket); }
  /// A bucket that was written to and acknowledges writes before they are on disk; null: there is none.
  const protocol::bucket* unsynced_bucket(const cluster_view& view) const;

  /// Forgets dropped buckets, and turns to the successors of sharded ones. @pre !awaits_replies()
  void follow(const cluster_view& view, uint32_t partitions);
  /// @param selected stands in for the writes of a connection that has made none.
  void begin(goal wanted, const cluster_view& view, const protocol::bucket& selected, uint32_t partitions);
  /// The requests of the next round, which take() gets by their index. Empty: it is too early for another round.
  std::vector<client_request> ask(uint64_t now_us);
  void take(size_t index, const client_reply& reply);
  bool awaits_replies() const { return awaited_ > 0; }
  bool is_over(uint64_t now_us) const;

  int64_t replicas() const { return least_ - 1; }
  /// Not empty: the reply is this error.
  const std::string& error() const { return error_; }

private:
  static constexpr uint64_t round_us = 100'000;
  static constexpr uint8_t not_written = 0, not_asked = UINT8_MAX;

  std::map<bucket_id, std::vector<uint8_t>> copies_; // By partition: the owners that are known to have its writes.
  std::optional<vnode_id> last_written_;
  std::set<bucket_id> written_anywhere_;

  // The command that waits.
  goal goal_;
  std::vector<vnode_id> asked_;
  size_t awaited_ = 0;
  std::optional<uint64_t> asked_at_us_;
  int64_t least_ = 0;
  std::string error_;
};

} // namespace crema::gateway::resp
