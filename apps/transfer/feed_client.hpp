// Reads the change feed of the selected bucket with KV.CHANGES.
#pragma once

#include "apps/transfer/collection_part.hpp"
#include "apps/transfer/pipeline.hpp"
#include "protocol/changes/change.hpp"

#include <set>

namespace crema::cli {

struct feed_batch {
  std::string cursor;
  std::vector<protocol::change> changes;
  std::string state; ///< "end", "more" or "waiting".
  uint64_t complete_ms = 0, now_ms = 0;
  std::string cause;
  std::set<std::string> unread;
};

/// Enough keys per call for a consumer to keep up.
constexpr const char* feed_batch_keys = "10000";

/// Fails with errc::behind if the cursor is too old, and otherwise like ask_for_snapshot().
result<feed_batch> read_feed(pipeline& nodes, const std::string& cursor, const command_words& options);
/// The one part of a collection that the feed has given. Takes its commands.
collection_part part_of(protocol::change& collection);
/// Fails if a bucket that has keys has no feed, or if none has one. @param what the tool that needs it.
result<void> require_feeds(pipeline& nodes, const std::vector<bucket_facts>& buckets, const std::string& what);

} // namespace crema::cli
