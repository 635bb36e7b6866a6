// The messages that each actor of a node accepts, and the functions that spawn the actors. "->" names the answer. The
// compiler checks each actor's handlers against its list (accepts.hpp), and the message types are in messages/.
// Handlers block only in calls to the store, which coordinators and the gossiper never make.
#pragma once

#include "actors/accepts.hpp"
#include "actors/node_env.hpp"
#include "messages/local.hpp"
#include "messages/register.hpp"
#include "protocol/agreement/agreement_record.hpp"
#include "storage/store.hpp"

#include <caf/all.hpp>

#include <set>
#include <string>

namespace crema {

namespace protocol {
struct node_condition;
}

// clang-format off

/// Runs client requests from admission to reply (request_table). Each lane has one coordinator.
using coordinator_messages =
    accepts<client_batch,  // From the gateway. The replies go to the batch's sink.
            answer_batch,  // From replicas.
            repair_done,   // From handoff, for a read that waits for its repair.
            ring_message,  // From a peer's ring manager, while this node is unfit (ring_note::borrowed_ring).
            peer_linked, peer_unlinked, peer_liveness, peer_route, peer_epoch, peer_notice, peer_time, ring_published,
            count_query,   // -> its callback, after count_request to replicas.
            list_query,    // -> its callback, after scrub_request to replicas; sent to itself for a retry.
            changes_query, // -> its callback, after feed_request to replicas.
            inspection_query, // -> its callback, after inspect_request to replicas.
            stats_request, // -> stats
            sizes_request, // -> sizes_reply
            flush, tick, reminder,
            stop_request>; // Quits when no request is in flight.

/// Holds the vnodes of one shard. Each lane has one replica, which leaves the lane's thread for long work.
/// Jobs on pages or key ranges run in order of arrival, one between two flushes. Read repairs skip that queue.
using replica_messages =
    accepts<replica_batch,  // -> answer_batch to the sender, one or several.
            reminder,       // From itself: some writes may have waited long enough.
            clock_request,  // -> clock_reply
            page_request,   // -> page_message                              (catch-up)
            page_message,   // -> page_applied
            fill_begin,     // -> fill_begun                                (refill)
            fill_abandon,
            fill_request,   // -> fill_page
            fill_page,      // -> page_applied
            bootstraps, openings, settlement, closing, drop_temporary, // From handoff, after a plan.
            scrub_request,  // -> scrub_found                               (and listings, from coordinators)
            feed_request,   // -> feed_reply                                (change feed)
            inspect_request, // -> inspect_reply
            scrub_read,     // -> scrub_states
            key_repairs,    // -> keys_repaired
            message_piece,  // -> message_piece, or the reply to the request that it completes
            kept_number, held_sources, // From handoff.
            report_request, // -> shard_report, once the reported state is on disk.
            count_request,  // -> count_reply
            log_batch,      // From peers' replicas. -> log_batch
            peer_linked, peer_unlinked, peer_route, own_drain,
            ring_published, // -> ring_taken
            stats_request,  // -> stats
            sizes_request,  // -> sizes_reply
            partition_check, // -> partition_compared                       (scrub of a partition with a primary)
            store_has_room, store_has_synced, flush, tick, primary_tick, background_turn, elsewhere_turn,
            stop_request>;  // Saves the clocks, syncs, and quits.

/// Exchanges heartbeats and leases, and detects failures. `listeners` receive the state of each peer (peer_liveness,
/// peer_route, peer_epoch, peer_notice), `time_users` its time (peer_time), and the ring manager its progress
/// (peer_progress).
using gossiper_messages =
    accepts<heartbeat, lease_note,   // From peers' gossipers.
            publication,             // From a peer for the gateway, or from the root for all peers.
            client_note,             // From the root or a peer; forwarded to the gateway that it names.
            script_query,            // From the root. -> its callback
            script_note,             // From peers' gossipers. -> script_note
            relayed_batch, relayed_publication, // From peers whose link to a third node is broken; forwarded.
            answer_batch,            // From that node's replicas; returned to the peer that asked.
            relayed_listing,         // -> scrub_found
            relayed_count,           // -> count_reply
            relayed_feed,            // -> feed_reply
            relayed_inspection,      // -> inspect_reply
            own_progress, own_usage, // From the ring manager.
            own_drain,               // From the root.
            peer_linked, peer_unlinked, ring_published, tick, primary_tick, stop_request>;

/// Stores the newest ring, and agrees with its peers on the next one. Sends ring_published first to the replicas, and
/// to the other actors when all replicas have taken the ring. The ring of epoch 1 comes from the configuration.
using ring_manager_messages =
    accepts<ring_message,   // From peers' ring managers.
            ring_taken,     // From replicas and the root.
            ring_wanted,    // From coordinators and replicas.
            roles_wanted,   // From replicas and the gossiper.
            sharding_wanted, // From replicas.
            move_progress,  // From handoff.
            peer_progress,  // From the gossiper.
            topology_query, // -> its callback
            join_request,   // -> join_answer, to processes that want to become members.
            address_notes,  // From peers' roots; forwarded to the root.
            peer_linked, peer_unlinked,
            stats_request,  // -> stats, with the sizes of the whole cluster.
            sizes_request,  // -> sizes_reply, about this node.
            sizes_reply,    // From the size_sampler.
            tick, stop_request>;

/// Compares this node's vnodes with those of its peers. Starts catch-up, refill, read repair and scrub, and tells the
/// replicas which hints, log entries and tombstones they may drop.
using handoff_messages =
    accepts<sync_state, sync_resend, sync_hurry, // From peers' handoffs.
            shard_report,                        // From this node's replicas.
            replica_batch, answer_batch,         // From them too: deltas to hold back, and the answers once applied.
            foreground_load, // From coordinators: the client load, to which background work yields.
            repair_wanted,   // From coordinators: read repair. -> repair_done, if the read waits.
            vnode_query,     // -> vnode_standings
            peer_linked, peer_unlinked, peer_liveness, peer_time, ring_published,
            sync_point_query, repair_query, // -> their callbacks
            stats_request,                  // -> stats
            resume_session, tick, stop_request>;

/// The root actor spawns and monitors the others, and answers the handshakes of peers.
using node_messages =
    accepts<hello,                                   // -> welcome, or an error with the reason.
            peer_linked, peer_unlinked,              // From the transport; forwarded.
            lane_link_changed,                       // From the transport; counted for the status.
            peer_liveness, peer_epoch, peer_notice,  // From the gossiper; kept for status.
            peer_route,                              // From the gossiper; forwarded to replicas.
            ring_published,                          // From the ring manager.
            vnodes_incomplete,                       // From handoff; the node is ready when all are complete.
            address_notes,                           // From the ring manager: new addresses; forwarded to peers.
            status_query,                            // -> its callback
            topology_query,                          // To the ring manager, except for drain and undrain.
            join_request,                            // To the ring manager.
            sync_point_query, repair_query,          // To handoff.
            count_query,                             // To a coordinator.
            reminder,                                // From itself: the vital signs are due.
            script_query,                            // To the gossiper.
            publication, client_note,                // From the gateway; to the gossiper.
            look_elsewhere, tick,
            stop_soon,                               // Drains the node even if no other member can serve.
            stop_request>;                           // Stops all others in order, then quits.

// clang-format on

/// @param lane the event loop that runs the actor; null for CAF's scheduler.
caf::actor spawn_coordinator(caf::actor_system& system, env_ptr env, std::vector<caf::actor> local_replicas,
                             caf::actor handoff, caf::execution_unit* lane);

struct replica_options {
  std::shared_ptr<storage::store> store;
  replica_id id = 0;
  size_t index = 0; ///< The number of this shard, below `count`.
  size_t count = 1;
  std::shared_ptr<const std::vector<std::pair<vnode_id, protocol::dot_clock>>> clocks;
  uint64_t directory = 0;              ///< The id of this data directory.
  caf::execution_unit* lane = nullptr; ///< Null: CAF's scheduler runs the replica.
};
caf::actor spawn_replica(caf::actor_system& system, env_ptr env, replica_options options);

caf::actor spawn_gossiper(caf::actor_system& system, env_ptr env, std::vector<caf::actor> listeners,
                          std::vector<caf::actor> time_users);

/// Measures some vnodes of each of the buckets, and passes their sizes to the callback, on any thread.
using size_sampler = std::function<void(std::set<bucket_id>, std::function<void(std::vector<protocol::vnode_size>)>)>;

struct ring_manager_options {
  env_ptr env;
  std::shared_ptr<storage::store> store;
  uint64_t directory = 0; ///< The id of this data directory.
  caf::actor root;        ///< Receives address_notes and stop_soon.
  protocol::agreement_record record;
  std::function<uint64_t()> random;
  std::vector<caf::actor> replicas, coordinators;
  size_sampler sample_sizes; ///< May be empty.
  caf::actor gossiper;
  std::vector<caf::actor> listeners; ///< Receive ring_published. Includes the gossiper.
  bool will_admit = false;           ///< As in node_options.
};
caf::actor spawn_ring_manager(caf::actor_system& system, ring_manager_options options);

/// The stored state of the agreement on the ring.
struct ring_record_result {
  std::optional<protocol::agreement_record> record; ///< Empty if none is stored.
  std::string error;
};
ring_record_result load_ring_record(const storage::store& store);
/// Writes an encoded record, and syncs it.
storage::status save_ring_record(storage::store& store, const std::string& record);

/// The persistent state of the handoff actor, loaded when the node starts.
struct handoff_memory {
  std::optional<uint64_t> scrubbed_ms; ///< The end of the last scrub, if known.
  bool gaps_scrubbed = false;          ///< protocol::upgrade_scrub is not due.
  bool was_cut_off = false;            ///< As in sync_planner::set_was_cut_off().
  protocol::known_directories directories;
  protocol::restored_data restored;     ///< The last restore of this data directory from an older copy.
  protocol::restored_data all_restored; ///< The last restore of the whole cluster.
  uint64_t founding = 0;                ///< protocol::founding_id(), if it was ever known.
  timestamp newest = 0;                 ///< An upper bound on the timestamps of stored writes.
  std::string error;                    ///< Empty unless a read failed.
};
handoff_memory load_handoff_memory(const storage::store& store, const protocol::ring& ring);

/// The stored id of this data directory. It is chosen at the first start, and again after a restore.
struct directory_id {
  uint64_t id = 0;
  std::string error; ///< Empty unless the store failed.
};
/// @param fresh a random id, used if a new one is needed.
/// @param restored the directory is an older copy of the one that was used last.
directory_id own_directory(storage::store& store, uint64_t fresh, bool restored);

caf::actor spawn_handoff(caf::actor_system& system, env_ptr env, std::vector<caf::actor> local_replicas,
                         caf::actor root, handoff_memory memory);

/// The actors of one node, once they are spawned.
struct node_children {
  std::vector<caf::actor> coordinators, replicas;
  caf::actor gossiper, handoff, ring_manager;
};
struct node_options {
  /// Called when the ring or a member's address changes.
  std::function<void(protocol::ring_ptr)> ring_changed;
  /// Calls its argument, on any thread, when no client acts by the users of an earlier ring any more.
  std::function<void(std::function<void()>)> await_clients = [](const std::function<void()>& then) { then(); };
  /// Sets the address at which a peer is dialled. May be empty.
  std::function<void(node_id, const protocol::address&)> dial;
  /// Called whenever the node's condition may have changed. May be empty.
  std::function<void(const protocol::node_condition&)> condition;
  /// Starts a write and a sync. `done` gets the error or an empty text, on any thread. May be empty.
  std::function<void(std::function<void(std::string error)> done)> probe_disk;
  size_sampler sample_sizes; ///< May be empty.
  /// Receives the members that are up, including this node, after each change. May be empty.
  std::function<void(std::set<std::string> names)> up;
  /// Receives the oldest message version that this node speaks with a linked peer, at the start and whenever a link
  /// changes. May be empty.
  std::function<void(uint16_t)> oldest_version;
  std::shared_ptr<storage::store> store;
  replica_id id = 0;
  size_t shards = 1;
  size_t coordinators = 1;
  bool will_admit = false; ///< The cluster is about to admit nodes without a plan, as that of `crema serve` does.
  /// Lane i runs coordinator i and replica i (actors/loop/lanes.hpp). Empty: CAF's scheduler runs them.
  std::vector<caf::execution_unit*> lanes;
  std::shared_ptr<const std::vector<std::pair<vnode_id, protocol::dot_clock>>> clocks;
  /// Called when a child dies unexpectedly or the store cannot be read. In production the process then exits.
  std::function<void(const std::string& why)> fatal;
  /// Called on a peer's hello, so that the transport can dial back at once. May be empty.
  std::function<void(node_id)> peer_said_hello;
  /// Receives the handles of the children once they are spawned, so that the backend can send them requests.
  std::function<void(const node_children& children)> spawned;
  /// Called when the node is no longer a member, and its vote is not needed either.
  std::function<void(const std::string& why)> removed;
  /// Called once: when all peers are up and all vnodes are complete, or else after the two waits below.
  std::function<void()> ready;
  std::chrono::milliseconds ready_wait{2000}; ///< The wait for absent peers.
  /// The longest further wait for new vnodes, whose keys cannot be served until they have begun.
  std::chrono::milliseconds begin_wait{15'000};
};
caf::actor spawn_node(caf::actor_system& system, env_ptr env, node_options options);

/// Makes an actor log and drop unexpected messages, instead of CAF's printing them.
void drop_unexpected(caf::scheduled_actor* self, const env_ptr& env);

/// The exit reason of an actor that cannot go on. The root logs it and calls node_options::fatal.
caf::error fatal_error(const std::string& why);

} // namespace crema
