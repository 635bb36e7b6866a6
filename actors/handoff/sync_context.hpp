// The state that all parts of anti-entropy share: the peers, the planner, and the budget for background traffic.
#pragma once

#include "actors/errors.hpp"
#include "actors/handoff/replica_asker.hpp"
#include "actors/interfaces.hpp"
#include "protocol/sync/planner/sync_planner.hpp"
#include "protocol/sync/sync_budget.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace crema {

class held_writes;

struct sync_context {
  using time_point = caf::actor_clock::time_point;
  /// How long a replica may take for a page before it is asked whether the page was lost.
  static constexpr std::chrono::seconds page_timeout{5};

  struct peer {
    caf::actor handoff;
    uint16_t version = message_version_newest;
    uint64_t received = 0;                            // Sequence number of the last sync_state from it.
    uint64_t incarnation = 0;                         // The process that sent that sync_state.
    uint64_t asks = 0;                                // The last sync_state::asks from it.
    uint64_t asked_before = 0;                        // `asks` at the start of the present round.
    uint64_t answers = 0;                             // `asks` at the start of the last finished round.
    bool resent = false;                              // The full state was resent to it since the last round.
    std::optional<time_point> stuck;                  // When a page from it was last found overdue.
    uint32_t bearable = protocol::sync_budget::whole; // The share of the background rate that its clients tolerate.
    std::optional<time_point> moved;                  // When it last reported background transfers.
    time_point just_back_until;                       // Until then, writes that it reports are fetched at once.
  };

  caf::event_based_actor* self = nullptr;
  env_ptr env;
  protocol::ring_ptr ring; ///< The newest ring that all shards of this node have.
  std::unique_ptr<protocol::sync_planner> planner;
  std::shared_ptr<held_writes> held;
  std::unique_ptr<replica_asker> asker;
  std::map<node_id, std::vector<caf::actor>> replicas; ///< Those of this node and of linked peers.
  std::map<node_id, peer> peers;                       ///< Linked ones.
  std::map<node_id, time_point> heard;                 ///< When each peer last reported what it has.
  std::map<node_id, int64_t> times;                    ///< The newest known time of each peer's clock.
  protocol::sync_budget budget{uint64_t{1} << 20};
  std::optional<time_point> moved; ///< When this node last moved data in the background.

  const protocol::sync_mirror& mirror() const { return planner->mirror(); }
  time_point now() const { return self->clock().now(); }
  /// True if the time lies within the last few rounds. The rounds of different nodes begin at different times.
  bool is_recent(std::optional<time_point> when) const;
  /// Runs `next` behind the messages that are in the mailbox now.
  void soon(std::function<void()> next) const { self->send(self, resume_session{std::move(next)}); }
  void after(std::chrono::nanoseconds delay, std::function<void()> next) const {
    self->delayed_send(self, delay, resume_session{std::move(next)});
  }

  const std::vector<caf::actor>& own_replicas() const { return replicas.at(env->self); }
  const caf::actor& own_replica_of(vnode_id vnode) const { return *replica_of(env->self, vnode.partition); }
  /// Null if the node is not linked.
  const caf::actor* replica_of(node_id node, partition_id partition) const;
  /// The version of messages to a linked node, or to this one.
  uint16_t spoken_with(node_id node) const;
  /// Persists a number, which load_handoff_memory() finds after the next start.
  void keep(std::string name, uint64_t number) const {
    self->send(own_replicas().front(), kept_number{std::move(name), number});
  }

  /// The bytes per second that background work may move now without delaying the clients of any node.
  uint64_t pace() const;
  /// Charges moved bytes to the budget. @returns how long to wait before moving more.
  std::chrono::nanoseconds book(size_t bytes);
  /// Charges moved bytes, and runs `next` when the budget allows more.
  void pay(size_t bytes, std::function<void()> next);
};

} // namespace crema
