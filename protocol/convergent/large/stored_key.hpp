// A convergent key as one replica stores it. A small key is one record, which is its object. A large key has a head
// (large_head.hpp) and a row per member (rows.hpp). The rules need not tell them apart: they load the slots that they
// may change as an object, compute its successor, and save that.
//
// Invariant: the head's counts, groups and index describe exactly the rows that were committed with it.
#pragma once

#include "protocol/convergent/large/journal.hpp"

namespace crema::protocol::convergent {

struct selection;

struct key_surroundings {
  row_store* rows = nullptr; ///< Null: the key is not large, and does not become so.
  uint64_t now_ms = 0;
  bool uses_periods = false; ///< All members know periods, final runs and large keys.
};

/// The object for which a record stands. Throws damaged_rows.
std::string whole_of(std::string_view record, const row_scanner& scan);
/// Begins an encoding with the fields and slots of a head.
slot_writer begin_from(std::string_view head, form what, std::string_view summary = {});

/// An instance serves one change. Its functions throw damaged_rows, and what the row_store and the pacing throw.
class stored_key {
public:
  /// A key is large once its members take more than this, and until they take less than half of it.
  static constexpr tunable<size_t> inline_bytes_max{4096, 20, 150};

  explicit stored_key(std::string record, key_surroundings where = {});

  const std::string& record() const { return record_; }
  const key_surroundings& where() const { return where_; }
  bool is_large() const { return head_.has_value(); }

  // Reading (stored_key_read.cpp).
  std::string whole() const { return whole_of(record_, rows_.scanner()); }
  /// As excerpt() in read.hpp. @param seed for commands that choose at random.
  std::optional<std::string> excerpt(std::string_view encoded_selection, uint64_t seed = 0);
  /// What a replica needs that lacks these writes of the key: a part, or the whole object.
  /// @param base the writes that it must have for a part to be enough.
  std::string changes_by(const dot_clock& writes, const dot_clock& base) const;
  /// The only members whose visible state these writes can have changed. Nothing: the journal does not tell, or members
  /// have expired.
  std::optional<std::set<std::string>> members_changed_by(const dot_clock& writes) const;
  /// True if some but not all members have expired since the last save(), so that excerpts are of no use.
  bool needs_recount() const;

  // Choosing the slots to change (stored_key.cpp). The periods and the string are always among them.
  /// Those that a join with this intent, delta, part or peer's object can change. @param clock the vnode's.
  void select_for(std::string_view other, const dot_clock& clock, bool is_from_peer);
  /// Some of those that wait for cleaning.
  void select_untidy(size_t count);
  /// Some of those that have items to remove. @returns true if there may be more.
  bool select_removable(uint64_t horizon_ms, size_t count);
  /// The selected slots as an object.
  const std::string& load();
  size_t selected_count() const { return selected_.size(); }
  bool has_items_in_rows() const { return head_ && !head_->groups.all.empty(); }

  // Writing (stored_key_save.cpp).
  /// Replaces what was loaded, which gives a new record(). @param clock the vnode's, without the new `writes`.
  void save(std::string object, const dot_clock& writes = {}, const dot_clock& clock = {});
  /// Replaces the key by a peer's stored object, or the slots of a peer's part.
  void overwrite(std::string_view copy);
  /// Writes the rows. The caller stores record() in the same batch.
  void commit() { rows_.commit(); }

private:
  enum class extent : uint8_t { selected, everything, replaced };
  using slot_changes = std::vector<std::pair<encoded_slot, encoded_slot>>; // Before and after.

  void select_covered(dot_clock context, const dot_clock& clock, bool is_from_peer);
  void add_rows(const slot_names& names, slot_writer& out) const;
  slot_names named_by(const selection& wanted) const;
  bool save_in_place(const std::string& object, const slot_changes& changes);
  std::string with_other_slots(const std::string& object) const;
  void rebuild(std::string object);
  void save_head(std::string_view object);

  std::string record_, loaded_;
  key_surroundings where_;
  row_changes rows_;
  std::optional<large_head> head_;
  extent extent_ = extent::selected;
  slot_names selected_, dequeued_;
  journal_entry entry_;
};

/// True if the members of an object take more than stored_key::inline_bytes_max.
bool needs_rows(std::string_view object);
/// The writes that a replica must have before it joins this part. Nothing: it is malformed.
std::optional<dot_clock> base_of_part(std::string_view part);
/// Makes an object of a part. The slots that it does not cover come from `own`, on which its sender agrees.
std::string completed_part(std::string_view part, std::string_view own);

} // namespace crema::protocol::convergent
