// A request at a primary, and its answer.
#pragma once

#include "protocol/modes/strong/log/log_message.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

/// The sender that the shell is to answer.
struct asker {
  uint64_t source = 0, request = 0;
  node_id node{}; ///< Of the coordinator.
};

struct client_command {
  asker from;
  request_id id;
  request what;
};

/// Why a request cannot run yet.
enum class wait_reason : uint8_t {
  lease,          ///< The term has not begun, or an in-sync owner is not held by a lease.
  record,         ///< A record is being loaded from the disk.
  sliced_request, ///< A long request has the partition, or this one is long and waits for its turn.
  paused_attempt, ///< It is long, and so is an attempt that is paused in its partition.
  older_client,   ///< An older blocked client has an offer for one of its keys.
  eviction,       ///< It adds data, and the partition is too far above its budget.
  lock,           ///< A request across partitions has locked one of its keys.
  attempt,        ///< It crosses partitions, and waits for their locks, records or votes.
  move,           ///< It renames a collection, and a sharding job is still copying one that was renamed before.
};

struct answer {
  asker to;
  std::string reply;      ///< Encoded; of a refusal the reason, in words.
  bool refused = false;   ///< The request cannot be answered now, and may be sent again.
  bool has_run = false;   ///< The request is refused although it has taken effect.
  bool has_moved = false; ///< The request is refused for good, and belongs to the bucket's successor.
  uint64_t hot_key = 0;   ///< The hash of a contended key, or 0 (transactions/hot_keys.hpp).
};

} // namespace crema::protocol::strong
