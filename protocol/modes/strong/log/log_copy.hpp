// One node's copy of a partition: its keys, and the log entries that produced them.
//
// Invariant: if two copies are whole and their logs end at the same position, they hold the same records.
//
// Entries that a dead primary had sent to some backups only may be missing in the log of the next one. It did not
// acknowledge them to anybody. So a backup that has them takes the keys that they changed from the new primary, and
// forgets them.
#pragma once

#include "protocol/data/vnode_losses.hpp"
#include "protocol/modes/strong/checks/recount.hpp"
#include "protocol/modes/strong/expiry/due_queue.hpp"
#include "protocol/modes/strong/log/recent_removals.hpp"
#include "protocol/modes/strong/partition_counts.hpp"
#include "protocol/modes/strong/transactions/transaction_records.hpp"

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::strong {

class log_copy {
public:
  /// @param saved the state from log_store::save, or empty for a new copy.
  /// @param has_all a new copy starts as whole, because the partition is new too.
  /// @param logged the ranges of entries that the store holds at startup. `replica` is the term.
  log_copy(log_store& store, std::string_view saved, bool has_all, const std::vector<dot_range>& logged);

  /// True if the copy holds exactly the result of its log. Only a whole copy can be in sync.
  bool whole() const { return has_whole_log() && lost_.empty(); }
  /// The same, apart from the lost records.
  bool has_whole_log() const { return stage_ == stage::whole; }
  /// The points of the records that damage has taken (lost_records.hpp).
  const key_ranges& lost() const { return lost_; }
  /// True if records are lost, and no log is left to check those of another replica. As a primary, such a copy could
  /// only wait for an operator.
  bool cannot_check_lost_records() const { return stage_ == stage::empty && !lost_.empty(); }
  /// To be called at the start. Begins to count a copy that has lost records, so that its catch-up can be checked.
  void take_losses(const vnode_losses& losses, size_t records_max = SIZE_MAX);
  bool is_counting() const { return first_count_.has_value(); }
  /// @pre is_counting()
  void count_some(size_t records_max);
  /// Replaces the records in `points`, which are then no longer lost, with those of `states` that lie there.
  void restore(const key_ranges& points, const std::vector<key_state>& states);
  /// Replaces a record in doubt with another one.
  void put_in_doubt(const key_state& x);
  /// Ends the damage with the records in doubt. @param held the counts of the store.
  void accept_records_in_doubt(const partition_counts& held);
  /// True if each record that is not lost is the result of an entry of this log or of `other`.
  bool is_explained_by(const log_runs& other) const {
    return has_whole_log() || (stage_ == stage::behind && other.contains(until_));
  }
  /// True if the machine has crashed while acknowledged entries may not have been on its disk. Such a copy must not
  /// lead.
  bool doubted() const { return doubted_; }
  void doubt() { doubted_ = true; }
  /// The copy has caught up with a primary, or no owner has a longer log.
  void trust();
  position last() const { return runs_.last(); }
  const log_runs& runs() const { return runs_; }
  /// Earlier entries are not in the log any more.
  position trimmed() const { return trimmed_; }
  recent_removals& removals() { return removals_; }
  /// True if a backup may answer reads that rely on this entry. The store does not show a page of a catch-up at once.
  bool is_readable_at(position committed) const {
    return whole() && !doubted_ && !has_unwritten_page_ && runs_.contains(committed);
  }
  /// The store shows all that was put.
  void on_written() {
    has_unwritten_page_ = false;
    transactions_.on_written();
  }
  uint64_t entries() const { return sizes_.size(); } ///< The number of entries in the log.
  uint64_t entries_upto(position at) const;          ///< The number of those up to `at`.
  /// The size of the log. Entries that were there at the start of the process count once load_log() has read them.
  uint64_t bytes() const { return bytes_; }
  /// Nobody asks for the replies of the entries up to this one. Their size is bare_bytes().
  position bare() const { return std::max(bare_, trimmed_); }
  uint64_t bare_bytes() const { return bare_bytes_; }
  uint64_t bytes_between(position after, position upto) const;
  /// The last entry that has to go for the log to have at most this size.
  position excess_over(uint64_t bytes_max) const;
  /// Visits the entries after `after`, and learns their sizes. @pre it is not trimmed there.
  void load_log(position after, const std::function<void(position at, std::string_view record)>& visit);
  /// Empty if the log lacks the entry.
  std::string record_at(position at) const;
  /// Visits the log after `after`, until `visit` returns false. @pre it is not trimmed there.
  void scan_log(position after, const std::function<bool(position at, std::string_view record)>& visit) const;

  due_queue& deadlines() { return deadlines_; }
  const due_queue& deadlines() const { return deadlines_; }
  transaction_records& transactions() { return transactions_; }
  const transaction_records& transactions() const { return transactions_; }
  /// The counts in the last entry, if it has any.
  const std::optional<partition_counts>& counts() const { return counts_; }
  /// The expected counts of the store, by of_checked_record(). Nothing: unknown, as in a catch-up or a flush.
  std::optional<partition_counts> stored_counts() const;
  /// True if the last page of a catch-up was refused, because the copy would have held less than the primary counts.
  /// Only a full copy is then asked for.
  bool is_short() const { return is_short_; }
  /// Lets a new primary try the catch-up again.
  void forget_shortfall() { is_short_ = false; }
  /// True between the two entries of a flush (flush_entries.hpp).
  bool has_flush_mark() const { return has_flush_mark_; }
  /// No later entry is a purge.
  position last_purge() const { return last_purge_; }

  /// The answer to log_message::ask.
  log_message extent() const;

  /// Declares this copy whole, because all in-sync copies are lost and no owner has more.
  void take_as_whole();

  /// The digest and size of a range of keys.
  struct summary {
    uint64_t digest = 0, keys = 0, bytes = 0;
  };
  /// Summarizes the range. With `keys_max`, stops there or near `bytes_max`, and sets the range's `to` and `last`.
  summary sum_up(key_range& range, uint64_t keys_max = UINT64_MAX, uint64_t bytes_max = UINT64_MAX) const;
  /// Marks the copy as damaged, so that it needs a full copy.
  void give_up();

  /// @pre the copy is whole, and the entry directly follows last().
  void append(const log_entry& x);
  void trim(position upto);
  /// Rewrites the entries up to this one without their replies. One call reads about `bytes_max`.
  void drop_replies(position upto, size_t bytes_max);
  /// A log that is kept for the change feed keeps its small replies, so that an entry is written only once. It stores
  /// bare(), so that a start need not read all of it. Older releases cannot read that.
  void set_kept_for_feed(bool is_kept);

  // Only a backup calls the following functions.
  /// Compares this log with the primary's. @returns the `place` message, without its vnode.
  log_message place_in(const log_message& lead);
  /// @returns false if the message does not continue this copy.
  bool take_entries(const log_message& m);
  /// @pre !is_counting()
  bool take_states(const log_message& m);
  /// The number of the last page that was applied in this round.
  uint64_t last_page(uint64_t round) const { return round == round_ ? page_ : 0; }

private:
  enum class stage : uint8_t {
    whole = 0,
    behind = 1,  ///< Keys may be as new as `until_`, and entries up to that are still to come.
    filling = 2, ///< The same, and keys after `filled_to_` are not here yet.
    empty = 3,   ///< Nothing is known.
  };
  void put(const key_state& x);
  void purge(position at);
  std::string last_record() const { return record_at(last()); }
  std::optional<std::vector<std::string>> keys_to_roll_back(position after) const;
  void log(position at, const std::string& record);
  bool has_gap(const log_message& states) const;
  bool follows_on(const log_message& states, bool may_cut) const;
  std::optional<partition_counts> received_with(const log_message& states, bool starts_over) const;
  bool ends_short(const log_message& states, bool starts_over, const partition_counts& received) const;
  void remove_log(position after, position upto);
  void set_size(position at, uint64_t size);
  void visit_in_doubt(const key_ranges& points, const std::function<void(const key_state&)>& visit) const;
  void forget_lost(const key_ranges& points);
  void save();

  log_store& store_;
  log_runs runs_;
  position trimmed_, last_purge_, bare_;
  std::deque<uint32_t> sizes_; // The size in bytes of each log entry after `trimmed_`.
  uint64_t bytes_ = 0, bare_bytes_ = 0;
  due_queue deadlines_;
  transaction_records transactions_;
  std::optional<partition_counts> counts_;
  std::optional<partition_counts> received_; // The keys and bytes in the store while the copy is not whole.
  std::optional<recount> first_count_;       // Until it ends, `received_` has only the changes since the start.
  bool is_short_ = false, has_unwritten_page_ = false, is_kept_for_feed_ = false;
  bool has_flush_mark_ = false, has_page_filter_ = false;
  stage stage_ = stage::empty;
  bool doubted_ = false;
  position until_;
  std::string filled_to_;
  key_ranges lost_;
  log_runs primary_runs_; // As the primary last described its log.
  uint64_t round_ = 0;    // The round of the last `place` message.
  bool may_cut_ = false;  // No page or entry has arrived in that round yet.
  uint64_t page_ = 0;
  recent_removals removals_;
};

} // namespace crema::protocol::strong
