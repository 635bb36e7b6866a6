// What somebody has seen and others may still lack: the writes that a session has read or written, and those that the
// writer of a value had seen (docs/internals/causal.md). A write is left out as soon as all owners of its key have it:
// then nobody can miss it any more. So it is empty most of the time.
#pragma once

#include "base/tunable.hpp"
#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/data/node_set.hpp"

#include <algorithm>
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
};

/// The facts about a session that travel with its past. Values do not store them.
struct session_marks {
  /// The sole source of a session that has seen nothing.
  static constexpr replica_id any_source = UINT64_MAX;

  uint64_t vacating = 0; ///< No ring before this epoch may serve the session (ring::last_vacating).
  /// All that the session has seen comes from this replica since its machine's crash, and depends on no write that the
  /// crash can have taken. 0: there is no such replica.
  replica_id sole_source = 0;

  bool empty() const { return vacating == 0 && sole_source == 0; }
};

class past {
public:
  /// The size to which the pasts of several sessions are shrunk together.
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
  /// @param changed if not null, receives the partitions that gained a write, in order.
  void absorb(std::string_view bytes, std::vector<vnode_id>* changed = nullptr);

  /// The entries that concern one key, or one partition: all that its owners need to know.
  past excerpt(vnode_id where, std::string_view key) const;
  past excerpt(vnode_id where) const;
  /// For the excerpt of a key: the writes that the key's stored `object` has not overwritten or replaced.
  dot_clock not_replaced_by(std::string_view object) const;
  /// What a replica must know before its answer about `key` contradicts nothing here.
  dot_clock of_key(vnode_id where, std::string_view key) const;
  /// Of these, the writes that are known to be of this key.
  dot_clock exactly_of_key(vnode_id where, std::string_view key) const;
  /// The same as of_key() of all keys of a partition.
  dot_clock of_partition(vnode_id where) const;
  /// What all owners have: every write with a time up to `settled`, and what `everywhere` returns for its vnode, which
  /// may be null.
  template <class Everywhere>
  void forget(timestamp settled, Everywhere everywhere) {
    forget_summaries([settled](const write_summary& x) { return x.time <= settled; });
    for (auto p = parts_.begin(); p != parts_.end();) {
      p->second.forget(settled, everywhere(p->first));
      p = p->second.empty() ? parts_.erase(p) : std::next(p);
    }
  }
  void forget(timestamp settled) {
    forget(settled, [](vnode_id) -> const dot_clock* { return nullptr; });
  }
  template <class Predicate>
  void forget_summaries(Predicate is_needless) {
    summaries_.erase(std::remove_if(summaries_.begin(), summaries_.end(), is_needless), summaries_.end());
  }
  /// Replaces the entries that are in `writes` by one summary per bucket, in all buckets or `only` in one.
  void summarize(const node_set& present, timestamp time, const std::map<vnode_id, dot_clock>& writes,
                 std::optional<bucket_id> only = {});
  /// Forgets what is in other buckets than these.
  template <class Predicate>
  void keep_buckets(Predicate exists) {
    forget_summaries([&exists](const write_summary& x) { return !exists(x.bucket); });
    for (auto p = parts_.begin(); p != parts_.end();)
      p = exists(p->first.bucket) ? std::next(p) : parts_.erase(p);
  }
  /// Drops each write that loses to another write of the same key. Siblings stay: a write does not always replace the
  /// writes that its predecessor replaced.
  void drop_overwritten();
  /// Drops the second entries of add_with_check().
  void drop_checks();
  /// Keeps less of each write, and then more writes than it was told, until it has no more bytes than that or cannot
  /// get smaller: who goes by it may wait for writes of other keys, and never misses any.
  void shrink(size_t bytes_max);

  /// The functions that return dots do not cover these.
  const std::vector<write_summary>& summaries() const { return summaries_; }
  session_marks& marks() { return marks_; }
  const session_marks& marks() const { return marks_; }

  bool empty() const { return parts_.empty() && summaries_.empty() && marks_.empty(); }
  size_t writes() const; ///< As far as they are told apart.
  /// Of the newest write; 0: there is none.
  timestamp newest() const;

  /// On disk and on the wire (past_encoding.cpp). Nothing at all: no bytes.
  std::string encode() const;
  /// @returns nothing if the bytes are malformed. Bounded work: linear in the input.
  static std::optional<past> decode(std::string_view bytes);
  /// Would they decode? Allocates nothing.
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
    std::vector<write> writes; // Sorted; each once.
    dot_clock rest;            // Of whatever keys.
    timestamp newest = 0;      // Of the rest.

    void add(const write& x);
    void add_rest(const dot_clock& dots, timestamp time);
    void drop_overwritten();
    void drop_checks();
    void drop_keys();
    void forget(timestamp settled, const dot_clock* everywhere);
    bool empty() const { return writes.empty() && rest.empty(); }
    /// The writes that have two entries, as (check entry, key entry).
    std::vector<std::pair<write, write>> checked() const;
    using range = std::pair<std::vector<write>::const_iterator, std::vector<write>::const_iterator>;
    range of_mark(uint32_t mark) const;
    void erase(const write& x);
  };

  class reader;

  void take_marks(const session_marks& other);
  /// The marks, and the summaries of one bucket.
  past common_to(bucket_id bucket) const;

  std::map<vnode_id, part> parts_;
  std::vector<write_summary> summaries_; // Sorted by bucket and members; each pair once.
  session_marks marks_;
};

/// Of encoded ones, empty for the most part. One that does not decode counts as nothing. What grows beyond those of
/// several sessions is shrunk.
std::string join_pasts(std::string_view a, std::string_view b);
timestamp newest_of_past(std::string_view bytes);

} // namespace crema::protocol
