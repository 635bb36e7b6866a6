// Writes that all owners have, in buckets with sessions, until the members are told: many at once. Also those that own
// nothing of them, since their clients read them. Until then a session that reads such a write has to remember it.
#pragma once

#include "messages/replica.hpp"
#include "protocol/data/node_set.hpp"
#include "protocol/data/vnode_clocks.hpp"
#include "protocol/ring/ring.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

namespace crema {

class everywhere_notes {
public:
  void add(vnode_id vnode, const dot& write) { notes_.emplace_back(vnode, write); }
  /// For a write that absent members lack, as in present_writes::add(). Such notes need an instance of their own.
  void add(vnode_id vnode, const dot& write, const protocol::node_set& lacking, timestamp time) {
    if (notes_.empty())
      lacking_ = {};
    lacking_.join(lacking);
    time_ = std::max(time_, time);
    add(vnode, write);
  }
  bool empty() const { return notes_.empty(); }
  /// What was true of other owners.
  void clear() { notes_.clear(); }
  /// A session has read such a write. To tell early costs writes some per cent, so it is done only then.
  void hurry() { hurried_ = true; }

  /// Calls `send(node, op)` once for each member and shard, if it is time.
  /// @param shards_of how many a node has; 0: it cannot be told.
  template <class Shards, class Send>
  void tell(const protocol::ring& ring, std::chrono::nanoseconds now, Shards shards_of, Send send) {
    if (notes_.empty() || now < told_ + (hurried_ ? hurried_interval : interval))
      return;
    told_ = now;
    hurried_ = false;
    std::sort(notes_.begin(), notes_.end());
    std::map<size_t, std::map<size_t, replica_op>> by_shards; // Most nodes have the same number.
    for (const auto& member : ring.members) {
      size_t shards = shards_of(member.id);
      if (shards == 0)
        continue;
      auto [ops, is_new] = by_shards.try_emplace(shards);
      if (is_new)
        ops->second = cut_for(shards);
      for (const auto& [shard, op] : ops->second)
        send(member.id, op);
    }
    notes_.clear();
  }

private:
  static constexpr std::chrono::milliseconds interval{50}, hurried_interval{3};

  std::map<size_t, replica_op> cut_for(size_t shards) const {
    std::map<size_t, replica_op> ops;
    for (auto note = notes_.begin(); note != notes_.end();) {
      auto vnode = note->first;
      protocol::dot_clock writes;
      for (; note != notes_.end() && note->first == vnode; ++note)
        writes.add(note->second);
      auto& op = ops[vnode.partition % shards];
      op.what = replica_op::kind::everywhere;
      op.partition = vnode.partition;
      op.has_context = !lacking_.empty();
      op.context = lacking_.bytes();
      op.time = time_;
      protocol::append_clock(op.data, vnode, writes);
    }
    return ops;
  }

  std::vector<std::pair<vnode_id, dot>> notes_;
  std::chrono::nanoseconds told_{};
  protocol::node_set lacking_;
  timestamp time_ = 0;
  bool hurried_ = false;
};

} // namespace crema
