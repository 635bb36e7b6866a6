// The state of the ring manager, and the functions that its source files share.
#pragma once

#include "actors/ring_manager/join_candidates.hpp"
#include "actors/ring_manager/pending_orders.hpp"
#include "actors/ring_manager/ring_manager.hpp"
#include "actors/ring_manager/ring_publisher.hpp"
#include "actors/ring_manager/ring_values.hpp"
#include "actors/ring_manager/role_proposals.hpp"
#include "actors/ring_manager/size_survey.hpp"
#include "actors/ring_manager/user_order_queue.hpp"
#include "actors/stateful.hpp"
#include "protocol/agreement/agreement_backlog.hpp"
#include "protocol/agreement/patched_record.hpp"
#include "protocol/topology/pending_plans.hpp"
#include "protocol/topology/ring_gossip.hpp"
#include "protocol/topology/roll_calls.hpp"
#include "protocol/topology/topology_force.hpp"
#include "protocol/topology/vacating.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace crema {

struct ring_manager_state : protocol::agreement_outbox {
  static inline constexpr const char* name = "ring_manager";
  static constexpr std::chrono::milliseconds tick_interval{100};

  struct peer {
    caf::actor ring_manager;
    uint16_t version = message_version_newest;
  };
  /// A vote belongs to a data directory, so the ring manager tracks their ids.
  struct voter_directories {
    uint64_t own = 0;
    bool sealed = false;                      ///< Enough peers have bound this node to `own`. Persisted.
    std::map<node_id, uint64_t> first_met;    ///< Used for members whose directory no ring names yet.
    std::map<node_id, uint64_t> clean_copies; ///< Directories that were copied after an orderly stop.
    bool majority_unnamed = false;            ///< protocol::lacks_named_majority, as last logged.
  };
  /// The search for peers that have a newer ring.
  struct ring_discovery {
    protocol::ring_gossip gossip;
    std::map<node_id, uint64_t> peer_epochs; ///< From heartbeats.
    node_id asked_last{};                    ///< Peers are asked in turn.
    uint64_t times_wanted = 0;               ///< The ring_wanted messages since the last tick.
  };
  /// Figures for plans and for the status.
  struct measurements {
    static constexpr std::chrono::seconds interval{1};
    std::map<node_id, protocol::node_usage> usage; ///< The disks of this node and of linked peers.
    protocol::move_pace pace;
    monotonic_time at{};
  };
  struct absent_members {
    std::optional<protocol::absence_watch> watch;
    std::map<node_id, std::string> notes; ///< From the last protocol::vacating_outlook, as is the next field.
    bool is_blocked = false;
    turn_timer due;
    monotonic_time surveyed{};
  };

  struct roll_call_state {
    /// An order of the kind `confirm` or `spread`.
    struct wait {
      topology_order::kind what;
      uint64_t call = 0, epoch = 0;
      monotonic_time began{};
      std::function<void(std::string)> answer;
    };
    /// A peer that waits until this node has applied `epoch`.
    struct caller {
      caf::actor sender;
      uint16_t version = 0;
      uint64_t call = 0, epoch = 0;
      std::optional<uint64_t> told{}; ///< The applied epoch in the last report.
    };
    protocol::roll_calls calls;
    std::vector<wait> waits;
    monotonic_time called{};
    std::map<node_id, caller> callers;
  };

  /// A commit that has lost an epoch to another proposal, such as a move of primaries.
  struct deferred_commit {
    topology_query query; ///< It names its plan, because another operator may make a newer one meanwhile.
    monotonic_time until{};
  };

  // Effects of the agreement.
  void send(node_id to, protocol::agreement_message m) override;
  bool persist(const protocol::agreement_record& record) override;
  void decided(uint64_t number, const std::string& value) override;
  void attempt_ended(uint64_t request, const protocol::agreement_outcome& outcome) override;

  /// Logs the first of a series of failed writes. @returns whether this write succeeded.
  bool note_write(const storage::status& written);
  monotonic_time now() const { return self->clock().now().time_since_epoch(); }
  const protocol::ring& ring() const { return *newest; }
  /// True if no proposal of this node is under way, and the newest ring is published.
  bool is_idle() const { return !agreed->busy() && publisher.has_published(newest); }
  bool has_failed_just_now() const {
    auto at = orders.last_failure();
    return at && now() - *at < std::chrono::seconds{1};
  }

  stateful<ring_manager_state>* self = nullptr;
  env_ptr env;
  caf::actor gossiper, root;

  // The agreed ring.
  std::shared_ptr<storage::store> store;
  bool store_fails = false; ///< The last write failed.
  protocol::record_patcher patcher;
  ring_values values;
  std::unique_ptr<protocol::agreement> agreed;
  protocol::agreement_backlog backlog; ///< While the disk is slow. Each tick takes one message.
  protocol::ring_ptr newest;           ///< Already on disk.
  bool news = false;                   ///< `newest` has not been sent to the replicas yet.
  ring_publisher publisher;

  // The members.
  std::map<node_id, peer> peers;                  ///< Linked peers only.
  std::map<uint16_t, std::set<node_id>> upgraded; ///< By version: members that spoke it when last linked. Persisted.
  voter_directories directories;
  ring_discovery discovery;
  protocol::topology_state state;
  measurements measured;
  std::optional<size_survey> sizes;

  // The changes that lead to the next ring.
  protocol::pending_plans plans;
  pending_orders orders;
  std::vector<deferred_commit> deferred_commits;
  user_order_queue user_orders;
  roll_call_state roll_call;
  join_candidates candidates;
  role_proposals roles;
  absent_members vacating;
  std::optional<turn_timer> first_copysets; ///< Set from the founding until the cluster has copysets or needs none.
  turn_timer next_step;                     ///< Runs while the next step of a topology change is due.
};
using ring_manager_self = stateful<ring_manager_state>*;

// ring_manager.cpp: the agreement, and the steps of a topology change.

/// Starts an attempt to agree on `next`. The order receives the outcome.
void propose(ring_manager_self self, protocol::ring next, pending_orders::order order);

// ring_record.cpp: the durable state.

bool load_sealed(const storage::store& store, uint64_t directory);
/// Stores that enough peers have bound this node to its data directory, because they may be gone for good by the time
/// of its first vote.
void seal(ring_manager_state& st);

// ring_orders.cpp: requests of operators.

/// Answers an operator's order, or proposes the ring that it asks for.
void on_order(ring_manager_self self, topology_query& x);
/// Tries the deferred commits again. Called at every tick.
void retry_commits(ring_manager_self self);
/// The reply to the operator whose proposal had this outcome.
nlohmann::json outcome_json(const ring_manager_state& st, const protocol::agreement_outcome& x);
/// The data directories of all members that this node has met.
std::map<node_id, uint64_t> known_directories(const ring_manager_state& st);
/// The sizes from the last survey, completed with estimates.
protocol::bytes_by_vnode known_bytes(const ring_manager_state& st);
/// The inputs of protocol::plan_force().
protocol::force_given given_to_force(const ring_manager_state& st);
/// An error that names the members whose release cannot read `after`; empty if all can.
std::string too_old_for(const ring_manager_state& st, const protocol::ring& after);
/// An error that names the members whose data directory is unknown; empty if `next` can be proposed.
/// @param alone this node cannot vote without those members, so only a forced epoch can remove them.
std::string not_proposable(const protocol::ring& next, bool alone);

// ring_joins.cpp: requests of joining nodes.

/// Refuses a joining node, records it as a candidate, or sends it the ring if it is a member.
caf::result<join_answer> on_join(ring_manager_self self, const join_request& x);

// ring_roles.cpp: the primaries and backups of strong partitions.

void prepare_role_requests(ring_manager_state& st);
/// Sends this node's role requests to the proposer.
void request_roles(ring_manager_self self, const roles_wanted& x);
/// Collects a peer's role requests, or forwards them.
void on_roles_note(ring_manager_self self, const ring_message& x);
/// Proposes the collected requests, unless more are expected. Called at every tick.
void propose_requested_roles(ring_manager_self self);
/// Proposes primaries for the partitions that have none.
void propose_first_roles(ring_manager_self self);
/// Proposes the step of a sharding job, unless the ring has changed since. The replica asks again at each tick.
void propose_sharding_step(ring_manager_self self, const sharding_wanted& x);
/// The time that this node waits before it proposes a change that all members see. The linked member with the lowest
/// id proposes at once. Each further member waits longer, in case those before it fail.
std::chrono::milliseconds turn(const ring_manager_state& st);
/// Describes the difference between two rings, for the log.
std::string describe_change(const protocol::ring& before, const protocol::ring& now);

// ring_roll_calls.cpp: the waits before and after a change of users or settings.

/// Takes an order of the kind `confirm` or `spread`.
void begin_roll_call(ring_manager_state& st, const topology_query& x);
/// Takes a peer's call or report.
void on_roll_call_note(ring_manager_state& st, const ring_message& x);
/// A peer of an older release answers no call, so its heartbeats take the place of reports.
void note_epoch_of_older_peer(ring_manager_state& st, node_id peer, uint64_t epoch);
/// Sends the reports that are due, and answers the orders whose wait has ended.
void advance_roll_calls(ring_manager_state& st);

// ring_settings.cpp: message versions and stored formats.

/// The names of these members, separated by commas.
std::string names_of(const ring_manager_state& st, const std::vector<node_id>& nodes);
std::map<uint16_t, std::set<node_id>> load_upgraded(const storage::store& store);
/// Updates ring_manager_state::upgraded, in memory and in the store.
void note_version(ring_manager_state& st, node_id node, uint16_t version);
/// An error that names the members that have not been seen with `version`; empty if all have.
/// @param version the first version of one of protocol::stored_formats.
/// @param needed_by a part of the error, such as "eviction needs".
std::string too_old_for_settings(const ring_manager_state& st, uint16_t version, std::string_view needed_by);
/// Tells the shards which new formats are possible, and proposes one if a shard wants it. Called at every tick.
void offer_formats(ring_manager_state& st);

// ring_copysets.cpp: few peers for each member.

/// True if clients go to the owners of their keys, and all members are upgraded and linked, so that any can take
/// copies.
bool wants_copysets(const ring_manager_state& st);
/// Proposes copysets for a cluster that has just been founded. Called at every tick.
void propose_first_copysets(ring_manager_self self);

// ring_users.cpp, ring_growth.cpp, ring_vacating.cpp and ring_copies.cpp, in this order.

/// Proposes the next queued change of users or settings, if one is due.
void propose_users(ring_manager_self self);
/// Proposes to admit a candidate, if the cluster admits nodes without a plan. Called at every tick.
void admit_candidates(ring_manager_self self);
/// Proposes to vacate absent members, or to give returned ones a share. Called every second.
void watch_absences(ring_manager_self self);
/// Lets members vote again after most of them have moved to copies of their data directories. Called every second.
void recover_from_copies(ring_manager_self self);

} // namespace crema
