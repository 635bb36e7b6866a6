// Node <-> node: the handshake that makes a link, and heartbeats.
#pragma once

#include "messages/replica.hpp"
#include "protocol/health/incidents.hpp"
#include "protocol/link/master_choice.hpp"
#include "protocol/link/peer_pace.hpp"
#include "protocol/link/sentinel_usage.hpp"

#include <caf/actor.hpp>

#include <map>

namespace crema {

/// The first message on a new connection, to the peer's published root. -> welcome, or an error that says why not. Both
/// come before it is known what the other speaks: neither they nor peer_handles may change.
struct hello {
  uint16_t version = message_version_newest; ///< The newest that the sender speaks.
  std::string cluster;
  std::string node;         ///< The sender's name.
  uint64_t incarnation = 0; ///< Random per process: a duplicate name shows as two incarnations at once.
  uint64_t fingerprint = 0; ///< Of what all nodes must agree on: members, partitions, buckets, ring.
  /// The oldest that it speaks. Came with version 12: with those before nobody speaks.
  uint16_t oldest = message_version_oldest;

  spoken_versions versions() const { return {version < first_with_range ? version : oldest, version}; }
  static constexpr uint16_t first_with_range = 12;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, hello& x) {
    return f(caf::meta::type_name("crema::hello"), x.version, x.cluster, x.node, x.incarnation, x.fingerprint,
             since(first_with_range, x.version, x.oldest));
  }
};

/// Where a peer's actors live.
struct peer_handles {
  caf::actor gossiper;
  caf::actor handoff;
  caf::actor ring_manager;
  std::vector<caf::actor> replicas; ///< By shard; the shard of a partition is partition % replicas.size().

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, peer_handles& x) {
    return f(caf::meta::type_name("crema::peer_handles"), x.gossiper, x.handoff, x.ring_manager, x.replicas);
  }
};

struct welcome {
  hello self;
  peer_handles handles;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, welcome& x) {
    return f(caf::meta::type_name("crema::welcome"), x.self, x.handles);
  }
};

/// Between the ends of a lane's own link (actors/link/fast_path/lane_link.cpp). Since version 20.
struct lane_note {
  enum class kind : uint8_t {
    wanted = 0,   ///< To the peer's published actor.
    granted = 1,  ///< The connection that shows `ticket` is the link.
    switched = 2, ///< All later batches of the sender's lane go over it.
    declined = 3, ///< The peer's transport has no such links. Since version 22.
  };
  uint16_t version = message_version_newest;
  kind what = kind::wanted;
  uint32_t lane = 0;
  uint64_t ticket = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, lane_note& x) {
    return inspect_versioned(f, "crema::lane_note", x.version, x.what, x.lane, x.ticket);
  }
};

/// A process that wants to become a member, to any member's root. -> join_answer, or an error that says why not.
struct join_request {
  uint16_t version = message_version_newest;
  std::string cluster;
  std::string node; ///< The rest is as in protocol::new_node.
  std::string host;
  uint16_t peer_port = 0, resp_port = 0;
  std::string zone;
  uint32_t weight = 1;
  std::string group;
  uint64_t directory = 0; ///< 0: it only wants to know the shape of the cluster.
  uint64_t disk_free = 0; ///< Bytes; 0: not known.
  std::string damage{};   ///< Not empty: a member reports its damage, and asks for `copies`. Since version 31.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, join_request& x) {
    return inspect_versioned(f, "crema::join_request", x.version, x.cluster, x.node, x.host, x.peer_port, x.resp_port,
                             x.zone, x.weight, x.group, x.directory, x.disk_free,
                             since(first_with_damage_reports, x.version, x.damage));
  }
};
struct join_answer {
  uint16_t version = message_version_newest;
  std::string shape;    ///< config::shape_of the cluster.
  std::string ring;     ///< The encoded ring that names the node; empty: it is to wait.
  std::string member{}; ///< The name of the node that answers.
  std::string copies{}; ///< protocol::member_copies; empty: it vouches for none. Since version 31.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, join_answer& x) {
    return inspect_versioned(f, "crema::join_answer", x.version, x.shape, x.ring, since(23, x.version, x.member),
                             since(first_with_damage_reports, x.version, x.copies));
  }
};

/// The values of ring_message::what that are not part of the agreement. They are on the wire, and a release ignores
/// those that it does not know.
enum class ring_note : uint8_t {
  /// The sender's `directory` was copied after an orderly stop.
  clean_copy = 100,
  /// Role requests, since version 28. `number` is the sender's epoch, and `value` is from protocol::encode_roles().
  roles = 101,
  /// Role requests that the receiver must not forward.
  final_roles = 102,
  /// A coordinator's request for the agreed ring, or the answer. `number` is the sender's epoch, and the answer's
  /// `value` is its ring.
  borrowed_ring = 103,
  /// Asks for a roll_report, and for further ones until the receiver has applied the epoch `number`. Since version 32.
  /// `attempt_round` numbers the call.
  roll_call = 104,
  /// A protocol::roll_calls::report, whose fields are `attempt_round`, `number`, `accepted_round` and `directory`.
  roll_report = 105,
};

/// Ring manager -> ring manager: protocol::agreement_message, about the ring.
struct ring_message {
  uint16_t version = message_version_newest;
  node_id from{};
  uint8_t what = 0; ///< protocol::agreement_message::kind, or a ring_note.
  uint64_t number = 0;
  uint64_t attempt_round = 0;
  replica_id attempt_source = 0;
  std::string value;
  uint8_t answer = 0; ///< protocol::vote_reply; what follows is of a protocol::vote_answer.
  uint64_t promised_round = 0, accepted_round = 0;
  replica_id promised_source = 0, accepted_source = 0;
  std::string accepted_value;
  uint64_t directory = 0;

  bool is(ring_note note) const { return what == static_cast<uint8_t>(note); }
  void set(ring_note note) { what = static_cast<uint8_t>(note); }

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, ring_message& x) {
    return inspect_versioned(f, "crema::ring_message", x.version, x.from, x.what, x.number, x.attempt_round,
                             x.attempt_source, x.value, x.answer, x.promised_round, x.promised_source, x.accepted_round,
                             x.accepted_source, x.accepted_value, x.directory);
  }
};

/// Gossiper -> gossiper, in clusters with strong buckets (protocol/modes/strong/leases.hpp). Since version 15.
struct lease_note {
  enum class kind : uint8_t {
    lease_request = 0, ///< Who answers it is counted on for a while after `sent`.
    answer = 1,        ///< To the lease request that was sent then.
    fencing_vote = 2,  ///< The sender answers `against` no more, until a newer epoch. Only older releases send it.
  };
  uint16_t version = message_version_newest;
  node_id from{};
  uint64_t epoch = 0;
  kind what = kind::lease_request;
  int64_t sent = 0; ///< By the clock of who sent the lease request, in nanoseconds.
  node_id against{};
  int64_t sync_recent = 0, sync_held = 0; ///< lease request: protocol::sync_times, in nanoseconds. Since version 22.
  uint16_t lease_ms = 1200; ///< lease request: the length of the lease. Since version 24; always this value before.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, lease_note& x) {
    return inspect_versioned(f, "crema::lease_note", x.version, x.from, x.epoch, x.what, x.sent, x.against,
                             since(first_with_sync_times, x.version, x.sync_recent),
                             since(first_with_sync_times, x.version, x.sync_held),
                             since(first_with_lease_lengths, x.version, x.lease_ms));
  }
};

/// Gossiper -> gossiper: what a client has published, for those that listen there. Since version 15.
struct publication {
  uint16_t version = message_version_newest;
  node_id from{};
  std::string channel, text;
  bool sharded = false;                ///< Since version 23. Such a message is not sent to older nodes.
  std::vector<node_id> unsubscribed{}; ///< As in client_backend::publish(). Not on the wire.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, publication& x) {
    return inspect_versioned(f, "crema::publication", x.version, x.from, x.channel, x.text,
                             since(first_with_client_notes, x.version, x.sharded));
  }
};

/// Gateway -> gateway, through their gossipers and perhaps that of a relay. Since version 23.
struct client_note {
  uint16_t version = message_version_newest;
  node_id from{}, to{};
  std::string bytes; ///< protocol/clients/note_streams.hpp

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, client_note& x) {
    return inspect_versioned(f, "crema::client_note", x.version, x.from, x.to, x.bytes);
  }
};

/// Gossiper -> gossiper: script_news. -> an empty script_note, when it is known there. Since version 22.
struct script_note {
  uint16_t version = message_version_newest;
  bool pass_on = false; ///< It is fresh: the receiver tells its peers, whose link to the sender may be broken.
  uint64_t flushed_ms = 0, loaded_ms = 0;
  std::string text;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, script_note& x) {
    return inspect_versioned(f, "crema::script_note", x.version, x.pass_on, x.flushed_ms, x.loaded_ms, x.text);
  }
};

/// Replica -> replica, about partitions that both have (protocol/modes/strong/log/log_message.hpp). Since version 15.
struct log_batch {
  uint16_t version = message_version_newest;
  uint64_t epoch = 0;
  node_id from{};
  std::string messages; ///< Their count and each of them, or a piece of that (protocol/link/pieces.hpp).

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, log_batch& x) {
    return inspect_versioned(f, "crema::log_batch", x.version, x.epoch, x.from, x.messages);
  }
};

/// Gossiper -> gossiper, every heartbeat interval. Proves that the sender's actors run, not only its I/O thread.
struct heartbeat {
  uint16_t version = message_version_newest;
  node_id from{};
  uint64_t epoch = 0; ///< The newest that it knows.
  /// protocol::node_progress.
  uint64_t epoch_taken = 0, to_get = 0, got = 0, former = 0;
  int64_t time = 0; ///< By the sender's own monotonic clock, in nanoseconds; comes back with writes for it.
  uint64_t stored = 0, disk_free = 0; ///< protocol::node_usage.
  bool drained = false;               ///< It takes no requests of clients; its replicas go on.
  std::string release;                ///< Of the program. Since version 13.
  /// Since version 14. The newest `time` of the receiver that the sender has heard, and what has passed since by its
  /// own clock: what a message takes there and back is missing. 0: it has heard nothing.
  int64_t heard = 0;
  uint64_t wall = 0, agreed = 0; ///< protocol::told_time.
  /// The peers that the sender can relay requests to. Since version 22; later as protocol::to_id_ranges().
  std::vector<node_id> reaches;
  static constexpr uint16_t first_with_id_ranges = 28;
  static constexpr uint16_t first_with_disk_reserves = 32, first_with_older_links = 32;
  static constexpr uint16_t first_with_sentinel = 23; ///< The version of the following fields.
  protocol::master_note master{};
  protocol::sentinel_usage sentinel{};
  uint64_t expired_keys = 0; ///< Counted by the sender since its start.
  std::string unfit;         ///< Why the sender cannot serve clients; empty if it can. Since version 25.
  uint8_t disk_level = 0;    ///< protocol::disk_level. Since version 25.
  /// protocol::strong::awaited_note. Since version 25.
  uint64_t awaiting_client = 0, settled_below = 0;
  bool stops = false, needs_peers = false;
  uint64_t evicted_keys = 0;   ///< Counted by the sender since its start. Since version 29.
  uint64_t expired_fields = 0; ///< The same.
  std::string budget_sizes{};  ///< budget_board::sizes_for_peers(). Since version 29.
  protocol::pace_note pace{};  ///< Since version 31.
  std::string padding{};       ///< Measures the link (protocol::narrow_links). Since version 31.
  /// Since version 31.
  protocol::incidents incidents{};
  bool wants_padding = false;  ///< The receiver answers at once, with the same padding. Since version 31.
  bool leaves_verdict = false; ///< protocol::slow_peers::verdict::is_left_to_peer. Since version 31.
  std::string victim_offers{}; ///< budget_board::offers_for_peers(). Since version 31.
  uint64_t disk_reserve = 0;   ///< protocol::node_usage. Since version 32.
  /// The version of each of the sender's links that speaks an older one than the sender's newest. Since version 32.
  std::map<node_id, uint16_t> older_links{};

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, heartbeat& x) {
    return inspect_versioned(
        f, "crema::heartbeat", x.version, x.from, x.epoch, x.epoch_taken, x.to_get, x.got, x.former, x.time, x.stored,
        x.disk_free, x.drained, since(13, x.version, x.release), since(14, x.version, x.heard),
        since(14, x.version, x.wall), since(14, x.version, x.agreed), since(first_with_relays, x.version, x.reaches),
        since(first_with_sentinel, x.version, x.master.ticket), since(first_with_sentinel, x.version, x.master.lowest),
        since(first_with_sentinel, x.version, x.master.floor), since(first_with_sentinel, x.version, x.sentinel.seen),
        since(first_with_sentinel, x.version, x.sentinel.names),
        since(first_with_sentinel, x.version, x.sentinel.replica_hosts),
        since(first_with_sentinel, x.version, x.expired_keys), since(first_with_conditions, x.version, x.unfit),
        since(first_with_disk_levels, x.version, x.disk_level),
        since(first_with_awaited_replies, x.version, x.awaiting_client),
        since(first_with_awaited_replies, x.version, x.settled_below),
        since(first_with_awaited_replies, x.version, x.stops),
        since(first_with_awaited_replies, x.version, x.needs_peers),
        since(first_with_eviction, x.version, x.evicted_keys),
        since(first_with_field_deadlines, x.version, x.expired_fields),
        since(first_with_eviction, x.version, x.budget_sizes), since(first_with_slow_nodes, x.version, x.pace.held),
        since(first_with_slow_nodes, x.version, x.pace.interval_ms),
        since(first_with_slow_nodes, x.version, x.pace.limit_ms),
        since(first_with_slow_nodes, x.version, x.pace.verdict),
        since(first_with_slow_nodes, x.version, x.pace.backlog_rate),
        since(first_with_slow_nodes, x.version, x.padding),
        since(first_with_damage_reports, x.version, x.incidents.damage),
        since(first_with_damage_reports, x.version, x.incidents.repairs),
        since(first_with_damage_reports, x.version, x.incidents.differing_settings),
        since(first_with_damage_reports, x.version, x.incidents.restarts),
        since(first_with_slow_nodes, x.version, x.wants_padding),
        since(first_with_victim_offers, x.version, x.victim_offers),
        since(first_with_slow_nodes, x.version, x.leaves_verdict),
        since(first_with_lag_notes, x.version, x.pace.sees_lag),
        since(first_with_disk_reserves, x.version, x.disk_reserve),
        since(first_with_older_links, x.version, x.older_links));
  }
};

} // namespace crema
