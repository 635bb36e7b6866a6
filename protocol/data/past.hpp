// A *past* is a set of causal dependencies: the writes that a session has read or written, or that the writer of a
// value had seen (docs/internals/causal.md). A write is dropped from it once all owners of its key have it, because no
// read can miss it then. So a past is empty most of the time.
//
// A large past knows its writes less exactly, and filters tell which keys they can have. Invariant: the excerpt of a
// key, or of a prefix of it, has every write of that key that was added and not forgotten, or a summary for it.
#pragma once

#include "base/tunable.hpp"
#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/data/key_prefixes.hpp"
#include "protocol/data/mark_set.hpp"
#include "protocol/data/node_set.hpp"

#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace crema::protocol {

/// Stands for any number of writes to a bucket, which every owner among `present` had applied before its clock reached
/// `time`. Only absent members may lack them.
struct write_summary {
  bucket_id bucket = 0;
  node_set present;
  timestamp time = 0;
  key_prefixes keys = key_prefixes::of_all_keys(); ///< The keys of the writes.
};

/// The facts about a session that travel with its past. Values do not store them.
struct session_marks {
  /// The sole source of a session that has seen nothing.
  static constexpr replica_id any_source = UINT64_MAX;

  uint64_t vacating = 0; ///< No ring before this epoch may serve the session (ring::last_vacating).
  /// Everything that the session has seen comes from this replica since its machine crashed, and depends on no write
  /// that the crash may have lost. 0: there is no such replica.
  replica_id sole_source = 0;

  bool empty() const { return vacating == 0 && sole_source == 0; }
};

class past {
public:
  /// The size to which a join of several sessions' pasts is shrunk.
  static constexpr tunable<size_t> joined_bytes_max{size_t{8} << 10, 100, 800};

  past() = default;
  explicit past(const session_marks& marks) : marks_(marks) {}

  void add(vnode_id where, std::string_view key, const dot& id, timestamp time);
  /// Adds a last-write-wins write with a second entry that holds more bits of its key's hash. Only such writes are
  /// known to have the same key, which drop_overwritten() relies on.
  void add_with_check(vnode_id where, std::string_view key, const dot& id, timestamp time);
  void add(write_summary summary);
  void join(const past& other);
  /// Joins an encoded past. Malformed bytes change nothing.
  /// @param changed if not null, receives the partitions that may have gained a write, in order.
  void absorb(std::string_view bytes, std::vector<vnode_id>* changed = nullptr);

  /// The entries that can concern one key: all that its owners need to know. An excerpt has no filters.
  past excerpt(vnode_id where, std::string_view key) const;
  /// The same for all keys of a partition that begin with `prefix`, for listings and range reads.
  past excerpt_of_prefix(vnode_id where, std::string_view prefix) const;
  /// For the excerpt of a key: the writes that the key's stored `object` has not overwritten or replaced.
  dot_clock not_replaced_by(std::string_view object) const;
  /// The writes that a replica must have before it may answer a read of `key`.
  dot_clock of_key(vnode_id where, std::string_view key) const;
  /// The part of of_key() that has the mark of this key, without the writes whose keys shrink() has dropped.
  dot_clock exactly_of_key(vnode_id where, std::string_view key) const;
  /// The union of of_key() over all keys of a partition.
  dot_clock of_partition(vnode_id where) const;
  /// Drops the writes that all owners have: those with a time up to `settled`, and those in the clock that `everywhere`
  /// returns for their vnode. That clock may be null.
  template <class Everywhere>
  void forget(timestamp settled, Everywhere everywhere) {
    forget_summaries([settled](const write_summary& x) { return x.time <= settled; });
    auto has_changed = false;
    for (auto p = parts_.begin(); p != parts_.end();) {
      has_changed = p->second.forget(settled, everywhere(p->first)) || has_changed;
      p = p->second.empty() ? parts_.erase(p) : std::next(p);
    }
    if (has_changed)
      drop_unused_filters();
  }
  void forget(timestamp settled) {
    forget(settled, [](vnode_id) -> const dot_clock* { return nullptr; });
  }
  template <class Predicate>
  void forget_summaries(Predicate is_needless) {
    std::erase_if(summaries_, is_needless);
  }
  /// Replaces the entries that are in `writes` by one summary per bucket, in all buckets or `only` in one.
  void summarize(const node_set& present, timestamp time, const std::map<vnode_id, dot_clock>& writes,
                 std::optional<bucket_id> only = {});
  /// Drops the entries of all buckets for which `exists` is false.
  template <class Predicate>
  void keep_buckets(Predicate exists) {
    forget_summaries([&exists](const write_summary& x) { return !exists(x.bucket); });
    std::erase_if(parts_, [&](const auto& p) { return !exists(p.first.bucket); });
    std::erase_if(filters_, [&](const auto& x) { return !exists(x.first.first); });
  }
  /// Drops each write that loses to another write of the same key. Siblings stay: a write does not always replace the
  /// writes that its predecessor replaced.
  void drop_overwritten();
  /// Drops the second entries of add_with_check().
  void drop_checks();
  /// Shrinks the encoding towards `bytes_max`: moves the marks of writes into the filters, fills the gaps between their
  /// dots, and makes the filters coarser. A reader may then wait for writes that it does not depend on, but never
  /// misses a dependency.
  void shrink(size_t bytes_max);

  /// The functions that return dots do not cover these.
  const std::vector<write_summary>& summaries() const { return summaries_; }
  session_marks& marks() { return marks_; }
  const session_marks& marks() const { return marks_; }

  bool empty() const { return parts_.empty() && summaries_.empty() && marks_.empty(); }
  size_t writes() const; ///< The number of entries. A range of dots without keys counts as one.
  /// The time of the newest write or summary; 0: there is none.
  timestamp newest() const;

  /// On disk and on the wire (past_encoding.cpp). An empty past has no bytes.
  std::string encode() const;
  /// @returns nothing if the bytes are malformed. Bounded work: linear in the input.
  static std::optional<past> decode(std::string_view bytes);
  /// True if decode() would succeed. Allocates nothing.
  static bool is_valid(std::string_view bytes);
  static bool has_summaries(std::string_view bytes);

  friend bool operator==(const past& a, const past& b) { return a.encode() == b.encode(); }

private:
  struct write {
    uint32_t mark; // A hash of the key. Two keys with one mark wait for each other's writes.
    dot id;
    timestamp time;
    friend bool operator<(const write& a, const write& b) { return std::tie(a.mark, a.id) < std::tie(b.mark, b.id); }
    friend bool operator==(const write& a, const write& b) { return a.mark == b.mark && a.id == b.id; }
  };
  struct part {
    std::vector<write> writes; // Sorted, without duplicates.
    dot_clock rest;            // The writes whose keys were dropped. They count for each key that passes the filter.
    timestamp newest = 0;      // The newest time in `rest`.

    void add(const write& x);
    void add_rest(const dot_clock& dots, timestamp time);
    void drop_overwritten();
    void drop_checks();
    /// @returns true if it has dropped a write.
    bool forget(timestamp settled, const dot_clock* everywhere);
    bool empty() const { return writes.empty() && rest.empty(); }
    /// The writes that have two entries, as (check entry, key entry).
    std::vector<std::pair<write, write>> checked() const;
    using range = std::pair<std::vector<write>::const_iterator, std::vector<write>::const_iterator>;
    range of_mark(uint32_t mark) const;
    void erase(const write& x);
  };

  /// The keys of the writes that one replica has made in one bucket. Stranded writes all come from absent replicas, so
  /// the keys that a session writes elsewhere do not wait for them.
  struct key_filter {
    key_prefixes prefixes; // For all these writes.
    mark_set marks;        // For those in `rest`; empty if there are none.

    static key_filter of_all_keys(bool has_rest);
    bool has_all_keys() const { return prefixes.has_all_keys() && (marks.empty() || marks.has_all_marks()); }
    void join(const key_filter& other);
  };
  using origin = std::pair<bucket_id, replica_id>;
  /// The origins of some writes, and whether any of the writes of each is in `rest`.
  using origin_map = std::map<origin, bool>;

  class reader;

  void take_marks(const session_marks& other);
  /// An excerpt with these entries, the marks, and the summaries whose keys are `wanted`.
  template <class Predicate>
  past excerpt_with(vnode_id where, part entries, Predicate wanted) const;
  /// The writes in the `rest` of a partition whose filter `passes`.
  template <class Predicate>
  dot_clock filtered_rest(vnode_id where, Predicate passes) const;
  dot_clock rest_of_key(vnode_id where, std::string_view key) const;
  origin_map origins() const;
  void drop_unused_filters();
  void drop_keys(bucket_id bucket, part& x);
  void shrink_filters(size_t bytes_max);
  bit_string encode_filters() const;
  std::string encode_with(const bit_string& filters) const;

  std::map<vnode_id, part> parts_;
  std::map<origin, key_filter> filters_; // One for each origin of the writes in `parts_`.
  std::vector<write_summary> summaries_; // Sorted by bucket and members; each pair once.
  session_marks marks_;
};

/// Joins two encoded pasts, and shrinks the result beyond past::joined_bytes_max. If neither is empty, a malformed one
/// counts as empty.
std::string join_pasts(std::string_view a, std::string_view b);
timestamp newest_of_past(std::string_view bytes);

} // namespace crema::protocol
