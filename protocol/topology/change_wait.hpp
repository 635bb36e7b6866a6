// The condition that a job waits for. It decides both when the job goes on (next_step) and what the status says.
#pragma once

#include "protocol/topology/topology_progress.hpp"

#include <optional>
#include <set>
#include <string>

namespace crema::protocol {

/// The members that cannot do their part of a job at the moment.
struct hindered_members {
  std::set<node_id> absent;       ///< Down or unfit.
  std::set<node_id> without_room; ///< They take no copies.
  std::set<node_id> slow;         ///< They cannot get in sync with a strong partition.
  std::set<node_id> damaged{};    ///< They have lost keys, so they may be unable to give a copy.
  std::set<node_id> unlinked{};   ///< `observer` reaches them only through another member.
  node_id observer{};

  bool is_empty() const {
    return absent.empty() && without_room.empty() && slow.empty() && damaged.empty() && unlinked.empty();
  }
};

struct change_wait {
  std::string what;             ///< Worded to follow "it waits".
  std::set<node_id> stalled_by; ///< The hindered members without which the wait does not end.
};

/// Nothing: the change of members or buckets can take its next step, or there is none.
std::optional<change_wait> wait_of_change(const ring& now, const topology_state& state,
                                          const hindered_members& hindered = {});

/// The absent members without which a joint change could complete, but not settle. Until it does, writes need their old
/// quorums too, and no other change can begin.
std::set<node_id> absent_former_owners(const ring& now, const std::set<node_id>& absent);

/// The hindered members that stall this change or a sharding job.
std::set<node_id> members_stalling_jobs(const ring& now, const topology_state& state, const hindered_members& hindered);

} // namespace crema::protocol
