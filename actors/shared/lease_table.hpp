// The leases between this node and others, for all its actors: the gossiper keeps them up to date, replicas look at
// them before they answer.
#pragma once

#include "protocol/modes/strong/leases.hpp"
#include "protocol/ring/ring.hpp"

#include <algorithm>
#include <cassert>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

namespace crema {

class lease_table final : public protocol::strong::lease_view {
public:
  /// @param directory the id of this node's data directory.
  /// @param replicas how many there are, and have the ring of `epoch`.
  void begin(node_id self, uint64_t directory, uint64_t epoch, lease_instant now, size_t replicas,
             const protocol::strong::lease_times& times) {
    std::lock_guard lock{mutex_};
    taken_.assign(replicas, epoch);
    self_ = self;
    directory_ = directory;
    leases_.emplace(self, times, epoch, now);
  }
  /// Does the ring mean this node with the disk that it has? Else it holds nothing that the ring thinks it does.
  bool is_named(const protocol::ring& ring, node_id self) const {
    std::lock_guard lock{mutex_};
    const auto* member = ring.find(self);
    return member != nullptr && member->directory == directory_;
  }

  /// The replica goes by the ring of this epoch.
  void take(size_t replica, uint64_t epoch) {
    std::lock_guard lock{mutex_};
    if (replica < taken_.size())
      taken_[replica] = epoch;
  }
  /// The epoch that lease requests report: the newest one that all replicas of this node have adopted. A lease covers
  /// every replica, and one that still has an older ring would serve reads as the primary that it used to be.
  uint64_t taken() const {
    std::lock_guard lock{mutex_};
    return taken_.empty() ? 0 : *std::min_element(taken_.begin(), taken_.end());
  }

  /// Needs no lock, because the length is set before any actor starts.
  std::chrono::milliseconds lease() const override { return leases_ ? leases_->lease() : lease_view::lease(); }
  bool may_count_on(node_id node, lease_instant now) const override {
    std::lock_guard lock{mutex_};
    return leases_ && leases_->may_count_on(node, now);
  }
  bool has_lapsed(node_id node, lease_instant since, lease_instant now) const override {
    std::lock_guard lock{mutex_};
    return leases_ && leases_->has_lapsed(node, since, now);
  }
  bool is_free_of(node_id node, uint64_t epoch, lease_instant now) const override {
    std::lock_guard lock{mutex_};
    return leases_ && leases_->is_free_of(node, epoch, now);
  }

  bool leaves(node_id node) const override {
    std::lock_guard lock{mutex_};
    return leaving_.contains(node) || (leases_ && leases_->pace_of(node).peer >= protocol::peer_pace::slow);
  }
  protocol::strong::link_pace pace_of(node_id node) const override {
    std::lock_guard lock{mutex_};
    return leases_ ? leases_->pace_of(node) : protocol::strong::link_pace{};
  }
  bool is_heard(node_id node, lease_instant now) const override {
    std::lock_guard lock{mutex_};
    return leases_ && leases_->is_heard(node, now);
  }
  void set_leaving(node_id node, bool leaving) {
    std::lock_guard lock{mutex_};
    if (leaving)
      leaving_.insert(node);
    else
      leaving_.erase(node);
  }

  /// This node does not offer to take over a partition while it is unable to lead it.
  void set_unable_to_lead(vnode_id partition, bool is_unable) {
    std::lock_guard lock{mutex_};
    if (is_unable)
      unable_to_lead_.insert(partition);
    else
      unable_to_lead_.erase(partition);
  }
  std::set<vnode_id> unable_to_lead() const {
    std::lock_guard lock{mutex_};
    return unable_to_lead_;
  }

  /// A replica waits for the disk from then on, and no more.
  void begin_sync(lease_instant since) {
    std::lock_guard lock{mutex_};
    syncs_.insert(since);
  }
  void end_sync(lease_instant since, lease_instant now) {
    std::lock_guard lock{mutex_};
    syncs_.erase(syncs_.find(since));
    pace_.on_sync(since, now);
    last_sync_time_ = now - since;
  }
  std::chrono::nanoseconds last_sync_time() const {
    std::lock_guard lock{mutex_};
    return last_sync_time_;
  }
  void on_awake(lease_instant now, std::optional<lease_instant> next) {
    std::lock_guard lock{mutex_};
    pace_.on_awake(now, next);
  }
  bool probe_is_due(lease_instant now) {
    std::lock_guard lock{mutex_};
    return pace_.probe_is_due(now);
  }
  protocol::sync_times sync_times_of(node_id node) const override {
    std::lock_guard lock{mutex_};
    return node == self_ ? pace_.times() : value_or(sync_times_, node, {});
  }
  void set_sync_times(node_id peer, protocol::sync_times times) {
    std::lock_guard lock{mutex_};
    sync_times_[peer] = times;
  }
  /// When the oldest sync began that a replica still waits for.
  std::optional<lease_instant> oldest_sync() const {
    std::lock_guard lock{mutex_};
    return syncs_.empty() ? std::nullopt : std::optional{*syncs_.begin()};
  }

  /// Calls `f` with the leases, which nobody else changes meanwhile. @pre begin()
  template <class Function>
  auto with(Function f) {
    std::lock_guard lock{mutex_};
    assert(leases_.has_value());
    return f(*leases_);
  }
  template <class Function>
  auto with(Function f) const {
    std::lock_guard lock{mutex_};
    assert(leases_.has_value());
    return f(*leases_);
  }

private:
  mutable std::mutex mutex_;
  node_id self_{};
  uint64_t directory_ = 0;
  std::vector<uint64_t> taken_; // By replica.
  std::multiset<lease_instant> syncs_;
  protocol::disk_pace pace_;
  std::chrono::nanoseconds last_sync_time_ = std::chrono::nanoseconds::max(); // Unknown at first.
  std::map<node_id, protocol::sync_times> sync_times_; // Disk sync latencies that peers have reported.
  std::set<node_id> leaving_;
  std::set<vnode_id> unable_to_lead_;
  std::optional<protocol::strong::node_leases> leases_;
};

} // namespace crema
