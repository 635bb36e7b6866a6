// The requests of one shard that cannot run yet. A primary keeps no request: it runs it, or says why not.
//
// Order: a request that waits for a lease, eviction or a sliced request stands in the line of its partition, and no
// later request overtakes it. One that waits for a record, a lock or an older client is set aside, so that others go
// on. When it is released, it joins the line ahead of all that arrived after it. Copies: a newer copy of a request
// replaces the older one, which then never runs. Age: a request whose coordinator has not been heard for `wait_max` is
// refused, in time for its client to learn that nothing was done.
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"
#include "protocol/modes/strong/asked.hpp"

#include <chrono>
#include <map>
#include <set>

namespace crema::protocol::strong {

struct waiting_request {
  vnode_id partition;
  client_command command;
  size_t bytes = 0; ///< The size of the encoded request.
  lease_instant received;
  lease_instant heard = received; ///< When its coordinator last asked for it. Probes renew this.
  wait_reason reason = wait_reason::lease;
  bool needs_slices = false; ///< It has been tried inline, and takes too long.
  bool is_announced = false; ///< Its coordinator has been told to probe.
  bool uses_locks = false;   ///< It has asked for locks, so other requests may be waiting for it.
  unsigned loads = 0;        ///< How often it has waited for a record.
  uint64_t arrival = 0;      ///< Its place in the order. Set when it first waits.
};

class waiting_requests {
public:
  using lines = std::map<vnode_id, std::set<uint64_t>>;
  /// Even the least value must leave time for the report of a delay, and for the first probe.
  static constexpr tunable_time wait_max{std::chrono::milliseconds{4500}, 1200, 3000};
  /// Beyond this, further requests are refused.
  static constexpr tunable<size_t> bytes_max{size_t{256} << 20, 1, 4000, limit_kind::overload};

  bool empty() const { return all_.empty(); }
  bool has_room() const { return bytes_ < bytes_max(); }
  /// The partitions that have a line.
  const lines& all_lines() const { return lines_; }
  bool has_line(vnode_id partition) const { return lines_.contains(partition); }
  /// @pre has_line(partition)
  const waiting_request& first(vnode_id partition) const { return all_.at(*lines_.at(partition).begin()); }
  waiting_request* find(request_id id);

  void add(waiting_request x, wait_reason reason);
  /// What the request was set aside for has happened. Does nothing if it does not wait for that.
  void release(request_id id, wait_reason reason);
  /// Forgets the request, because a newer copy has arrived.
  void drop(request_id id);
  /// Forgets a request that has run in a group. A newer copy than the answered one stays, and finds the kept reply.
  void drop_served(request_id id, const asker& answered);

  /// @pre has_line(partition)
  waiting_request take_first(vnode_id partition) { return take(*lines_.at(partition).begin()); }
  std::vector<waiting_request> take_overdue(lease_instant now) {
    return take_if([now](const waiting_request& x) { return now >= x.heard + wait_max(); });
  }
  template <class Visit>
  void for_each(const Visit& visit) {
    for (auto& x : all_)
      visit(x.second);
  }
  /// In the order of their arrival.
  template <class Predicate>
  std::vector<waiting_request> take_if(const Predicate& is_taken) {
    std::vector<waiting_request> taken;
    for (auto next = all_.begin(); next != all_.end();)
      if (auto x = next++; is_taken(x->second))
        taken.push_back(take(x->first));
    return taken;
  }

private:
  waiting_request take(uint64_t arrival);

  std::map<uint64_t, waiting_request> all_; // By their arrivals.
  std::map<request_id, uint64_t> by_id_;
  lines lines_;
  size_t bytes_ = 0;
  uint64_t arrivals_ = 0;
};

} // namespace crema::protocol::strong
