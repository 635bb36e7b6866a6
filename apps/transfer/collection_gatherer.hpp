// Joins the parts of a collection for a crdt bucket, so that nothing is written of one that is cut off or that such a
// bucket cannot hold. The commands of the result are short enough to be one request each.
#pragma once

#include "apps/transfer/collection_part.hpp"

#include <optional>

namespace crema::cli {

/// A size as the limits of crdt buckets count it.
struct members_size {
  uint64_t members = 0, bytes = 0;
};
members_size size_of_members(const collection_part& part);

class collection_gatherer {
public:
  /// Concurrent writes can grow a collection beyond the limit for clients, so backups and dumps have none.
  enum class limit : uint8_t { of_clients, none };
  explicit collection_gatherer(limit which) : limit_(which) {}

  /// @returns nothing before the last part, and for a cancelled collection. A failure describes the collection as a
  /// noun phrase, such as "a list".
  std::optional<result<collection_part>> add(collection_part&& part);

private:
  void append(command_words&& command);

  limit limit_;
  collection_part whole_;
  members_size size_;
  size_t last_command_bytes_ = 0;
  std::string flaw_;
};

} // namespace crema::cli
