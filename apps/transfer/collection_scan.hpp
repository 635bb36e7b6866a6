// Reads a large collection of a crdt bucket with a cursor, so that each request is short. Such a bucket has no
// snapshots: a member that is added or removed during the scan may be in the result or not.
#pragma once

#include "apps/transfer/bucket_scan.hpp"
#include "apps/transfer/collection_part.hpp"

#include <set>

namespace crema::cli {

struct scanned_collection {
  std::string version;                  ///< As from KV.VERSION. After a concurrent write it is one that no key has.
  std::vector<collection_part> parts{}; ///< Empty: the key is a string or is gone.
};

/// The keys that are too large to be read in one request. Only crdt buckets have any. Both functions fail like
/// ask_for_snapshot(). @pre The keys are of the scan's last page.
result<std::set<std::string>> keys_to_scan(bucket_scan& scan, const std::vector<std::string>& keys);
result<scanned_collection> scan_collection(bucket_scan& scan, const std::string& key);

} // namespace crema::cli
