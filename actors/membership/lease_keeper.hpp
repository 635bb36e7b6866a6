// The gossiper's part in strong buckets: it keeps the leases between nodes, and has others take over from a primary
// that is silent. Does nothing while the ring names no primaries.
#pragma once

#include "actors/node_env.hpp"
#include "messages/local.hpp"
#include "messages/peer.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>

namespace crema {

class lease_keeper {
public:
  using monotonic = protocol::strong::lease_view::monotonic;

  struct port {
    std::function<void(node_id to, lease_note note)> send; ///< If it is linked.
    std::function<void(roles_wanted)> propose;
  };
  lease_keeper(env_ptr env, port out) : env_(std::move(env)), out_(std::move(out)) {}

  /// @returns whether on_time() is to be called from now on, every interval(), until it returns false.
  bool on_ring(protocol::ring_ptr ring);
  void on_note(const lease_note& note);
  void on_link(node_id node, bool linked);
  /// Half the time between two lease requests.
  std::chrono::microseconds interval() const { return std::chrono::microseconds{env_->leases->lease()} / 8; }
  bool on_time();

private:
  bool takes_part() const {
    return runs_ && !disk_hangs_ && !steps_aside_ && env_->leases->is_named(*ring_, env_->self);
  }
  void tell_all(const lease_note& note);
  void take_over(node_id silent, monotonic now);

  env_ptr env_;
  port out_;
  protocol::ring_ptr ring_;
  bool runs_ = false, disk_hangs_ = false, disk_is_slow_ = false, steps_aside_ = false;
  std::set<node_id> listened_to_;
  std::map<node_id, uint64_t> told_in_; // The epoch in which the log said so last: a minority proposes for ever.
};

} // namespace crema
