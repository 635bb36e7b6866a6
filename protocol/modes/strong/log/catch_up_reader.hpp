// Reads the pages that bring one owner up to date, without waiting for it to confirm the earlier ones.
//
//   range page     the next keys of a full copy, or the next of the records that the owner has lost
//   log page       the next entries of the log, with the present state of the keys that they changed
//   removals page  only the removed keys, for an owner whose disk is full
//
// Invariant: once the owner has applied the pages in order, each key that it has been sent is at least as new as
// sent().
//
// Log pages alternate with the range pages of a full copy, and leave out the keys that a later range will carry. So the
// primary can trim its log during a copy of any length.
#pragma once

#include "protocol/log_limits.hpp"
#include "protocol/modes/strong/log/log_copy.hpp"

#include <set>

namespace crema::protocol::strong {

class catch_up_reader {
public:
  using settled_fn = std::function<bool(uint64_t client, uint64_t number)>;
  struct page {
    log_message message;
    size_t bytes = 0;
    bool is_last = false; ///< The owner's copy is whole with it, and new entries can follow.
  };

  /// @param place the owner's answer. Without `at`, a full copy begins.
  /// @param is_settled if set, it names the replies whose text is left out. All references outlive the reader.
  catch_up_reader(const log_copy& copy, log_store& store, const log_limits& limits, const settled_fn& is_settled,
                  const log_message& place);

  /// The end of the owner's log after all pages so far.
  position sent() const { return sent_; }
  bool has_ranges_left() const { return filled_to_ || !lost_.empty(); }
  /// True if the rest of the log was written during the catch-up.
  bool has_only_new_entries_left() const { return began_ <= sent_; }
  bool log_is_next() const;
  /// True if the owner has been sent all removals, and lacks at most a page of other data.
  bool needs_little() const;

  // A page ends with the key or entry that exceeds `bytes_max`. @pre the log is not trimmed beyond sent().
  page read_range(size_t bytes_max);
  /// @param bytes_max SIZE_MAX reads the whole rest.
  page read_log(size_t bytes_max);
  /// The owner's log does not advance with this page, so log pages send these keys again.
  /// @returns nothing if the owner has missed a flush, and should drop its copy.
  std::optional<page> read_removals(size_t bytes_max);

private:
  page begin_page();
  void add_state(page& x, const std::string& key);
  bool is_to_be_sent(const std::string& key);
  std::string record_to_send(std::string_view record, std::optional<log_record> decoded) const;

  const log_copy& copy_;
  log_store& store_;
  const log_limits& limits_;
  const settled_fn& is_settled_;
  bool alternates_;                      // The owner takes log pages during a full copy.
  bool starts_over_;                     // The next page makes the owner drop its copy.
  std::vector<std::string> rolled_back_; // The keys of entries that only the owner has. The first page carries them.
  std::optional<std::string> filled_to_; // The last key that a full copy has sent.
  key_ranges lost_;                      // The owner's lost records that are still to be sent.
  position began_, sent_;
  position log_due_; // The end of the log at the last range page. The next one waits until that has been sent.
  std::set<std::string> fresh_keys_; // These were sent as of `fresh_upto_` or later, so older entries omit them.
  size_t fresh_bytes_ = 0;
  position fresh_upto_;
  position sifted_;           // The removals up to here have been sent,
  size_t withheld_bytes_ = 0; // without this much other data.
};

} // namespace crema::protocol::strong
