// A request at a primary, and its answer.
#pragma once

#include "protocol/modes/strong/request.hpp"

#include <chrono>

namespace crema::protocol::strong {

/// The sender that the shell is to answer.
struct asker {
  uint64_t source = 0, request = 0;
  node_id node{}; ///< Of the coordinator.
};

struct answer {
  asker to;
  std::string reply;    ///< Encoded; of a refusal the reason, in words.
  bool refused = false; ///< The request cannot be answered now, and may be sent again.
  bool has_run = false; ///< The request is refused although it has taken effect.
};

/// A request that is kept to be run later.
struct kept_request {
  asker from;
  uint64_t client = 0, number = 0;
  request what;
  std::chrono::nanoseconds came{};
};

} // namespace crema::protocol::strong
