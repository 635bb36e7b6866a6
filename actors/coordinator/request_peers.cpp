#include "actors/coordinator/request_peers.hpp"

#include "protocol/topology/topology_progress.hpp"

#include <algorithm>

namespace crema {

request_peers::request_peers(env_ptr env, protocol::monotonic now) : env_(std::move(env)) {
  on_ring(env_->first_ring, now);
  on_epoch(env_->self, ring_->epoch);
  awaited_.begin(*ring_, env_->self, now);
  at(env_->self).usable = true;
  at(env_->self).why = {};
}

/// It may be linked before this actor knows the ring that names it.
request_peers::peer& request_peers::at(node_id node) {
  if (to_index(node) >= peers_.size())
    peers_.resize(to_index(node) + size_t{1});
  return peers_[to_index(node)];
}

void request_peers::on_ring(protocol::ring_ptr ring, protocol::monotonic now) {
  if (ring_)
    awaited_.on_ring(*ring_, *ring, now);
  ring_ = std::move(ring);
  preference_lists_.clear();
  distances_.on_ring(*ring_, env_->self);
  for (const auto& m : ring_->members)
    if (at(m.id).usable) // Its link stands already.
      awaited_.arrived(m.id);
}

request_peers::change request_peers::on_node(node_id node, bool usable, std::string why, link_loss loss) {
  auto& x = at(node);
  auto was = std::exchange(x.usable, usable);
  x.drained = x.drained && usable; // Its next process is another one.
  x.why = std::move(why);
  x.loss = loss;
  if (!usable && was)
    x.lost_at = env_->own_time();
  if (usable && !was)
    x.spare_deltas = {};
  if (usable && awaited_.arrived(node))
    return change::arrived;
  return !usable && was ? change::lost : change::none;
}

bool request_peers::is_down_for(node_id node, std::chrono::milliseconds span) const {
  const auto& x = (*this)[node];
  return !x.usable && !awaited_.include(node) && env_->own_time() >= x.lost_at.value_or(started_at_) + span;
}

void request_peers::on_epoch(node_id node, uint64_t epoch) {
  auto& known = at(node).epoch;
  known = std::max(known, epoch);
}

std::optional<node_id> request_peers::older_than(uint16_t version) const {
  for (const auto& m : ring_->members)
    if ((*this)[m.id].version < version)
      return m.id;
  return std::nullopt;
}

bool request_peers::reachable(node_id node) const {
  const auto& x = (*this)[node];
  return x.usable && !x.overloaded();
}

std::vector<bool> request_peers::reachable(const std::vector<node_id>& nodes) const {
  std::vector<bool> result(nodes.size());
  for (size_t i = 0; i < nodes.size(); ++i)
    result[i] = reachable(nodes[i]);
  return result;
}

protocol::monotonic request_peers::compare_paces() {
  constexpr auto slower_by = std::chrono::milliseconds{2};
  constexpr int slower_times = 4;
  auto pace_of = [this](const peer& x) { // A distant peer gets few reads, so its heartbeats know better.
    return std::max(x.half.value(), distances_.round_trip(static_cast<node_id>(&x - peers_.data())));
  };
  // This node needs no network: beside it all others would seem to be stragglers.
  auto best = protocol::monotonic::max();
  for (const auto& x : peers_)
    if (&x != &peers_[to_index(env_->self)] && x.usable && x.half.value().count() > 0)
      best = std::min(best, pace_of(x));
  protocol::monotonic longest{};
  for (auto& x : peers_) {
    x.is_straggler = x.is_late || (pace_of(x) / slower_times > best && pace_of(x) - slower_by > best);
    if (x.usable && !x.is_straggler)
      longest = std::max(longest, x.most.value());
  }
  return longest;
}

std::vector<node_id> request_peers::owners_of(partition_id partition, protocol::copies n) const {
  auto nodes = ring_->owners_of(partition, n);
  const auto& disks = env_->shared->disks;
  auto place = [this, &disks, any_is_full = disks.any_is_full()](node_id node) {
    const auto& x = (*this)[node];
    auto misses_writes = any_is_full && disks.level_of(node) == protocol::disk_level::exhausted;
    return std::tuple{misses_writes,
                      x.relayed,
                      x.drained,
                      x.is_late,
                      x.is_straggler,
                      node != env_->self,
                      distances_.rank(node),
                      turn_ > 0 ? (to_index(node) + turn_) % ring_->members.size() : 0};
  };
  for (size_t i = 1; i < nodes.size(); ++i) // A stable sort that allocates nothing.
    for (auto j = i; j > 0 && place(nodes[j]) < place(nodes[j - 1]); --j)
      std::swap(nodes[j], nodes[j - 1]);
  return nodes;
}

const std::vector<node_id>& request_peers::preference_list(partition_id partition, protocol::copies n) const {
  auto own_rows = n.of && ring_->keeps_rows_of(*n.of) ? n.of : std::nullopt; // Other buckets share their lists.
  auto [found, fresh] = preference_lists_.try_emplace({n.now, n.beside, partition, own_rows});
  if (fresh) {
    found->second = ring_->preference_list(partition, n);
    auto owners = static_cast<ptrdiff_t>(ring_->owners_of(partition, n).size());
    std::stable_partition(found->second.begin() + owners, found->second.end(),
                          [this](node_id node) { return !distances_.is_remote(node); });
    if (found->second.size() > nodes_max)
      found->second.resize(nodes_max);
  }
  return found->second;
}

bool request_peers::may_be_read_from_former(partition_id partition, const protocol::bucket& bucket) const {
  return protocol::may_be_read_from_former(*ring_, partition, bucket,
                                           [this](node_id node) { return (*this)[node].epoch; });
}

void request_peers::charge(node_id node, size_t bytes, size_t requests) {
  auto& x = at(node);
  x.bytes += bytes;
  x.requests += requests;
}

void request_peers::discharge(node_id node, size_t bytes) {
  auto& x = at(node);
  x.bytes -= bytes;
  --x.requests;
}

/// Each such delta keeps its request in the table, so all remote members together get the share of one peer.
bool request_peers::admit_spare_delta(node_id node, protocol::monotonic now) {
  auto& x = at(node);
  return x.requests * (distances_.remote_members() + 1) < requests_max() && x.spare_deltas.admit(x.bytes, now);
}

void request_peers::on_delta_answered(node_id node, size_t bytes, protocol::monotonic took) {
  auto& x = at(node);
  x.spare_deltas.on_answer(bytes, x.bytes, took > env_->config.write_timeout / 4);
}

void request_peers::set_incomplete(vnode_id vnode, node_id node, bool incomplete) {
  if (incomplete)
    incomplete_.emplace(vnode, node);
  else if (!incomplete_.empty())
    incomplete_.erase({vnode, node});
}

} // namespace crema
