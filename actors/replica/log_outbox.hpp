// What the partitions of a shard have to say to other replicas, encoded as it is said.
#pragma once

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

struct outgoing_log_message {
  node_id to;
  partition_id partition;
  bool routine;
  bool is_background;          ///< A page for an owner that no commit waits for.
  std::string batch;           ///< Encoded as a batch of one, so that a large message need not be copied into another.
  bool is_transaction = false; ///< It may overtake others, and go through another node.
};
using log_outbox = std::vector<outgoing_log_message>;

} // namespace crema
