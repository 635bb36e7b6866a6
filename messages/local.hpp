// Messages that never leave the process: those of messages/local, questions about a node, and what starts and ends
// work.
#pragma once

#include "messages/instantiated.hpp"
#include "messages/local/links.hpp"
#include "messages/local/sync.hpp"
#include "messages/local/topology.hpp"
#include "protocol/sync/sync_backlog.hpp"

#include <caf/allowed_unsafe_message_type.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace crema {

/// Main -> node: it is going to stop. It is drained, whoever is left.
struct stop_soon {};

/// Anyone -> node, coordinator, replica, handoff: counters since start. -> stats.
struct stats_request {};
struct stats {
  std::map<std::string, uint64_t> counters;
  /// Handoff only: what this node holds for owners that could not be reached, the oldest first.
  std::vector<protocol::hint_view> hints;
  /// And how it stands with each other member.
  struct peer {
    node_id id{};
    std::optional<std::chrono::milliseconds> heard; ///< So long ago it told what it has; nothing: not yet.
    uint64_t behind = 0;                            ///< Writes that it has and this node lacks; 0 if not linked.
    uint64_t ahead = 0;                             ///< Writes that it is not known to have, of those it should.
  };
  std::vector<peer> peers;
  std::optional<protocol::unsettled_view> unsettled{};
  std::shared_ptr<const protocol::cluster_sizes> sizes{}; ///< Ring manager only.
  std::map<node_id, std::string> vacating{};              ///< Ring manager only: protocol::vacating_outlook::notes.
  std::map<node_id, std::chrono::nanoseconds> lags{};     ///< Handoff only.
  std::map<vnode_id, std::set<node_id>> incomplete{};     ///< Handoff only: protocol::incomplete_owners().
  /// Coordinators only: the oldest requests whose primary has said what they wait for.
  struct waiting_request {
    vnode_id where;
    std::chrono::nanoseconds age{};
    std::string waits_for;
  };
  std::vector<waiting_request> waiting{};
  protocol::tombstone_load tombstones{};             ///< Replicas only.
  std::optional<protocol::backlog_report> backlog{}; ///< Handoff only.
};

/// Backend -> node / coordinator.
struct status_query {
  std::function<void(std::string)> answer;
};
struct sync_point_query {
  uint64_t id = 0; ///< 0: a new one.
  std::function<void(std::string)> answer;
};
struct repair_query {
  repair_order order;
  std::function<void(std::string)> answer;
};
struct script_query {
  script_news news;
  std::function<void()> done;
};
struct count_query {
  bucket_id bucket = 0;
  std::function<void(std::optional<uint64_t>, std::string)> answer;
};

struct changes_query {
  protocol::feed_query what;
  std::function<void(protocol::feed_result)> answer;
};

struct inspection_query {
  inspection what;
  std::function<void(result<inspection_result>)> answer;
};

struct list_query {
  key_query what;
  std::function<void(key_page)> answer;
  std::chrono::nanoseconds give_up_at{0}; ///< By the coordinator's clock; 0: it has not begun.
};

/// Handoff -> replica that is the primary: do the owners hold the same after this key? -> partition_compared
struct partition_check {
  vnode_id vnode;
  std::string after;
};
struct partition_compared {
  uint64_t keys = 0, bytes = 0;
  std::string to; ///< So far it has looked; empty: to the end.
  bool busy = false;
  bool partial = false;
  std::vector<node_id> wrong; ///< They take a whole copy.
};

/// The store -> replica: the batch that waited for room has been written.
struct store_has_room {
  std::string error; ///< Empty: it has.
};

/// The store -> replica: what was written before it asked is on disk.
struct store_has_synced {
  std::string error; ///< Empty: it is.
};

/// Main -> node -> all: finish what is in flight, then quit.
struct stop_request {};

/// An actor's note to itself: periodic work is due; what the mailbox held has been seen, send the batches; so has what
/// goes before background work, do some.
struct tick {};
struct flush {};
struct background_turn {};
struct elsewhere_turn {};
struct reminder {};

/// Node's note to itself: peers that are not linked may be at another address that is known of them.
struct look_elsewhere {};

/// Replica's and gossiper's note to itself, while the ring names primaries.
struct primary_tick {};

} // namespace crema

// clang-format off
#define CREMA_LOCAL_MESSAGES(each) \
  each(client_batch) \
  each(peer_linked) \
  each(peer_unlinked) \
  each(lane_link_changed) \
  each(peer_liveness) \
  each(peer_route) \
  each(peer_time) \
  each(ring_published) \
  each(ring_wanted) \
  each(move_progress) \
  each(own_progress) \
  each(peer_progress) \
  each(own_usage) \
  each(own_drain) \
  each(peer_notice) \
  each(stop_soon) \
  each(topology_query) \
  each(ring_taken) \
  each(peer_epoch) \
  each(repair_wanted) \
  each(repair_done) \
  each(report_request) \
  each(shard_report) \
  each(bootstraps) \
  each(openings) \
  each(settlement) \
  each(closing) \
  each(drop_temporary) \
  each(fill_begin) \
  each(fill_begun) \
  each(fill_abandon) \
  each(foreground_load) \
  each(vnode_query) \
  each(vnode_standings) \
  each(resume_session) \
  each(vnodes_incomplete) \
  each(stats_request) \
  each(stats) \
  each(partition_check) \
  each(partition_compared) \
  each(status_query) \
  each(sync_point_query) \
  each(repair_query) \
  each(kept_number) \
  each(held_sources) \
  each(script_query) \
  each(count_query) \
  each(list_query) \
  each(changes_query) \
  each(inspection_query) \
  each(stop_request) \
  each(tick) \
  each(flush) \
  each(background_turn) \
  each(elsewhere_turn) \
  each(reminder) \
  each(store_has_room) \
  each(store_has_synced) \
  each(look_elsewhere) \
  each(primary_tick) \
  each(roles_wanted) \
  each(sharding_wanted)
// clang-format on

#define CREMA_ALLOW(type) CAF_ALLOW_UNSAFE_MESSAGE_TYPE(crema::type)
CREMA_LOCAL_MESSAGES(CREMA_ALLOW)
#undef CREMA_ALLOW
CREMA_LOCAL_MESSAGES(CREMA_INSTANTIATED_ELSEWHERE)
