// What the partitions of a shard have to say to other replicas, encoded as it is said.
#pragma once

#include "protocol/message_version.hpp"
#include "protocol/modes/strong/log/log_message.hpp"

#include <string>
#include <vector>

namespace crema {

/// Other messages belong to catch-ups and scrubs, in which a replica may have to read or write much at once.
inline bool is_routine(const protocol::strong::log_message& m) {
  using kind = protocol::strong::log_message::kind;
  return m.what == kind::entries || m.what == kind::taken || m.what == kind::uses || m.what == kind::transaction ||
         m.what == kind::copy_answer;
}

/// A peer that speaks an older version cannot decode the message.
inline uint16_t first_version_of(const protocol::strong::log_message& m) {
  return m.what >= protocol::strong::log_message::kind::fetch ? first_with_damaged_vnodes
         : is_between_primaries(m)                            ? first_with_transactions
                                                              : first_with_modes;
}

struct outgoing_log_message {
  node_id to;
  partition_id partition;
  bool routine;
  bool is_background;          ///< A page for an owner that no commit waits for.
  std::string batch;           ///< Encoded as a batch of one, so that a large message need not be copied into another.
  bool is_transaction = false; ///< It may overtake others, and go through another node.
  uint16_t first_version = first_with_modes;
};
using log_outbox = std::vector<outgoing_log_message>;

} // namespace crema
