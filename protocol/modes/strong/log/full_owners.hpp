// Which owners of a partition a primary leaves out because their disks are full, and whether it may add data.
//
// The tolerated level is that of the fullest of the `keep` emptiest owners in sync, so those are never left out. When
// all disks are full, all owners therefore stay in sync and commit the deletes.
//
// A dropped replica is sent only the removals that it misses, and catches up when it has room or the others are as
// full. If the log has been trimmed past its position, it drops its copy.
#pragma once

#include "commands/keyspace.hpp"
#include "protocol/link/disk_level.hpp"
#include "protocol/modes/strong/leases.hpp"
#include "protocol/modes/strong/roles.hpp"

#include <algorithm>
#include <set>
#include <vector>

namespace crema::protocol::strong {

struct disk_rule {
  const disk_view* disks = nullptr; ///< Null: no disk is full.
  size_t keep = 1;                  ///< The number of owners that must stay in sync.
};

class full_owners {
public:
  /// `owners` and `in_sync` outlive this.
  full_owners(const disk_rule& rule, const lease_view& leases, const std::set<node_id>& owners,
              const std::set<node_id>& in_sync, lease_instant now)
      : rooms_(rule.disks), disks_(rule.disks != nullptr && rule.disks->any_is_full() ? rule.disks : nullptr),
        owners_(owners), in_sync_(in_sync) {
    if (disks_ == nullptr)
      return;
    std::vector<disk_level> reachable;
    for (auto node : in_sync) {
      auto level = level_of(node);
      worst_ = std::max(worst_, level);
      if (level < disk_level::full)
        with_room_.insert(node);
      if (leases.may_count_on(node, now))
        reachable.push_back(level);
    }
    for (auto node : owners)
      if (level_of(node) < disk_level::full)
        owners_with_room_.insert(node);
    std::sort(reachable.begin(), reachable.end());
    needs_all_ =
        move_needs_all_owners(owners, rule.keep, [this](node_id x) { return level_of(x) >= disk_level::full; });
    if (rule.keep > 0 && rule.keep <= reachable.size())
      tolerated_ = std::max(reachable[rule.keep - 1], needs_all_ ? disk_level::full : disk_level::low);
  }

  disk_level level_of(node_id node) const { return disks_ != nullptr ? disks_->level_of(node) : disk_level::ample; }
  bool is_left_out(node_id node) const { return level_of(node) > tolerated_; }
  /// True if former owners may be dropped although this owner is not in sync.
  bool is_dispensable(node_id node) const { return !needs_all_ && is_left_out(node); }
  /// The owners in sync whose disks are not full.
  const std::set<node_id>& with_room() const { return disks_ != nullptr ? with_room_ : in_sync_; }
  const std::set<node_id>& owners_with_room() const { return disks_ != nullptr ? owners_with_room_ : owners_; }
  /// True if the partition takes data again as soon as the full owners have been left out.
  bool has_room_without_them() const { return tolerated_ < disk_level::full; }

  /// The space that commands may use now. The reserve of a full owner absorbs the writes until it is left out.
  commands::free_space space() const {
    using commands::free_space;
    if (worst_ == disk_level::exhausted)
      return free_space::none;
    return worst_ == disk_level::full && !has_room_without_them() ? free_space::reserve : free_space::enough;
  }

  /// True if every owner in sync has room for a write of this size. @param once_left_out ignores those that will be.
  bool fits(uint64_t bytes, bool once_left_out = false) const {
    return bytes <= small_write_bytes || rooms_ == nullptr || all_of(in_sync_, [&](node_id node) {
             return rooms_->fits(node, bytes) || (once_left_out && is_left_out(node));
           });
  }
  /// As fits(), but beside the writes that were admitted just before. The bytes then count as taken.
  bool claim(uint64_t bytes) const {
    return bytes <= small_write_bytes || rooms_ == nullptr || rooms_->claim(in_sync_, bytes);
  }

private:
  const disk_view* rooms_; // Null: every write fits.
  const disk_view* disks_; // Null: no disk is full.
  const std::set<node_id>&owners_, &in_sync_;
  std::set<node_id> owners_with_room_, with_room_;
  disk_level worst_ = disk_level::ample, tolerated_ = disk_level::exhausted;
  bool needs_all_ = false;
};

} // namespace crema::protocol::strong
