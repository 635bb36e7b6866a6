// Seals and syncs the log entries of one shard in rounds, at the times that round_pace and sender_pace choose. Requests
// that arrive during a round share the next one, so each costs less as the load grows.
#pragma once

#include "actors/modes/strong/held_partitions.hpp"

namespace crema {

class write_rounds {
public:
  write_rounds(shard_context context, held_partitions& held) : context_(context), held_(held) {}

  void on_request(size_t bytes) { request_bytes_ += bytes; }
  /// Notes the writes that a backup has received, because they await the next sync.
  void on_entries(node_id from, const protocol::strong::log_message& m, const held_partition& x, lease_instant now);
  bool is_full() const { return request_bytes_ > round_bytes_max(); }

  // The steps of a flush, in their order.
  void collect();
  void on_written();
  bool wants_disk() const;
  void on_sync();
  void on_disk();
  void on_flush(lease_instant now);

  /// The time at which a delayed round or sync begins.
  std::optional<lease_instant> next_due() const;
  uint64_t count() const { return count_; }

private:
  /// A round of this size does not wait for the one before it. Its entry then needs no pieces on a link.
  static constexpr protocol::tunable<size_t> round_bytes_max{size_t{512} << 10, 100, 2000};

  bool is_under_way() const;
  bool has_unsynced() const;
  bool needs_fsync(const held_partition& x) const;

  shard_context context_;
  held_partitions& held_;
  protocol::strong::sender_pace sync_pace_;
  size_t request_bytes_ = 0; // Since the last round.
  lease_instant began_{};
  uint64_t count_ = 0;
};

} // namespace crema
