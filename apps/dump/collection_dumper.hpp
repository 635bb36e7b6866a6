// Reads the keys of a strong bucket for `crema dump`. A collection comes from a snapshot, so its parts are of one
// moment.
#pragma once

#include "apps/dump/record.hpp"
#include "apps/transfer/collection_export.hpp"

#include <functional>
#include <optional>
#include <string>

namespace crema::cli {

class collection_dumper {
public:
  /// @param write takes each part, or the value of a string. False: the dump has to stop.
  /// @param bucket one of nodes.buckets(), which follow a sharding.
  collection_dumper(pipeline& nodes, const bucket_facts& bucket, std::function<bool(record&&)> write)
      : nodes_(nodes), bucket_(bucket), write_(std::move(write)) {}

  /// Writes strings and small collections, many per round trip. @returns the other keys.
  result<std::vector<std::string>> dump_small(const std::vector<std::string>& keys);
  /// Begins the key again if the primary changes. Fails like ask_for_snapshot().
  result<void> dump(const std::string& key);
  /// Closes the snapshot, which otherwise serves the next key of the same partition.
  result<void> close();

private:
  /// Handles a reply to FETCH, and removes the keys that it covers.
  /// @returns the written keys that the rate has not counted: all but the first.
  size_t take_fetched(resp_reply& fetched, std::vector<std::string>& keys, std::vector<std::string>& others);
  result<void> try_key(const std::string& key);
  result<void> open_for(const std::string& key);
  result<void> write_parts(const std::string& key, collection_export parts);

  pipeline& nodes_;
  const bucket_facts& bucket_;
  std::function<bool(record&&)> write_;
  std::optional<open_snapshot> snapshot_;
};

} // namespace crema::cli
