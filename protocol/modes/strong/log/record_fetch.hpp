// A primary's requests for its lost records (lost_records.hpp), until it has them all.
//
// They stall if the only other copy of a record was overwritten by an entry that this primary lacks. That replica's log
// then continues this one, so it has every committed entry, and can lead in its place.
#pragma once

#include "protocol/modes/strong/log/log_leader.hpp"
#include "protocol/modes/strong/log/lost_records.hpp"

namespace crema::protocol::strong {

class record_fetch {
public:
  using send_fn = log_leader::send_fn;

  /// @param own outlives it.
  record_fetch(log_copy& own, lease_instant now) : own_(own), next_round_(now) {}

  void on_time(const std::set<node_id>& holders, node_id self, lease_instant now, const send_fn& send) {
    if (own_.whole() || now < next_round_)
      return;
    next_round_ = now + log_leader::ask_again();
    for (auto node : holders)
      if (node != self)
        send(node, ask_for_lost_records(own_));
  }

  /// @returns true if records were stored.
  bool on_answer(node_id from, const log_message& m, lease_instant now, const send_fn& send) {
    if (!take_lost_records(own_, m)) {
      if (m.at == own_.last() && own_.last() < m.until && !longer_)
        longer_ = {from, now};
      return false;
    }
    longer_.reset();
    next_round_ = now + log_leader::ask_again();
    if (!own_.whole())
      send(from, ask_for_lost_records(own_));
    return true;
  }

  /// The node may have another disk now.
  void on_link(node_id node) {
    if (longer_ && longer_->node == node)
      longer_.reset();
  }

  /// The replica with a longer log, once the others have had their time to answer. Its further entries were never
  /// acknowledged, so it comes last.
  std::optional<node_id> successor(lease_instant now) const {
    constexpr int rounds = 5;
    return longer_ && now > longer_->since + rounds * log_leader::ask_again() ? std::optional{longer_->node}
                                                                              : std::nullopt;
  }

private:
  struct longer_log {
    node_id node;
    lease_instant since;
  };

  log_copy& own_;
  lease_instant next_round_;
  std::optional<longer_log> longer_;
};

} // namespace crema::protocol::strong
