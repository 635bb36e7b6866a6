// The part that a node adds to each round of anti-entropy for the hold_back of its peers.
#pragma once

#include "protocol/data/node_set.hpp"

namespace crema::protocol {

struct site_note {
  node_set up;   ///< The members that the sender hears, and itself. Empty: no bucket is held back.
  node_set held; ///< The members whose writes it holds back.
  bool has_gathered = false;
  timestamp summary_time = 0; ///< No summary that it has made so far has a later time.
};

} // namespace crema::protocol
