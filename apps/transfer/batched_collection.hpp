// Writes a large collection into a crdt bucket, which cannot rename a key. It deletes the key and adds the members in
// batches, so clients see the key grow. Each batch is a transaction that also sets the expiry.
#pragma once

#include "apps/transfer/collection_part.hpp"
#include "apps/transfer/pipeline.hpp"

namespace crema::cli {

/// A failure says what has become of the key, and is_cluster_lost() applies to it. An interrupt does not end the write.
/// @param whole from collection_gatherer; each command is a batch. @param lifts_limit the user may run CLIENT NO-LIMIT.
result<void> write_in_batches(pipeline& nodes, const std::string& key, collection_part&& whole, bool lifts_limit);

} // namespace crema::cli
