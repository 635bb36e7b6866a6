// What the parts of the node actor share.
#pragma once

#include "actors/errors.hpp"
#include "actors/interfaces.hpp"
#include "actors/stateful.hpp"
#include "protocol/health/node_condition.hpp"
#include "protocol/health/zone_lag.hpp"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace crema {

struct node_state {
  static inline constexpr const char* name = "node";
  static constexpr std::chrono::seconds status_timeout{2};

  struct peer {
    bool linked = false;
    bool up = false;
    std::string why = "not linked yet";
    uint64_t epoch = 0;
    bool drained = false;
    std::string release;              // Empty: not known.
    uint16_t version = 0;             // Of the messages on the link.
    protocol::monotonic down_since{}; // If it is down: as far as this process knows.
    std::optional<node_id> via{};     // It is down, and requests reach it through this peer.
    std::string unfit{};              // From its last peer_notice on this link.

    bool takes_requests() const { return up || via; }
  };
  bool drained = false; // This node.
  bool left = false;    // It is no member any more.
  env_ptr env;
  node_options options;
  std::vector<caf::actor> coordinators, replicas;
  caf::actor ring_manager, gossiper, handoff;
  std::map<node_id, peer> peers;                                     // All members but this node.
  std::map<node_id, protocol::monotonic> unfit_since, limping_since; // As this node has noticed it, also of itself.
  std::map<node_id, peer_linked> links;
  int lane_links = 0; // The open links of single lanes.
  /// Orderly stop: the actors told to stop and not gone yet; then comes the next group.
  std::vector<std::vector<caf::actor>> stop_groups;
  std::set<caf::actor_addr> stopping;
  bool stop_requested = false;
  static constexpr size_t refusals_max = 64;
  std::map<std::string, std::string> refusals; // The last one that was logged, by the peer's name. Emptied when full.
  static constexpr std::chrono::seconds twin_told{3};
  std::map<node_id, protocol::monotonic> twins; // Who has said hello although its node is up elsewhere, since when.
  protocol::monotonic started{};
  std::optional<vnodes_incomplete> incomplete; ///< Vnodes that do not serve yet; nothing: not known yet.
  bool waited = false;                         ///< Long enough for peers that are not there.
  std::set<std::string> up;                    // Names of members, as last told.
  bool begins = false;                         // It holds nothing yet, and has met nobody, nor was refused.
  static constexpr std::chrono::seconds look_first{3}, look_max{30};
  std::chrono::seconds look_next = look_first;
  std::map<node_id, size_t> places_tried;

  protocol::zone_lag zones;
  protocol::fault_watch watch;
  lease_instant next_probe{}, lanes_asked{}, next_memory_warning{};
  std::string out_of_memory;        // Names the budgets that refuse writes; empty: none does.
  std::set<std::string> unanswered; // Names of coordinators and replicas that have not answered since then.
  protocol::node_facts facts;
  protocol::node_condition condition; // Follows from the facts.

  std::map<std::string, protocol::tombstone_load> tombstone_loads; // By the names in `unanswered`.
  protocol::tombstone_outlook tombstones;

  protocol::ring_ptr agreed;           // As the ring manager has it.
  protocol::ring_ptr ring;             // With the addresses of today.
  std::set<node_id> preferred_masters; // By that ring.

  std::vector<caf::actor> listeners() const {
    auto all = coordinators;
    all.push_back(gossiper);
    all.push_back(handoff);
    return all;
  }
  /// Of links: the ring manager too, and replicas.
  std::vector<caf::actor> link_listeners() const {
    auto all = listeners();
    all.push_back(ring_manager);
    all.insert(all.end(), replicas.begin(), replicas.end());
    return all;
  }
};
using node_self = stateful<node_state>*;

// node_hello.cpp: who may link with this node?
caf::result<welcome> on_hello(node_self self, const hello& x);

// node_service.cpp: does it serve clients, and whom are they sent to if not?
/// Assesses the node anew, and tells the gateway, the Sentinel board and the peers.
void update_condition(node_self self);
/// Keeps in `since` the members for which a condition holds, each with the time at which it was first seen to.
void note_since(node_self self, std::map<node_id, protocol::monotonic>& since,
                const std::function<bool(node_id)>& holds);
/// Corrects the advice in `text` for members that seem lost, but are running and refuse the link.
std::string with_rejections(const node_state& st, std::string text);
void set_drained(node_self self, bool drained);
void on_drain(node_self self, const topology_query& query);
/// This node is no member of the newest ring.
void no_member_any_more(node_self self);
/// Commands of clients wait until it is: they would be refused while nobody serves their keys yet.
/// @param at_last whatever is missing.
void become_ready(node_self self, bool at_last);

// node_vitals.cpp
void check_vitals(node_self self);

// node_addresses.cpp: where members are reached now.
void tell_addresses(node_self self, const peer_linked& x, std::vector<address_note> notes);
void on_addresses(node_self self, const address_notes& x);
/// Peers that are not linked are dialled at the next address that is known of them.
void on_look_elsewhere(node_self self);

// node_status.cpp
void on_status(node_self self, const status_query& query);

} // namespace crema
