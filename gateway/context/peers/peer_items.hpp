// The contents of the notes between gateways (protocol/clients/note_streams.hpp): a sequence of items, each with its
// position in `peer_item` as the first byte.
#pragma once

#include "base/result.hpp"
#include "gateway/context/channel_table.hpp"
#include "gateway/context/peers/client_query.hpp"
#include "gateway/context/tracking.hpp"

#include <variant>

namespace crema::gateway::resp {

/// The number of subscribers at the sender.
struct subscribers_item {
  subscription kind = subscription::channel;
  std::string name;
  uint64_t count = 0;
};
struct query_item {
  uint64_t id = 0;
  client_query query;
};
struct findings_item {
  /// No query has this id. Its findings are the sender's busy scripts (encode_busy), which older releases ignore.
  static constexpr uint64_t busy_scripts_id = 0;
  /// Likewise. The count is the sender's Sentinel port, or 0.
  static constexpr uint64_t sentinel_port_id = UINT64_MAX;
  /// Follows the last subscription of a snapshot. Older releases neither send nor heed it.
  static constexpr uint64_t snapshot_end_id = UINT64_MAX - 1;
  /// The count is a cursor that the sender asks for, or 0. The lines are from encode_place(). Older releases ignore it.
  static constexpr uint64_t cursors_id = UINT64_MAX - 2;
  /// The lines are events of the sender (config/event_json.hpp). Older releases ignore them.
  static constexpr uint64_t events_id = UINT64_MAX - 3;
  /// The lines are from slot_readers::encoded(). Older releases ignore them.
  static constexpr uint64_t slot_readers_id = UINT64_MAX - 4;
  /// The lines are for vitals_board::learn(). Older releases ignore them.
  static constexpr uint64_t vitals_id = UINT64_MAX - 5;

  uint64_t id = 0; ///< As in the query_item.
  client_findings found;
};
using peer_item = std::variant<subscribers_item, protocol::key_change, invalidation, query_item, findings_item>;

void append_item(std::string& content, const peer_item& x);
result<std::vector<peer_item>> read_items(std::string_view content);

} // namespace crema::gateway::resp
