// Reads a collection from a snapshot of its partition, one part at a time
// (protocol/modes/strong/primary/snapshots.hpp). In a crdt bucket, KV.VERSION returns a whole collection in the same
// form.
#pragma once

#include "apps/transfer/collection_part.hpp"
#include "apps/transfer/pipeline.hpp"

#include <string>

namespace crema::cli {

struct open_snapshot {
  std::string partition, id;
};

/// Sends KV.SNAPSHOT with these arguments. An error reply becomes a failure with the same text.
result<resp_reply> ask_for_snapshot(pipeline& nodes, const std::string& partition, const command_words& arguments);
/// The same for several whole commands in one round trip.
result<std::vector<resp_reply>> ask_for_snapshots(pipeline& nodes, std::vector<command_words> commands);
/// Opens the selected bucket, which is in one partition. Fails with an ended snapshot if it has been sharded.
result<open_snapshot> open_only_partition(pipeline& nodes);
/// Opens the partition that holds a key now, also if the bucket has been sharded. @pre `bucket` is known and selected.
result<open_snapshot> open_partition_of(pipeline& nodes, const std::string& bucket, const std::string& key);
/// True if ask_for_snapshot() has failed because no node answers, or because of an interrupt.
bool is_cluster_lost(const failure& x);
/// True if the user may not run the command, or the node lacks it. Another run would fail too.
bool is_not_allowed(const failure& x);
/// True for a failure after which a new snapshot may succeed.
bool has_snapshot_ended(const failure& x);

class collection_export {
public:
  /// True if this item of a reply to KV.SNAPSHOT READ or FETCH describes a collection.
  static bool applies_to(const resp_reply& read);
  /// True if the item has all parts of its collection, so that next() sends no request.
  static bool is_whole(const resp_reply& read);

  /// Takes the first part out of `read`, if it is there. @pre applies_to(read)
  collection_export(pipeline& nodes, open_snapshot from, std::string key, resp_reply& read);

  /// Fails like ask_for_snapshot(). @pre The part before was not the last one.
  result<collection_part> next();
  /// The part that withdraws those that next() has returned; nothing if there were none.
  std::optional<collection_part> cancellation() const;

private:
  pipeline& nodes_;
  open_snapshot from_;
  std::string key_, type_;
  uint64_t expires_at_;
  std::optional<resp_reply> first_part_;
  uint64_t parts_ = 0;
  int64_t cursor_ = 0;
};

} // namespace crema::cli
