// A command on all keys of a bucket (SCAN, KEYS, DBSIZE, RANDOMKEY, FLUSHDB). It proceeds in rounds, each of which asks
// several partitions side by side for one page. The pages of a round share a budget of keys and bytes.
//
// Invariant: all keys before the place of the first unfinished partition have been examined, so a cursor is that place.
//
// A pattern that begins with a hash tag needs only the partition of that tag.
//
// In a sharded strong bucket, two pages could show a part of a request across partitions. So a call that needs more
// than one page begins again on a *cut*: snapshots of one moment, of the partitions that it is likely to need. It ends
// with the last of these partitions, and then closes the snapshots.
#pragma once

#include "base/listed_range.hpp"
#include "base/scan_pace.hpp"
#include "commands/table.hpp"
#include "gateway/context/cut_snapshots.hpp"
#include "messages/client.hpp"
#include "protocol/modes/causal/listed_keys.hpp"
#include "protocol/ring/bucket.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace crema::gateway::resp {

class key_scan {
public:
  using kind = commands::listing_options::kind;
  /// A page may exceed its share of the bytes by one key.
  static constexpr size_t round_bytes_max = size_t{16} << 20, round_pages_max = 64;

  struct part {
    vnode_id where;
    std::string after{};
    bool has_answered = false;
    scan_pace pace{};
  };

  key_scan(const protocol::bucket& bucket, uint32_t partitions, kind of_kind);
  /// Adds the partitions of another bucket of the same mode.
  void add(const protocol::bucket& bucket, uint32_t partitions);
  /// Drops the partitions before this one. @returns false if the bucket has no such partition.
  bool skip_to(uint64_t partition);
  /// Begins at the partition of a client's cursor. @returns false if no listing of this bucket can have told it.
  bool start_at(uint64_t told);
  /// Continues the first partition from a cursor. The pace may raise `enough`, so the question has to be complete.
  void resume(scan_place place);
  /// For RANDOMKEY: visits the partitions in a random order, each from a random key.
  /// @param keys by partition. They weight the choice of the first one.
  void shuffle(uint64_t seed, const std::vector<uint64_t>& keys);

  /// @pre !done(), and no round is open.
  std::vector<key_query> begin_round();
  /// Takes the answer to the query with this index, as reply_of() makes it. @returns true if it has ended the round.
  bool take(size_t index, client_reply&& page);
  bool done() const;
  /// Call it after each round. If the round has failed because a bucket was sharded, the call begins again in the
  /// successor, behind the keys that have been handed out.
  void follow(const std::vector<protocol::bucket>& buckets, uint32_t partitions);
  /// Hands out the keys that were found so far. The call cannot begin again afterwards.
  std::vector<std::string> take_found();
  /// For a call that fails or is given up: the queries that close its snapshots.
  std::vector<key_query> take_closings() { return snapshots_.take_closings(SIZE_MAX); }
  /// True if all pages of the call have to show one moment.
  bool is_atomic() const;

  /// Begins a round that runs the returned command in the last bucket of `at_once`. take() gets the primary's reply. A
  /// bucket that refuses the command, as for its size, is left to pages.
  commands::arguments begin_at_once();

  // The question.
  kind what;
  uint64_t cursor = 0; ///< The one that the client has sent.
  std::string pattern = "*";
  int32_t slot = -1; ///< Not negative: only keys of this slot of Redis Cluster.
  std::string type;  ///< In lower case; empty: any.
  listing_scope scope;
  protocol::quorum_level read, read_owners; ///< By default those of the connection, or else of the bucket.
  bool counts_by_pages = false; ///< `count` lists the keys with a quorum, and does not take the number from one owner.
  size_t enough = SIZE_MAX;     ///< The scan ends when `found` has so many keys,
  size_t examined_max = SIZE_MAX; ///< or when it has examined so many.
  /// Sharded strong buckets that one transaction may serve in place of pages, so that no other one shows in part.
  std::vector<bucket_id> at_once;
  /// As node_facts::has_crossed_partitions(). It is true before a page can show a write across partitions.
  std::function<bool()> has_crossed_partitions;
  /// KEYS in a bucket with sessions: all partitions are listed again until the result fits together.
  std::optional<protocol::causal::listed_keys> versions;

  // The result so far.
  std::deque<part> unfinished;
  std::vector<std::string> found;
  size_t counted = 0;                                         ///< By `count`, which finds none.
  std::vector<std::pair<partition_id, std::string>> left_out; ///< With the reasons.
  /// With listing_scope::all_owners: one entry for each page.
  std::vector<std::pair<partition_id, std::shared_ptr<const page_sources>>> sources;
  std::optional<failure> failed;
  bool is_too_costly = false; ///< Matching one key has exceeded within_work_limit(), which ends the scan as a failure.
  bool has_succeeded = false; ///< At least one page has.

private:
  enum class round : uint8_t { pages, size, at_once, cut, close };
  struct cut_state {
    std::optional<part> origin; ///< The place at which the call has begun.
    size_t pages_asked = 0, cuts_asked = 0;
    bool has_met_keys = false, has_given_keys = false;
    bool is_unsupported = false; ///< The primary is too old for a cut, so the call takes ordinary pages.
  };

  bool has_result() const;
  void drop_other_partitions();
  bool lacks_cut() const { return !snapshots_.has_cut() && !cut_.is_unsupported && is_atomic(); }
  std::vector<key_query> page_queries();
  void take_size();
  void keep_pace();
  key_query cut_query();
  void take_cut();
  void review_pages();
  void begin_again();
  /// A scan that may end early takes no page behind an unfinished partition, because its cursor could not tell.
  bool may_end_early() const { return enough != SIZE_MAX; }
  size_t keys_to_examine() const;
  size_t width() const;
  key_query::kind query_kind(const part& x) const;
  void end_round();
  void end_at_once();
  bool take_page(part& x, client_reply& page, uint64_t& matching_units);
  void keep(client_value&& key);

  size_t round_keys_max_;
  listed_range range_;
  std::optional<uint16_t> only_slot_; // All keys that match the pattern are in this slot.
  uint64_t seed_ = 0;
  uint32_t partitions_;
  bool is_sharded_;
  bucket_id bucket_;
  std::optional<partition_id> former_partition_; // The one partition that the bucket had before it was sharded.
  std::string given_until_;                      // The last key that was handed out of that partition.
  bool may_be_former_cursor_ = false;
  bool wants_size_ = false; // The next round counts the keys of the first partition.
  cut_state cut_;
  cut_snapshots snapshots_;
  round round_ = round::pages;      // The open round, or the last one.
  std::vector<client_reply> pages_; // The answers of the open round, for the first unfinished partitions.
  size_t awaited_ = 0, examined_ = 0;
  std::vector<vnode_id> finished_;
};

std::vector<vnode_id> vnodes_of(const protocol::bucket& bucket, uint32_t partitions);

/// In a reply: whether there is more, where it begins, then the keys; those that are gone have expired. The count is
/// that of the examined or counted keys. The error text of a page that has not failed says why its partition was left
/// out.
client_reply reply_of(key_page&& page);

} // namespace crema::gateway::resp
