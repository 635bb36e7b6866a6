// Writes Redis' RDB format (format.hpp). Collections get their plain encodings, which a server converts as its settings
// say when it loads them. Nothing is compressed.
#pragma once

#include "commands/collections/consumer_group.hpp"
#include "commands/rdb/format.hpp"
#include "commands/rdb/packed.hpp"
#include "commands/rdb/reader.hpp"

#include <map>

namespace crema::commands::rdb {

void append_length(std::string& out, uint64_t length);
void append_string(std::string& out, std::string_view text);
/// Adds the version and the checksum to the body of a payload.
void seal_payload(std::string& payload, work_meter& meter, dialect format = dialect::redis_7_0);

// The records of a file. A key is followed by its value: append_string(), or the head and body of a
// collection_encoder.
std::string file_header(dialect format);
void append_select_db(std::string& out, uint64_t db);
void append_function(std::string& out, std::string_view source_code);
/// @param expires_at_ms 0: never.
void append_key(std::string& out, uint8_t encoding, std::string_view key, uint64_t expires_at_ms);
/// @param crc the checksum of all bytes before.
std::string file_end(uint64_t crc);

/// Encodes a collection. Its count precedes its body in the RDB, but is known only at the end.
class collection_encoder {
public:
  /// @param earliest_deadline no field of the hash expires earlier. 0: none expires; otherwise the format of Redis 7.4
  /// replaces that of 7.0.
  collection_encoder(value_type type, dialect format, uint64_t earliest_deadline);

  /// Adds to a list or a set.
  void add(std::string_view element);
  /// @param deadline 0: never.
  void add_field(std::string_view field, std::string_view value, uint64_t deadline);
  void add_scored(std::string_view member, double score);

  /// @param fields field, value, field, value... @pre The ids increase.
  void add_entry(stream_id id, const std::vector<std::string_view>& fields);
  /// The length is counted here.
  void set_counters(const stream_counters& x) { counters_ = x; }
  // Groups stay in memory until finish(), with about 41 bytes for each pending entry.
  void add_group(const std::string& name, stream_id last_id, std::optional<int64_t> entries_read);
  void add_consumer(const std::string& group, const stream_consumer& x);
  void add_pending(const std::string& group, const pending_entry& x);

  /// Completes the body. Nothing may be added afterwards.
  void finish();
  value_type type() const { return type_; }
  uint64_t count() const { return count_; }
  dialect format() const { return format_; }
  uint8_t encoding() const;
  /// The bytes that precede the body.
  std::string head() const;

  /// The caller may move the bytes elsewhere and clear it at any time.
  std::string body;

private:
  struct consumer_record {
    uint64_t seen_ms = 0, active_ms = 0;
    std::string pending_ids;
  };
  struct group_record {
    stream_id last_id;
    std::optional<int64_t> entries_read;
    uint64_t pending_count = 0;
    std::string pending;
    std::map<std::string, consumer_record> consumers;
  };
  void end_node();
  void append_id(stream_id id);

  value_type type_;
  dialect format_;
  uint64_t earliest_deadline_;
  uint64_t count_ = 0; // Elements, or the nodes of a stream.
  stream_counters counters_;
  uint64_t length_ = 0;
  stream_id first_id_;
  std::map<std::string, group_record> groups_;
  // The node that is being filled.
  listpack_writer node_;
  int64_t node_entries_ = 0;
  stream_id node_id_;
  std::vector<std::string> node_fields_;
};

} // namespace crema::commands::rdb
