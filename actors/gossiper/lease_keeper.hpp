// The gossiper's part in strong buckets: it keeps the leases between nodes, and has others take over from a primary
// that is silent. Does nothing while the ring names no primaries.
#pragma once

#include "actors/node_env.hpp"
#include "messages/local.hpp"
#include "messages/peer.hpp"
#include "protocol/topology/lease_partners.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <set>

namespace crema {

class lease_keeper {
public:
  struct port {
    std::function<void(node_id to, lease_note note)> send; ///< If it is linked.
    std::function<void(roles_wanted)> propose;
  };
  lease_keeper(env_ptr env, port out) : env_(std::move(env)), out_(std::move(out)) {}

  /// @returns whether on_time() is to be called from now on, every interval(), until it returns false.
  bool on_ring(protocol::ring_ptr ring);
  /// @returns the result of node_leases::on_answer(), or zero for another note.
  std::chrono::nanoseconds on_note(const lease_note& note);
  void on_linked(node_id node, uint16_t version);
  void on_unlinked(node_id node);
  /// Half the time between two lease requests.
  std::chrono::microseconds interval() const { return std::chrono::microseconds{env_->shared->leases.lease()} / 8; }
  bool on_time();

private:
  bool takes_part() const {
    return runs_ && !disk_hangs_ && !steps_aside_ && env_->shared->leases.is_named(*ring_, env_->self);
  }
  std::set<node_id> peers_to_ask() const;
  void request_leases(const std::set<node_id>& peers);
  void forget_callers(lease_instant now);
  void take_over(node_id silent, lease_instant now);

  env_ptr env_;
  port out_;
  protocol::ring_ptr ring_;
  bool runs_ = false, disk_hangs_ = false, disk_limps_ = false, steps_aside_ = false;
  bool tells_all_ = false; // Every member hears of a limping disk, and of its recovery, for its status.
  protocol::lease_partners partners_;
  std::set<node_id> listened_to_; // The partners whose silence is being counted.
  std::set<node_id> older_peers_; // Their releases vote against every member that sends no requests.
  struct last_request {
    uint64_t epoch = 0;
    lease_instant heard{};
  };
  std::map<node_id, last_request> callers_; // The partners, and other peers that have asked for a lease lately.
  std::map<node_id, uint64_t> told_in_;     // The epoch in which the log said so last: a minority proposes for ever.
};

} // namespace crema
