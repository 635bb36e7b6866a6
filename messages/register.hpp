// The one list of everything that may travel between nodes. A type that is missing here arrives as an empty message, so
// tests/actors/messages/messages_test.cpp sends each of them through a serializer and back.
#pragma once

#include "messages/addresses.hpp"
#include "messages/instantiated.hpp"
#include "messages/peer.hpp"
#include "messages/relayed.hpp"
#include "messages/replica.hpp"
#include "messages/sizes.hpp"
#include "messages/sync.hpp"

#include <caf/all.hpp>

#include <optional>

// clang-format off
#define CREMA_MESSAGES_BETWEEN_NODES(each) \
  each(replica_batch) \
  each(answer_batch) \
  each(clock_request) \
  each(clock_reply) \
  each(page_request) \
  each(key_state) \
  each(page_message) \
  each(page_applied) \
  each(fill_request) \
  each(stored_key) \
  each(logged_dot) \
  each(fill_page) \
  each(vnode_state_note) \
  each(sync_state) \
  each(sync_resend) \
  each(sync_hurry) \
  each(count_request) \
  each(count_reply) \
  each(scrub_request) \
  each(listed_key) \
  each(scrub_found) \
  each(scrub_read) \
  each(scrub_states) \
  each(key_repair) \
  each(key_repairs) \
  each(keys_repaired) \
  each(hello) \
  each(peer_handles) \
  each(welcome) \
  each(heartbeat) \
  each(ring_message) \
  each(join_request) \
  each(join_answer) \
  each(address_note) \
  each(address_notes) \
  each(lease_note) \
  each(log_batch) \
  each(publication) \
  each(lane_note) \
  each(relayed_batch) \
  each(relayed_publication) \
  each(relayed_listing) \
  each(relayed_count) \
  each(script_note) \
  each(client_note) \
  each(sizes_request) \
  each(sizes_reply) \
  each(message_piece) \
  each(feed_request) \
  each(feed_reply) \
  each(relayed_feed) \
  each(inspect_request) \
  each(inspect_reply) \
  each(relayed_inspection)
// clang-format on

#define CREMA_ADD(type) CAF_ADD_TYPE_ID(crema, (crema::type))
CAF_BEGIN_TYPE_ID_BLOCK(crema, caf::first_custom_type_id)
CREMA_MESSAGES_BETWEEN_NODES(CREMA_ADD)
CAF_END_TYPE_ID_BLOCK(crema)
#undef CREMA_ADD
CREMA_MESSAGES_BETWEEN_NODES(CREMA_INSTANTIATED_ELSEWHERE)

namespace crema {

/// Adds every message type to an actor system's configuration.
void register_messages(caf::actor_system_config& config);

/// The version a message from node to node is written in; nothing: it is none of those (an error, say).
std::optional<uint16_t> version_of(const caf::message& message);

} // namespace crema
