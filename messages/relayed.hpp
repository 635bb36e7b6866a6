// Messages for a node that the sender has no working link to. They go to the gossiper of a peer that reaches both,
// which passes them on, and the answers back (actors/gossiper/relay.hpp). Since version 22.
#pragma once

#include "messages/peer.hpp"
#include "messages/replica.hpp"
#include "messages/sync.hpp"

namespace crema {

template <class Message>
struct relayed {
  uint16_t version = message_version_newest;
  node_id to{};
  Message message; ///< In the same version.

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, relayed& x) {
    return inspect_versioned(f, "crema::relayed", x.version, x.to, x.message);
  }
};

/// With operations for any shards. Its `heard` is a time of the relay's clock.
using relayed_batch = relayed<replica_batch>;
using relayed_publication = relayed<publication>;
using relayed_listing = relayed<scrub_request>;
/// About one partition.
using relayed_count = relayed<count_request>;
using relayed_feed = relayed<feed_request>;
using relayed_inspection = relayed<inspect_request>;

} // namespace crema
