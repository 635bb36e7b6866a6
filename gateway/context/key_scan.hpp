// A command that looks at all keys of a bucket (SCAN, KEYS, RANDOMKEY, FLUSHDB): one partition after the other, a page
// at a time.
#pragma once

#include "commands/table.hpp"
#include "messages/client.hpp"
#include "protocol/modes/causal/listed_keys.hpp"
#include "protocol/ring/bucket.hpp"

#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace crema::gateway::resp {

struct key_scan {
  using kind = commands::listing_options::kind;
  kind what = kind::keys;
  bucket_id bucket = 0;
  uint32_t partitions = 0; ///< Of the cluster; behind the last one comes the first.
  partition_id next = 0;
  uint32_t left = 0; ///< So many are still to be looked at, `next` included.
  std::string after; ///< In `next`.
  std::string pattern = "*";
  int32_t slot = -1;        ///< Not negative: only keys of this slot of Redis Cluster.
  std::string type;         ///< SCAN … TYPE, in lower case; empty: any.
  size_t enough = SIZE_MAX; ///< So many keys end it, or the page of a SCAN.
  bool whole = false;       ///< SCAN: but not before the end of a partition.
  bool begun = false;       ///< A page has come.
  bool is_too_costly = false; ///< Matching one key has exceeded within_work_limit(), which ends the scan as a failure.
  uint64_t random = 0;      ///< RANDOMKEY.
  listing_scope scope;
  std::vector<std::pair<partition_id, std::string>> left_out; ///< With the reasons.
  std::vector<std::string> found;
  size_t counted = 0; ///< By `count`, which finds none.
  /// KEYS in a bucket with sessions: all partitions are looked at again until the result fits together.
  std::optional<protocol::causal::listed_keys> versions;

  bool done() const;
  key_query query() const;
  /// The next page, as worker::list_keys hands it over.
  void take(client_reply&& page);

private:
  void keep(client_value&& key);
};

/// In a reply: whether there is more, where it begins, then the keys; those that are gone have expired. The error
/// text of a page that has not failed says why its partition was left out.
client_reply reply_of(key_page&& page);

/// Where SCANs have got to, by the cursors that clients know. Thread-safe.
///
/// A cursor says in which partition to go on, and has a hash of the key to go on behind. Any node can go on with it:
/// one that does not know the key begins the partition anew, and returns all of it at once. So a SCAN ends, whichever
/// nodes it asks, and misses no key. Cursors are below 2^53, because some clients keep them as floating point numbers.
class scan_cursors {
public:
  static constexpr size_t kept_max = 10'000; ///< The oldest is forgotten.
  static constexpr size_t bytes_max = size_t{16} << 20;

  struct place {
    bucket_id bucket = 0;
    partition_id next = 0;
    std::string after;
    bool whole = false; ///< All of the partition has to be returned.
  };
  /// @pre the place is not the beginning: of the first partition, the first key.
  uint64_t keep(place x);
  /// @returns nothing if it is no cursor. @param partitions that there are.
  std::optional<place> find(uint64_t cursor, bucket_id bucket, uint32_t partitions) const;

private:
  mutable std::mutex mutex_;
  std::unordered_map<uint64_t, place> places_;
  std::deque<uint64_t> oldest_;
  size_t bytes_ = 0;
};

/// From the beginning.
key_scan walk_of(const protocol::bucket& bucket, uint32_t partitions, key_scan::kind what);
/// @returns false if it is no cursor of this bucket.
bool go_on_at(key_scan& walk, const protocol::bucket& bucket, const scan_cursors& cursors, uint64_t cursor);

} // namespace crema::gateway::resp
