// Reads a large collection of a crdt bucket with a cursor, so that each request is short. Such a bucket has no
// snapshots: a member that is added or removed during the scan may be in the result or not.
#pragma once

#include "apps/transfer/collection_part.hpp"
#include "apps/transfer/pipeline.hpp"

#include <set>

namespace crema::cli {

struct scanned_collection {
  std::string version;                  ///< As from KV.VERSION. After a concurrent write it is one that no key has.
  std::vector<collection_part> parts{}; ///< Empty: the key is a string or is gone.
};

/// The keys that are too large to be read in one request. Only crdt buckets have any. @pre The bucket is selected.
/// @returns nothing if the pipeline has given up.
std::optional<std::set<std::string>> keys_to_scan(pipeline& nodes, const std::string& bucket,
                                                  const std::vector<std::string>& keys);
/// Fails like ask_for_snapshot().
result<scanned_collection> scan_collection(pipeline& nodes, const std::string& key);

} // namespace crema::cli
