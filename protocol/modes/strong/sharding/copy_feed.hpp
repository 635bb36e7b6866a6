// Finds the records that the target of a sharding job needs: by a scan of the source's keys, and from each log entry
// that is sealed meanwhile. A page belongs to the partition of the key whose head names its tree.
//
// Invariant: for each key up to the scan's position, the target's copy of the key and of its pages differs from the
// source's store only in records that are in a backlog or in a batch.
#pragma once

#include "protocol/modes/strong/replica_parts.hpp"
#include "protocol/modes/strong/sharding/copy_backlog.hpp"

#include <map>
#include <vector>

namespace crema::protocol::strong {

class page_round;

class copy_feed {
public:
  copy_feed(replica_parts& replica, uint32_t shards)
      : replica_(replica), backlogs_(shards), known_trees_(replica.tree_ids) {}

  /// @pre the entry is not in the store yet. @returns the weight that it has added to the backlogs.
  size_t on_entry(const log_entry& entry, page_round& pages);
  /// The source has no garbage. It can learn this without an entry, from a sweep that finds none.
  void on_no_garbage() { shards_of_trees_.clear(); }

  bool has_scanned_all() const { return has_scanned_all_; }
  /// False at the end, and while the backlogs hold enough scanned keys.
  bool may_scan() const;
  /// True while clients create keys ahead of the scan faster than half of its pace, so that it might never end.
  bool is_outrun() const { return !has_scanned_all_ && created_ahead_ > lead_max() && !has_many_trees(); }
  /// Scans some keys. @param credit the bytes that may be read. It is reduced by those that are, unless is_outrun().
  void scan(int64_t& credit, bool has_garbage);

  /// True once a renamed collection has been renamed again, or deleted, before it was copied.
  bool has_lost_move() const { return has_lost_move_; }

  copy_backlog& backlog(size_t shard) { return backlogs_[shard]; }
  const copy_backlog& backlog(size_t shard) const { return backlogs_[shard]; }
  size_t memory_bytes() const;

private:
  static constexpr tunable<size_t> lead_max{size_t{1} << 20, 1000, 8000};

  bool has_many_trees() const;
  size_t shard_of(std::string_view key) const;
  bool is_tracked(const std::string& key) const { return has_scanned_all_ || key <= scanned_to_; }
  bool is_new(const std::string& tree) const;

  replica_parts& replica_;
  std::vector<copy_backlog> backlogs_;
  std::string scanned_to_;
  bool has_scanned_all_ = false, has_lost_move_ = false;
  size_t created_ahead_ = 0; // The weight of new keys beyond `scanned_to_`, less half of what was scanned since.
  /// The partitions of trees. An entry frees garbage without rewriting its head, so trees stay here while there is any.
  std::map<std::string, size_t> shards_of_trees_;
  uint64_t known_trees_; // replica_parts::tree_ids as of the last entry.
};

} // namespace crema::protocol::strong
