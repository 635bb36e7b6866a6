// The replica of one (bucket, partition): its clock, and the rules by which writes enter it
// (docs/internals/eventual.md; spec.py, class Replica). It does no I/O: all effects of one call go to a `sink`, which
// stores them in one atomic batch.
//
// The invariant everything rests on: a dot is in the clock if and only if its effect is in the state of its key.
#pragma once

#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/data/object.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

namespace convergent {
class stored_key;
} // namespace convergent

/// The new state of a convergent key.
struct object_update {
  std::string_view object; ///< Empty: the key holds nothing.
  std::string_view delta;  ///< The write that led to it. Empty for a page of catch-up.
  bool is_whole = true;    ///< False: the store is to merge the delta, which gives `object` before it was stripped.
};

/// Receives the effects of a vnode. storage/ implements it as a batch that is written atomically.
class vnode_sink {
public:
  virtual ~vnode_sink() = default;
  /// Joins `operand` (an encoded object) into the state of `key`. Blind: nothing is read.
  virtual void merge(vnode_id vnode, std::string_view key, std::string_view operand) = 0;
  /// Overwrites `key` without a join. The caller must know that the key has not been written since it was read.
  virtual void replace(vnode_id vnode, std::string_view key, std::string_view object) = 0;
  virtual void update(vnode_id vnode, std::string_view key, const object_update& x) {
    x.is_whole ? replace(vnode, key, x.object) : merge(vnode, key, x.delta);
  }
  /// Remembers which key `d` wrote, until the dot is stable. On restart the clock is read back from here.
  virtual void log(vnode_id vnode, const dot& d, std::string_view key) = 0;
  /// Queues `key` for cleanup at `due`, when it may hold only a tombstone, an expired value or a remove's context.
  virtual void add_due(vnode_id vnode, timestamp due, std::string_view key) = 0;
  /// Queues the removal of a value's past. That is not urgent, because the past only takes some bytes.
  virtual void add_due_past(vnode_id vnode, timestamp due, std::string_view key) { add_due(vnode, due, key); }
};

/// One new write, before it has a dot.
struct write_intent {
  std::string_view key;
  bool remove = false;                ///< A tombstone (lww) or a value-less delta (siblings).
  std::string_view value;             ///< Ignored if `remove`.
  expiry_ms expires_at = 0;           ///< Ignored if `remove`.
  const dot_clock* context = nullptr; ///< Siblings only: the dots that the write replaces; null: none.
  std::string_view past{};            ///< The writer's causal dependencies, encoded (past.hpp).
  bool for_sessions = false;          ///< A remove keeps its dot, so that readers can depend on it.
  write_place amends{};               ///< lww only: the write that this one amends or removes. Time 0: none.
  /// Siblings only: the values that get `expires_at`. The write then adds and replaces nothing.
  std::vector<sibling_view> amended_siblings{};
};

/// A new write to a crdt bucket, before it has a dot.
struct convergent_write {
  std::string_view key, intent;
  std::string_view past{};
  bool for_sessions = false;
  bool is_temporary = false; ///< The vnode stands in for an owner.
  uint64_t horizon_ms = 0;   ///< Set for a purge: all owners have all writes from before this time.
};

/// One key in catch-up: the state of the key at a complete replica, and the dots of that key the receiver lacked.
struct key_page {
  std::string key; ///< Empty: the dots name lost writes, which no replica has (vnode::close).
  /// Encoded, as by vnode::expanded(). Empty: there is no register. A siblings object is never empty, as it has `seen`.
  std::string object;
  std::vector<dot> dots;
};

/// The result of examining a key whose due entry has come up.
struct cleanup {
  bool erase = false;                 ///< The key holds nothing that any read or late write needs: remove it.
  std::optional<std::string> replace; ///< Otherwise, if set: the key's new object.
  bool settled = false;               ///< The due entry has served its purpose: remove it.
  bool past_stays = false;            ///< The entry stays only for a past that is still needed.
  bool expired = false;               ///< The last value of the key is removed because it has expired.
  std::vector<timestamp> due_again{}; ///< New due entries for the key.
};

class vnode {
public:
  /// @param id the vnode's place in the store.
  /// @param self the id that names this replica's own writes.
  /// @param clock what the stored state reflects.
  /// @param counter the highest counter that `self` ever gave in this vnode. It exceeds the clock's if a temporary
  /// vnode was dropped and is created again.
  vnode(vnode_id id, conflict_rule rule, replica_id self, dot_clock clock, uint64_t counter = 0);

  /// Gives the next dot to a new write and applies it.
  /// @param time a hybrid timestamp above all given before: counters of one id are given out in timestamp order.
  /// @returns the delta, for the other owners.
  struct given {
    dot id;
    std::string delta;
  };
  given give(const write_intent& write, timestamp time, vnode_sink& sink);

  /// This replica's verdict on the values that a quorum has read, before it amends them. An older copy that is stored
  /// here does not count, whether or not it has expired.
  enum class standing : uint8_t {
    current,  ///< The values may be amended.
    unknown,  ///< lww: the key holds nothing, and the write that was read has not arrived. Another owner has to decide.
    replaced, ///< The stored object has a newer write that replaces a value, or under which it has expired.
    gone,     ///< A value has expired as it was read, or its register has been purged.
  };
  /// @param read a register, or siblings. @param stored the key's object, with the effects of all writes in the clock.
  /// @pre Both are well-formed, and `read` is not empty.
  standing standing_of(std::string_view read, std::string_view stored, uint64_t now_ms) const;

  /// True if `delta` is a well-formed delta of this vnode's kind for the dot `id`. Deltas are merged without reading,
  /// so this is their last check, and a malformed one would make its key unreadable.
  bool accepts(const dot& id, std::string_view delta) const;

  /// Applies a delta made elsewhere. Idempotent.
  /// @returns false if nothing was done: its dot was known already, or the delta is not one that accepts() accepts.
  bool apply(const dot& id, std::string_view key, std::string_view delta, vnode_sink& sink);

  /// Applies one page of catch-up: state and dots together. A malformed page, and one that would break the invariant
  /// (it has a sibling or register whose dot is neither ours nor among its dots), is refused as a whole.
  /// @returns the number of dots that were new; 0: nothing was done.
  /// @param stored the key, which only a crdt bucket needs.
  size_t apply_page(const key_page& page, vnode_sink& sink, convergent::stored_key* stored = nullptr);

  // The counterparts for crdt buckets. `stored` has all writes in the clock. If it throws, the call has no effect.
  /// @returns nothing, and does nothing, if the intent or the object is malformed, or if a purge finds nothing.
  std::optional<given> give_convergent(const convergent_write& write, convergent::stored_key& stored, timestamp time,
                                       vnode_sink& sink);
  /// @pre accepts(id, delta)
  bool apply_convergent(const dot& id, std::string_view key, std::string_view delta, convergent::stored_key& stored,
                        vnode_sink& sink);
  /// @param object may also be a part, or empty.
  bool adopt_convergent(std::string_view key, std::string_view object, convergent::stored_key& stored,
                        vnode_sink& sink) const;
  /// Commits the rows of a large key, so the caller has to store the result at once.
  cleanup clean_convergent(convergent::stored_key& stored, timestamp due, timestamp horizon, uint64_t expired_ms,
                           timestamp settled) const;
  /// The write that removes a convergent key's expired content, or the expiry of an empty key. Empty: none is needed.
  std::string purge_intent(const convergent::stored_key& stored, uint64_t expired_ms) const;

  /// Adds lost dots to the clock as writes without effect. They are logged under the empty key, so that catch-up passes
  /// them on. This replica's own dots are skipped. @returns the number of dots that were new.
  size_t close(const dot_clock& lost, vnode_sink& sink);

  /// Stores a complete peer's object in a copy of that peer's vnode. The clock does not change: the copy gets its clock
  /// when it is whole. @returns false, and does nothing, if the bytes are malformed.
  bool adopt(std::string_view key, std::string_view object, vnode_sink& sink) const;

  /// Joins a key's stored object with that of another replica, which has `their_clock`. Empty bytes mean no object. A
  /// value that only one side has is dropped if the other side knows its dot. Call take_clock() after all keys of both
  /// replicas are joined. Until then the data matches neither clock.
  /// @returns nothing if the bytes are malformed.
  std::optional<std::string> joined(std::string_view mine, std::string_view theirs, const dot_clock& their_clock) const;
  void take_clock(const dot_clock& their_clock) { clock_.join(their_clock); }

  /// Decides which parts of a key can be removed when its entry for `due` comes up (docs/internals/eventual.md,
  /// "Deletes").
  /// @param horizon all owners know every dot with a time up to this one, and no further such dot can arrive.
  /// @param expired_ms values that expire at or before this are expired for every node. For siblings, every amendment
  /// that was made before this time must have arrived too, because a removed sibling counts as replaced.
  /// @param settled every write of any vnode with a time up to this one has reached all its owners.
  cleanup clean(std::string_view stored, timestamp due, timestamp horizon, uint64_t expired_ms,
                timestamp settled = 0) const;

  /// The times of the due entries that a stored object needs. 0 stands for no particular time.
  std::set<timestamp> due_times(std::string_view stored) const;

  /// Drops the bytes of values that have expired by `now_ms`, but keeps their dots and times for an absent member. They
  /// then count as expired on every clock. @returns nothing if there are no such values.
  std::optional<std::string> emptied(std::string_view stored, uint64_t now_ms) const;

  /// The answer to a coordinator's read: an lww register as stored, and other objects expanded by the clock.
  /// Empty bytes mean no object. @returns nothing if the bytes are malformed.
  /// @param unwritten dots in the clock whose effects are not in the store yet, or null. The reader has not seen these
  /// writes, so they are left out of its context.
  /// @param with_periods as in convergent::expand().
  std::optional<std::string> expanded(std::string_view stored, const dot_clock* unwritten = nullptr,
                                      bool with_periods = false) const;
  /// The digest of stored bytes. @returns nothing if the bytes are malformed.
  std::optional<uint64_t> digest(std::string_view stored) const;
  /// Number of siblings in stored bytes; 0 or 1 for lww and crdt.
  size_t sibling_count(std::string_view stored) const;

  /// The vnode's place in the store.
  vnode_id id() const { return id_; }
  conflict_rule rule() const { return rule_; }
  const dot_clock& clock() const { return clock_; }
  /// The highest counter that was ever given under the own id.
  uint64_t counter() const { return std::max(counter_, clock_.highest(self_)); }

private:
  bool nameable(const dot& d) const;
  void enter(const dot& id, std::string_view key, std::string_view delta, vnode_sink& sink);
  std::optional<std::string> page_operand(const key_page& page, const dot_clock& arriving) const;

  // vnode_convergent.cpp
  uint64_t first_continued_counter(bool is_temporary) const;
  size_t apply_convergent_page(const key_page& page, const dot_clock& arriving, convergent::stored_key& stored,
                               vnode_sink& sink);
  bool enter_convergent(const dot& id, std::string_view key, std::string_view delta, std::string_view loaded,
                        convergent::stored_key& stored, vnode_sink& sink);
  void store_convergent(std::string_view key, convergent::stored_key& stored, vnode_sink& sink) const;
  void add_convergent_dues(std::string_view key, std::string_view object, vnode_sink& sink) const;
  std::optional<std::string> joined_convergent(std::string_view mine, std::string_view theirs,
                                               const dot_clock& their_clock) const;
  std::optional<std::string> expanded_convergent(std::string_view stored, const dot_clock* unwritten,
                                                 bool with_periods) const;

  vnode_id id_;
  conflict_rule rule_;
  replica_id self_;
  dot_clock clock_;
  uint64_t counter_;
  uint64_t counter_at_start_ = counter();
};

} // namespace crema::protocol
