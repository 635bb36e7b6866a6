// A primary's requests for its lost records (lost_records.hpp), until it has them all.
//
// They stall if the only other copy of a record was overwritten by an entry that this primary lacks. That replica's log
// then continues this one, so it has every committed entry, and can lead in its place. If they stall for
// another reason, a record_pool takes over.
#pragma once

#include "protocol/modes/strong/log/lost_records.hpp"
#include "protocol/modes/strong/log/record_pool.hpp"

namespace crema::protocol::strong {

class record_fetch {
public:
  using send_fn = log_leader::send_fn;

  /// @param replica outlives it.
  record_fetch(replica_parts& replica, lease_instant now) : replica_(replica), own_(replica.copy), next_round_(now) {}

  void on_time(lease_instant now, const send_fn& send) {
    if (own_.whole() || now < next_round_)
      return;
    next_round_ = now + log_leader::ask_again();
    if (std::exchange(has_stalled_, true) && !pool_)
      pool_.emplace(replica_);
    for (auto node : replica_.place.holders)
      if (node != replica_.self)
        send(node, ask_for_lost_records(own_));
  }

  /// @returns true if records were stored.
  bool on_answer(node_id from, const log_message& m, lease_instant now, const send_fn& send) {
    if (m.what == log_message::kind::pooled)
      return pool_ && pool_->on_answer(from, m, send);
    if (!take_lost_records(own_, m)) {
      if (m.at == own_.last() && own_.last() < m.until && !longer_)
        longer_ = {from, now};
      if (pool_ && !longer_ && !has_successor_in_sync())
        pool_->on_fruitless_fetch(from, m.at, send);
      return false;
    }
    longer_.reset();
    pool_.reset();
    has_stalled_ = false;
    next_round_ = now + log_leader::ask_again();
    if (!own_.whole())
      send(from, ask_for_lost_records(own_));
    return true;
  }

  /// The node may have another disk now.
  void on_link(node_id node) {
    if (longer_ && longer_->node == node)
      longer_.reset();
    if (replica_.place.holders.contains(node))
      pool_.reset();
  }

  bool has_chores() const { return pool_ && pool_->has_work(); }
  /// @returns true if the copy has changed.
  bool do_chores() { return has_chores() && pool_->step(); }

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

  /// Such a replica takes over, and may have all the records although it can give none of them to this log.
  bool has_successor_in_sync() const {
    return any_of(replica_.place.roles.in_sync, [this](node_id x) { return replica_.is_successor(x); });
  }

  replica_parts& replica_;
  log_copy& own_;
  lease_instant next_round_;
  std::optional<longer_log> longer_;
  bool has_stalled_ = false; // No record has come since the last round.
  std::optional<record_pool> pool_;
};

} // namespace crema::protocol::strong
