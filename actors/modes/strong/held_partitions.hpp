// The partitions of strong buckets that one shard holds, and which of them have work for its next flush.
#pragma once

#include "actors/modes/strong/strong_store.hpp"
#include "protocol/modes/strong/client_zone.hpp"
#include "protocol/modes/strong/partition.hpp"
#include "protocol/modes/strong/primary/round_pace.hpp"
#include "protocol/modes/strong/primary_spread.hpp"
#include "protocol/modes/strong/tick_schedule.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <map>
#include <memory>
#include <vector>

namespace crema {

struct held_partition {
  held_partition(shard_context context, vnode_id i) : id(i), store(context, i) {}
  /// Null unless this node leads the partition.
  protocol::strong::primary* primary() const { return partition->leading(); }
  bool has_blocked_clients() const { return primary() != nullptr && primary()->has_waiters(); }
  /// Tells the node the size of the partition, and takes its present share of the budget.
  void report_size(const node_env& env, bool is_tick = true) {
    std::optional<budget_board::replica_size> size;
    if (auto counts = partition->counts())
      size = budget_board::replica_size{counts->bytes, counts->keys, counts->expiring};
    if (size)
      size->offer = primary() != nullptr ? primary()->next_offer(is_tick) : protocol::victim_offer{};
    if (partition->stage() == protocol::bucket_stage::serving)
      partition->settings().budget = env.shared.write().budgets.report(id, std::move(size));
  }
  /// The same between ticks, when a partition without a budget pays nothing.
  void follow_budget(const node_env& env) {
    if (partition->settings().budget.bytes != 0)
      report_size(env, false);
  }
  /// Tells the gossiper whether it may offer this copy in a failover.
  void report_fitness(const node_env& env) {
    if (auto now = partition->copy().cannot_check_lost_records(); std::exchange(is_unable_to_lead, now) != now)
      env.shared.write().leases.set_unable_to_lead(id, now);
  }
  protocol::strong::log_leader::send_fn sender(shard_context context) const {
    return [context, this](node_id to, const protocol::strong::log_message& m) {
      if (!store.has_failed())
        context.send(to, id, m);
    };
  }

  vnode_id id;
  strong_store store;
  std::optional<protocol::strong::partition> partition;
  protocol::strong::tick_schedule::entry ticks;
  bool busy = false;              ///< It is in held_partitions::busy.
  bool in_round = false;          ///< It has written in the last round.
  bool has_waiters = false;       ///< It is counted as a partition with blocked clients.
  bool has_chores = false;        ///< It waits for a step of its chores.
  bool on_disk = false;           ///< Its record has been synced at least once.
  bool is_unable_to_lead = false; ///< As last reported.
};

struct held_partitions {
  held_partition* find(vnode_id id) const { return value_or(by_id, id, nullptr); }
  /// The next tick visits the partition.
  void note_event(held_partition& x) { ticks.on_event(x.id, x.ticks); }
  /// So does the next flush.
  void wake(held_partition& x) {
    note_event(x);
    if (!std::exchange(x.busy, true))
      busy.push_back(&x);
  }

  std::map<vnode_id, std::unique_ptr<held_partition>> all;
  boost::unordered_flat_map<vnode_id, held_partition*, std::hash<vnode_id>> by_id; ///< A faster index of `all`.
  std::vector<held_partition*> busy; ///< These have collected something, or await something.
  protocol::strong::tick_schedule ticks;
  std::map<bucket_id, protocol::strong::request_origins> origins;
  protocol::strong::primary_spread spread;
  std::map<bucket_id, protocol::strong::client_zone> client_zones;
  protocol::strong::round_pace pace;
  uint64_t unsealed_units = 0; ///< The work of the requests whose changes are in open entries.
};

/// Sends a message between primaries. It is dropped if the partition has no primary yet.
inline void send_to_primary(shard_context context, vnode_id partition, const protocol::strong::log_message& m) {
  const auto& all = context.ring().roles;
  if (auto roles = all.find(partition); roles != all.end())
    context.send(roles->second.primary, partition, m);
}

inline protocol::strong::wall_time wall_time_of(const node_env& env) {
  auto confirmed = env.time_is_confirmed();
  return {env.wall_ms(), confirmed};
}

} // namespace crema
