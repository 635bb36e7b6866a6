// Reads Redis' RDB format: the files of Redis 2 to 8 and Valkey 7 to 9, and the payloads of DUMP. The reader pulls
// bytes from a source and pushes what they mean to a visitor. For each key the calls are:
//
//   begin_key, then  string:  string_value
//                    list:    list_element...        from head to tail
//                    set:     set_member...
//                    zset:    zset_member...         in any order
//                    hash:    hash_field...
//                    stream:  stream_entry..., stream_state, (stream_group, (stream_consumer, stream_pending...)...)...
//   end_key
//
// The input is untrusted. Memory grows only with bytes that have arrived, and holds one string or one packed node at a
// time, at most 16 MiB to find duplicates (a larger collection is checked only that far), and 32 bytes for each pending
// entry of the current consumer group. Damage may be found after a part of a key has been visited, and a wrong checksum
// only at the end, so a caller that must not write damaged data reads the input twice.
#pragma once

#include "commands/collections/stream_id.hpp"
#include "commands/keyspace.hpp"
#include "commands/rdb/source.hpp"

#include <optional>
#include <vector>

namespace crema::commands::rdb {

/// A place between two records of a file, with all that is needed to resume there.
struct position {
  uint64_t offset = 0;   ///< The number of bytes of the RDB before this place.
  uint64_t checksum = 0; ///< The CRC-64 of these bytes.
  uint64_t db = 0;
  unsigned version = 0;   ///< The RDB version in the file's header.
  bool is_valkey = false; ///< The header begins with "VALKEY" (Valkey 9), which gives some codes another meaning.
};

struct key_header {
  std::string_view name; ///< Valid until end_key returns. Empty in a DUMP payload.
  value_type type = value_type::string;
  uint64_t db = 0;
  std::optional<int64_t>
      expires_at_ms;   ///< Unix time. The reader has no clock, so it also visits keys that have expired.
  uint64_t offset = 0; ///< The offset of the key's first record.
};

/// The arguments of XSETID. The reader derives what the RDB versions before 10 lack, as Redis does.
struct stream_counters {
  uint64_t length = 0;
  stream_id last_id, max_deleted_id;
  uint64_t entries_added = 0;
};

/// Something in the input that crema cannot represent.
struct unsupported_item {
  enum class kind : uint8_t {
    module_value,       ///< A key of a module's type. The key is not visited.
    other_value,        ///< A key of a newer built-in type, such as an array. The key is not visited.
    module_data,        ///< Global data of a module, or data that a module has attached to a key.
    stream_idempotency, ///< A stream remembers the ids of idempotent producers. The rest of it is visited.
    unowned_pending,    ///< A group has pending entries without a consumer (XNACK). The rest of it is visited.
    slot_import,        ///< The server was receiving slots, so it may have only a part of their keys.
    old_function,       ///< A function in the format of the release candidates of Redis 7.0.
  };
  kind what = kind::module_value;
  uint64_t db = 0;
  std::optional<std::string_view> key;
  std::string description; ///< A noun phrase for users, without the key: "a value of the module type ReJSON-RL".
};

/// Each function does nothing by default. A failure stops the reader, which returns it unchanged. Views are valid only
/// during the call. Numbers that the file stores in binary arrive as decimal text.
class visitor {
public:
  virtual ~visitor() = default;

  /// For example redis-ver, repl-id, repl-offset, repl-stream-db, aof-base, and lua (a script, before Redis 7).
  virtual result<void> aux(std::string_view /*name*/, std::string_view /*value*/) { return {}; }
  virtual result<void> select_db(uint64_t /*db*/) { return {}; }
  /// The argument of FUNCTION LOAD.
  virtual result<void> function(std::string_view /*code*/) { return {}; }
  /// The reader steps over the item and goes on. If the format does not allow that, it fails after this call.
  virtual result<void> unsupported(const unsupported_item& /*item*/) { return {}; }

  /// A list, set, sorted set or hash is never empty: as in Redis, a file's empty key is left out and a payload fails.
  virtual result<void> begin_key(const key_header& /*key*/) { return {}; }
  virtual result<void> end_key(const position& /*after*/) { return {}; }

  virtual result<void> string_value(std::string_view /*value*/) { return {}; }
  virtual result<void> list_element(std::string_view /*element*/) { return {}; }
  virtual result<void> set_member(std::string_view /*member*/) { return {}; }
  /// The score is never NaN.
  virtual result<void> zset_member(std::string_view /*member*/, double /*score*/) { return {}; }
  /// @param expires_at_ms 0: never. It may have passed, and is at most the limit of Redis.
  virtual result<void> hash_field(std::string_view /*field*/, std::string_view /*value*/, uint64_t /*expires_at_ms*/) {
    return {};
  }

  /// Ids increase and are above 0-0. @param fields field, value, field, value...; at least one pair.
  virtual result<void> stream_entry(stream_id /*id*/, const std::vector<std::string_view>& /*fields*/) { return {}; }
  /// Called once per stream, also if it has no entries.
  virtual result<void> stream_state(const stream_counters& /*counters*/) { return {}; }
  virtual result<void> stream_group(std::string_view /*name*/, stream_id /*last_id*/,
                                    std::optional<int64_t> /*entries_read*/) {
    return {};
  }
  /// A consumer of the last group. @param active_ms 0: it has never got an entry.
  virtual result<void> stream_consumer(std::string_view /*name*/, uint64_t /*seen_ms*/, uint64_t /*active_ms*/) {
    return {};
  }
  /// A pending entry of the last consumer. The entry itself may have been deleted from the stream.
  virtual result<void> stream_pending(stream_id /*id*/, uint64_t /*delivered_ms*/, uint64_t /*deliveries*/) {
    return {};
  }
};

struct read_options {
  /// The longest string or packed node, after decompression. A longer one fails the read.
  uint64_t string_bytes_max = uint64_t{512} << 20;
  /// A position from end_key. The source then begins at its offset, and the final checksum is still verified.
  std::optional<position> resume_at;
  /// The most that all compressed strings together may expand to.
  uint64_t expanded_bytes_max = UINT64_MAX;
  /// Is charged for the reading, if it is not null.
  work_meter* meter = nullptr;
};

/// True if the bytes begin with the header of an RDB file, which is 9 bytes long.
bool has_file_header(std::string_view start);

/// Reads one RDB, verifies its checksum unless the server wrote none, and consumes no byte beyond its end. The text of
/// a failure names the cause, the offset and the key. A failure of the source or the visitor is returned unchanged.
/// @returns the position after the last byte.
result<position> read_file(source& in, visitor& out, const read_options& options = {});

/// Reads the reply of DUMP as one key without a name or expiry. Fails with the error replies of RESTORE.
result<void> read_payload(std::string_view payload, visitor& out, const read_options& options = {});

} // namespace crema::commands::rdb
