#include "actors/modes/strong/catch_up_sender.hpp"

namespace crema {

void catch_up_sender::go_on() {
  if (!is_due())
    return;
  if (std::exchange(rates_epoch_, context_.ring().epoch) != context_.ring().epoch)
    share_rate();
  auto now = context_.env().own_time();
  auto wall_offset = std::chrono::microseconds{context_.env().wall_micros()} - now.time_since_epoch();
  turns_.run(now, [&](node_id to, vnode_id id, protocol::copy_window& window) -> size_t {
    auto* x = held_.find(id);
    if (x == nullptr || x->primary() == nullptr || x->store.has_unwritten())
      return 0; // A primary asks again at the next tick.
    window.set_wall_offset(wall_offset);
    auto bytes = x->primary()->leader().send_page(to, window, now, x->sender(context_));
    look_at(*x);
    return bytes;
  });
}

/// A node receives at most sync.mb_per_s_max. The ring tells which primaries send to it, and they share that evenly.
void catch_up_sender::share_rate() {
  struct senders {
    std::set<node_id> nodes;
    double partitions_of_node = 0, partitions_of_shard = 0;
  };
  const auto& ring = context_.ring();
  std::map<node_id, senders> by_receiver;
  for (const auto& [id, roles] : ring.roles)
    for (auto node : protocol::owners_to_be(ring, id)) {
      if (roles.in_sync.contains(node))
        continue;
      auto& x = by_receiver[node];
      x.nodes.insert(roles.primary);
      if (roles.primary != context_.env().self)
        continue;
      ++x.partitions_of_node;
      x.partitions_of_shard += context_.has_partition(id.partition) ? 1 : 0;
    }
  auto rate = static_cast<double>(uint64_t{context_.env().config.sync.mb_per_s_max} << 20);
  for (const auto& [node, x] : by_receiver)
    if (x.partitions_of_shard > 0)
      turns_.set_rate(node, rate / static_cast<double>(x.nodes.size()) * x.partitions_of_shard / x.partitions_of_node);
}

} // namespace crema
