// One replica's use table, and the messages that keep the tables of all owners alike. So the primary knows of follower
// reads, and its successor knows the hot keys. The messages are neither logged nor repeated: a lost one can only make
// the choice of a victim worse.
#pragma once

#include "protocol/modes/strong/eviction/use_table.hpp"
#include "protocol/modes/strong/log/log_leader.hpp"

#include <map>

namespace crema::protocol::strong {

/// The numbers are on the wire.
enum class use_event : uint8_t { used = 0, removed = 1, evicted = 2 };

class shared_uses {
public:
  /// Changes through this reference stay on this replica.
  use_table& table() { return table_; }
  void clear();
  /// @param now_ms counts only for a use.
  void record(use_event what, use_tag tag, uint64_t now_ms);

  // Without a budget or a policy, each replica notes a limited number of its reads per tick, in a small table. A budget
  // that is set later then finds the hot keys, and a busy partition pays next to nothing for that.
  /// Called on each such tick. @param share the partition gets this fraction of the limits.
  void allow_samples(size_t share);
  bool wants_sample() const { return samples_left_ > 0; }
  /// @param keys the number of keys in the partition. @pre wants_sample()
  void sample(use_tag tag, uint64_t keys, uint64_t now_ms);

  /// Sends the events since the last call to the other owners.
  void send_events(node_id self, const std::set<node_id>& owners, const log_leader::send_fn& send);
  /// Begins to copy the whole table to an owner that may have restarted.
  void copy_to(node_id owner);
  /// Sends the next rows of each such copy.
  void send_rows(size_t rows_max, const log_leader::send_fn& send);
  void on_message(const log_message& m);

  /// The entries of these rows of the table, for another owner or for the next start.
  std::string encode_rows(size_t first, size_t count) const;
  /// The entry of one key in the same form. Empty if it has none.
  std::string encode_use(use_tag tag) const;
  /// Keeps the higher count and the later time of each entry.
  void merge_rows(std::string_view entries);

  /// Any key may have been used until this time, because the bucket recorded only samples.
  uint64_t unrecorded_until_ms = 0;

private:
  void apply(use_event what, use_tag tag, uint64_t now_ms);

  use_table table_;
  std::string unsent_;
  uint64_t last_event_ms_ = 0;
  size_t samples_left_ = 0, sample_bytes_max_ = 0;
  std::map<node_id, size_t> next_rows_;
};

} // namespace crema::protocol::strong
