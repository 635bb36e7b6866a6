// What somebody has seen and others may still lack: the writes that a session has read or written, and those that the
// writer of a value had seen (docs/internals/causal.md). A write is left out as soon as all owners of its key have it:
// then nobody can miss it any more. So it is empty most of the time.
#pragma once

#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"

#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace crema::protocol {

class past {
public:
  void add(vnode_id where, std::string_view key, const dot& id, timestamp time);
  /// Adds a last-write-wins write with a second entry that holds more bits of its key's hash. Only such writes are
  /// known to have the same key, which drop_overwritten() relies on.
  void add_with_check(vnode_id where, std::string_view key, const dot& id, timestamp time);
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
    for (auto p = parts_.begin(); p != parts_.end();) {
      p->second.forget(settled, everywhere(p->first));
      p = p->second.empty() ? parts_.erase(p) : std::next(p);
    }
  }
  void forget(timestamp settled) {
    forget(settled, [](vnode_id) -> const dot_clock* { return nullptr; });
  }
  /// Forgets what is in other buckets than these.
  template <class Predicate>
  void keep_buckets(Predicate exists) {
    for (auto p = parts_.begin(); p != parts_.end();)
      p = exists(p->first.bucket) ? std::next(p) : parts_.erase(p);
  }
  /// Drops each write that loses to another write of the same key. Siblings stay: a write does not always replace the
  /// writes that its predecessor replaced.
  void drop_overwritten();
  /// Keeps less of each write, and then more writes than it was told, until it has no more bytes than that or cannot
  /// get smaller: who goes by it may wait for writes of other keys, and never misses any.
  void shrink(size_t bytes_max);

  bool empty() const { return parts_.empty(); }
  size_t writes() const; ///< As far as they are told apart.
  /// Of the newest write; 0: there is none.
  timestamp newest() const;

  /// On disk and on the wire (past_encoding.cpp). Nothing at all: no bytes.
  std::string encode() const;
  /// @returns nothing if the bytes are malformed. Bounded work: linear in the input.
  static std::optional<past> decode(std::string_view bytes);
  /// Would they decode? Allocates nothing.
  static bool is_valid(std::string_view bytes);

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

  std::map<vnode_id, part> parts_;
};

/// Of encoded ones, empty for the most part. One that does not decode counts as nothing. What grows beyond those of
/// several sessions is shrunk.
std::string join_pasts(std::string_view a, std::string_view b);
timestamp newest_of_past(std::string_view bytes);

} // namespace crema::protocol
