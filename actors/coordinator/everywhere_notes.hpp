// Writes that all owners have, in buckets with sessions, until the members are told: many at once. Also those that own
// nothing of them, since their clients read them. Until then a session that reads such a write has to remember it.
//
// While a node coordinates only its own partitions, clients go to the owners of their keys. Members that share no
// partition with it then rarely read its writes, and are told less often.
#pragma once

#include "base/tunable.hpp"
#include "messages/replica.hpp"
#include "protocol/data/node_set.hpp"
#include "protocol/data/vnode_clocks.hpp"
#include "protocol/ring/ring.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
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
  bool empty() const { return notes_.empty() && for_others_.empty(); }
  /// To be called for each new ring, whose owners may lack the writes.
  void clear() {
    notes_.clear();
    for_others_.clear();
    partners_.clear();
  }
  /// A session has read such a write. To tell early costs writes some per cent, so it is done only then.
  void hurry() { hurried_ = true; }

  /// Calls `send(node, op)` once for each member and shard, if it is time.
  /// @param shards_of how many a node has; 0: it cannot be told.
  template <class Shards, class Send>
  void tell(const protocol::ring& ring, node_id self, std::chrono::nanoseconds now, Shards shards_of, Send send) {
    if (empty() || now < told_ + (hurried_ ? hurried_interval : interval))
      return;
    told_ = now;
    if (partners_.empty())
      divide_members(ring, self);
    auto tells_all = std::exchange(hurried_, false) || !lacking_.empty() || now >= told_all_ + others_interval();
    std::sort(notes_.begin(), notes_.end());
    clocks recent;
    for (const auto& [vnode, write] : notes_)
      recent.try_emplace(recent.end(), vnode)->second.add(write);
    notes_.clear();
    tell_members(partners_, recent, shards_of, send);
    if (others_.empty())
      return;
    for (const auto& [vnode, writes] : recent) {
      for_others_[vnode].join(writes);
      tells_all = tells_all || !ring.owns(self, vnode.partition, protocol::copies{UINT32_MAX});
    }
    if (tells_all) {
      told_all_ = now;
      tell_members(others_, std::exchange(for_others_, {}), shards_of, send);
    }
  }

private:
  using clocks = std::map<vnode_id, protocol::dot_clock>;
  static constexpr std::chrono::milliseconds interval{50}, hurried_interval{3};
  static constexpr protocol::tunable_time others_interval{std::chrono::milliseconds{1000}, 50, 200};

  void divide_members(const protocol::ring& ring, node_id self) {
    std::set<node_id> sharing{self};
    for (const auto* table : {&ring.owners, &ring.next})
      for (const auto& row : *table)
        if (contains(row, self))
          sharing.insert(row.begin(), row.end());
    others_.clear();
    for (const auto& m : ring.members)
      (sharing.contains(m.id) ? partners_ : others_).push_back(m.id);
  }

  template <class Shards, class Send>
  void tell_members(const std::vector<node_id>& members, const clocks& notes, Shards shards_of, Send send) const {
    std::map<size_t, std::map<size_t, replica_op>> by_shards; // Most nodes have the same number.
    for (auto member : members) {
      size_t shards = shards_of(member);
      if (shards == 0)
        continue;
      auto [ops, is_new] = by_shards.try_emplace(shards);
      if (is_new)
        ops->second = cut_for(notes, shards);
      for (const auto& [shard, op] : ops->second)
        send(member, op);
    }
  }

  std::map<size_t, replica_op> cut_for(const clocks& notes, size_t shards) const {
    std::map<size_t, replica_op> ops;
    for (const auto& [vnode, writes] : notes) {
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
  std::vector<node_id> partners_, others_; // The members that share a partition with this node, and the rest.
  clocks for_others_;
  std::chrono::nanoseconds told_{}, told_all_{};
  protocol::node_set lacking_;
  timestamp time_ = 0;
  bool hurried_ = false;
};

} // namespace crema
