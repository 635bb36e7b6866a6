// Writes the collections of a backup or dump into the cluster. A key gets a collection as a whole or stays as it is: a
// small one in one atomic request, a large one by way of a temporary key (staged_collection.hpp). The exception
// is a large collection in a crdt bucket (batched_collection.hpp).
#pragma once

#include "apps/transfer/collection_gatherer.hpp"
#include "apps/transfer/pipeline.hpp"
#include "apps/transfer/staged_collection.hpp"

#include <functional>
#include <optional>
#include <string>

namespace crema::cli {

class collection_writer {
public:
  using on_outcome = std::function<void(const result<void>&)>;

  /// @param keeps_existing a key that a strong bucket has at the moment of the write is kept.
  explicit collection_writer(pipeline& nodes, bool keeps_existing = false)
      : nodes_(nodes), keeps_existing_(keeps_existing) {}

  /// Selects the bucket and takes the next part. One `report` of each collection is called, possibly later, unless the
  /// collection has expired or is cancelled, or its key is kept. @returns false if the pipeline has given up; so does
  /// break_off().
  bool write(const std::string& bucket, const std::string& key, collection_part&& part, on_outcome report);
  /// Says that no further part follows. Reports a collection that lacks its last part as failed.
  bool break_off();
  /// As break_off(), without a report.
  bool discard();

  /// The number of collections that were left out because they had expired.
  uint64_t expired() const { return expired_; }
  uint64_t kept() const { return kept_; }

private:
  struct unfinished {
    std::string bucket, key, type;
    uint64_t parts = 0;
    on_outcome report{};
    std::optional<staged_collection> staged{};
    uint64_t lives_until = 0; ///< When the last of the elements so far expires.
    bool given_up = false;    ///< The remaining parts are ignored.
  };

  bool take(collection_part&& part);
  bool gather(collection_part&& part);
  bool send_gathered(collection_part&& whole);
  bool send_small(collection_part&& part);
  bool send_whole(collection_part&& part, bool uses_script, bool if_missing = false);
  bool stage(collection_part&& part);
  bool give_up();

  pipeline& nodes_;
  bool keeps_existing_;
  std::optional<unfinished> current_;
  collection_gatherer gathered_{collection_gatherer::limit::none};
  std::optional<bool> may_run_script_; // Found out with the first small collection.
  uint64_t expired_ = 0, kept_ = 0;
};

} // namespace crema::cli
