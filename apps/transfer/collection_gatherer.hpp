// Joins the parts of a collection into one, because a crdt bucket takes a collection in a single write. It also finds
// the collections that such a bucket cannot hold, and keeps no more of them than the size limit.
#pragma once

#include "apps/transfer/collection_part.hpp"

#include <optional>

namespace crema::cli {

class collection_gatherer {
public:
  /// Concurrent writes can grow a collection beyond the limit for clients, so backups and dumps have a higher one.
  enum class limit : uint8_t { of_clients, of_restores };
  explicit collection_gatherer(limit which) : limit_(which) {}

  /// @returns nothing before the last part, and for a cancelled collection. A failure describes the collection as a
  /// noun phrase, such as "a list".
  std::optional<result<collection_part>> add(collection_part&& part);

private:
  void count(const command_words& command);

  limit limit_;
  collection_part whole_;
  uint64_t members_ = 0, bytes_ = 0;
  std::string flaw_;
};

} // namespace crema::cli
