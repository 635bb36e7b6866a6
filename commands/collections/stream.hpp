// A stream. Its second tree holds the consumer groups (consumer_group.hpp).
//
//   elements  id (stream_id.hpp) -> bytes field | bytes value | ...
//   meta      varints: last id, largest deleted id, entries added
#pragma once

#include "commands/arguments.hpp"
#include "commands/collections/collection.hpp"
#include "commands/collections/stream_id.hpp"
#include "commands/numbers.hpp"

namespace crema::commands {

class stream : public collection {
public:
  explicit stream(collection x);
  static result<stream> open(keyspace& keys, const std::string& key);
  /// As open(), but fails if the key does not exist.
  static result<stream> open_existing(keyspace& keys, const std::string& key);
  /// Writes the counters and the head.
  void commit(std::string_view event);

  /// @pre last_id < id
  void append(stream_id id, argument_reader fields);
  /// 0-0 if the stream is empty.
  stream_id first_id() { return size() > 0 ? id_at(0) : stream_id{}; }
  stream_id id_at(uint64_t rank) { return stream_id::from_key(elements().key_at(rank)); }
  /// Both bounds are inclusive.
  rank_range ranks_of(stream_id first, stream_id last);
  /// The replies [id, [field, value, ...]] of the first `count_max` of these entries.
  reply entries(rank_range ranks, uint64_t count_max = UINT64_MAX, bool backwards = false);
  std::optional<reply> find_entry(stream_id id);

  /// True if XDEL may have removed an entry at or after this id.
  bool may_have_gaps_from(stream_id id);
  /// The number of entries that were ever added up to this id. Nothing: deletions have made it unknown.
  std::optional<int64_t> added_up_to(stream_id id);

  stream_id last_id, max_deleted_id;
  int64_t entries_added = 0;
};

} // namespace crema::commands
