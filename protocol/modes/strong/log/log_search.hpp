// The search for the longest log, after the disks of all in-sync owners were lost or given up. The primary asks every
// owner, and serves nothing until all have answered. A silent owner may have the last acknowledged write, so the
// search waits for it until an operator removes it.
#pragma once

#include "protocol/modes/strong/log/log_leader.hpp"
#include "protocol/modes/strong/roles.hpp"

#include <map>
#include <optional>
#include <set>

namespace crema::protocol::strong {

class log_search {
public:
  using send_fn = log_leader::send_fn;

  /// @param roles must be unsure(). @param holders the nodes that may have a copy.
  log_search(partition_roles roles, std::set<node_id> holders)
      : roles_(std::move(roles)), holders_(std::move(holders)) {}

  bool is_for(const partition_roles& roles, const std::set<node_id>& holders) const {
    return roles_ == roles && holders_ == holders;
  }
  void on_time(lease_instant now, const send_fn& send);
  void on_told(node_id from, const log_message& m);
  /// @param own log_copy::extent of this node.
  /// @returns roles whose primary has the longest log, or nothing while answers are missing.
  std::optional<partition_roles> proposed_roles(const log_message& own) const;

private:
  partition_roles roles_;
  std::set<node_id> holders_;
  std::map<node_id, log_message> told_;
  std::optional<lease_instant> asked_;
};

} // namespace crema::protocol::strong
