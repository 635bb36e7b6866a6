#include "commands/rdb/writer.hpp"

#include "commands/held_time.hpp"

#include <cstring>

namespace crema::commands::rdb {

void append_length(std::string& out, uint64_t length) {
  protocol::byte_writer bytes{out};
  if (length < 64) {
    bytes.u8(static_cast<uint8_t>(length));
  } else if (length < 16384) {
    bytes.be16(static_cast<uint16_t>(uint64_t{prefix::bits_14} * 256 + length));
  } else if (length <= UINT32_MAX) {
    bytes.u8(prefix::bits_32);
    bytes.be16(static_cast<uint16_t>(length >> 16));
    bytes.be16(static_cast<uint16_t>(length));
  } else {
    bytes.u8(prefix::bits_64);
    bytes.be64(length);
  }
}

void append_string(std::string& out, std::string_view text) {
  auto number = text.size() <= 11 ? to_integer(text) : std::nullopt;
  if (!number || *number < INT32_MIN || *number > INT32_MAX) {
    append_length(out, text.size());
    out += text;
    return;
  }
  auto width = *number >= INT8_MIN && *number <= INT8_MAX ? 0 : *number >= INT16_MIN && *number <= INT16_MAX ? 1 : 2;
  out += static_cast<char>(prefix::int8 + width);
  append_little_endian(out, static_cast<uint64_t>(*number), size_t{1} << width);
}

void seal_payload(std::string& payload, work_meter& meter, dialect format) {
  append_little_endian(payload, static_cast<uint64_t>(format), 2);
  append_little_endian(payload, checksum(payload, 0, meter), 8);
}

std::string file_header(dialect format) {
  return (format == dialect::valkey_9 ? "VALKEY0" : "REDIS00") + std::to_string(static_cast<unsigned>(format));
}

void append_select_db(std::string& out, uint64_t db) {
  out += static_cast<char>(code::select_db);
  append_length(out, db);
}

void append_function(std::string& out, std::string_view source_code) {
  out += static_cast<char>(code::function);
  append_string(out, source_code);
}

void append_key(std::string& out, uint8_t encoding, std::string_view key, uint64_t expires_at_ms) {
  if (expires_at_ms != 0) {
    out += static_cast<char>(code::expiry_ms);
    append_little_endian(out, expires_at_ms, 8);
  }
  out += static_cast<char>(encoding);
  append_string(out, key);
}

std::string file_end(uint64_t crc) {
  std::string end(1, static_cast<char>(code::end));
  append_little_endian(end, checksum(end, crc), 8);
  return end;
}

collection_encoder::collection_encoder(value_type type, dialect format, uint64_t earliest_deadline)
    : type_(type), format_(earliest_deadline != 0 ? std::max(format, dialect::redis_7_4) : format),
      earliest_deadline_(limited_deadline(earliest_deadline)) {}

uint8_t collection_encoder::encoding() const {
  if (earliest_deadline_ != 0)
    return format_ == dialect::valkey_9 ? code::valkey_expiring_hash : code::expiring_hash;
  if (type_ == value_type::stream && format_ != dialect::redis_7_0)
    return code::stream_3;
  constexpr std::array<uint8_t, 6> codes{code::string, code::list, code::set, code::zset, code::hash, code::stream_2};
  return codes[static_cast<size_t>(type_)];
}

std::string collection_encoder::head() const {
  std::string bytes;
  if (encoding() == code::expiring_hash)
    append_little_endian(bytes, earliest_deadline_, 8);
  append_length(bytes, count_);
  return bytes;
}

void collection_encoder::add(std::string_view element) {
  append_string(body, element);
  ++count_;
}

/// Redis refuses a held deadline, so that stays postponed as far as Redis allows.
void collection_encoder::add_field(std::string_view field, std::string_view value, uint64_t deadline) {
  deadline = limited_deadline(deadline);
  if (encoding() == code::expiring_hash)
    append_length(body, deadline == 0 ? 0 : deadline - earliest_deadline_ + 1);
  add(field);
  append_string(body, value);
  if (encoding() == code::valkey_expiring_hash)
    append_little_endian(body, deadline == 0 ? UINT64_MAX : deadline, 8);
}

void collection_encoder::add_scored(std::string_view member, double score) {
  add(member);
  uint64_t bits = 0;
  std::memcpy(&bits, &score, sizeof bits);
  append_little_endian(body, bits, 8);
}

/// The layout of a node is in stream_reader.cpp. Its limits are the defaults of Redis.
void collection_encoder::add_entry(stream_id id, const std::vector<std::string_view>& fields) {
  constexpr int64_t node_entries_max = 100;
  constexpr size_t node_bytes_max = 4096;
  if (length_++ == 0)
    first_id_ = id;
  if (node_entries_++ == 0) {
    node_id_ = id;
    for (size_t i = 0; i < fields.size(); i += 2)
      node_fields_.emplace_back(fields[i]);
  }
  auto has_same_fields = fields.size() == 2 * node_fields_.size();
  for (size_t i = 0; has_same_fields && i < node_fields_.size(); ++i)
    has_same_fields = fields[2 * i] == node_fields_[i];
  auto pairs = static_cast<int64_t>(fields.size() / 2);
  node_.add(has_same_fields ? entry_has_same_fields : 0);
  node_.add(static_cast<int64_t>(id.ms - node_id_.ms));
  node_.add(static_cast<int64_t>(id.sequence - node_id_.sequence));
  if (!has_same_fields)
    node_.add(pairs);
  for (size_t i = 0; i < fields.size(); ++i)
    if (!has_same_fields || i % 2 == 1)
      node_.add(fields[i]);
  node_.add(has_same_fields ? pairs + 3 : 2 * pairs + 4);
  if (node_entries_ == node_entries_max || node_.bytes() >= node_bytes_max)
    end_node();
}

void collection_encoder::end_node() {
  listpack_writer whole;
  for (auto number : {std::exchange(node_entries_, 0), int64_t{0}, static_cast<int64_t>(node_fields_.size())})
    whole.add(number);
  for (const auto& field : std::exchange(node_fields_, {}))
    whole.add(field);
  whole.add(int64_t{0});
  whole.add_all(std::exchange(node_, {}));
  append_string(body, node_id_.key());
  add(whole.finish());
}

void collection_encoder::add_group(const std::string& name, stream_id last_id, std::optional<int64_t> entries_read) {
  auto& group = groups_[name];
  group.last_id = last_id;
  group.entries_read = entries_read;
}

void collection_encoder::add_consumer(const std::string& group, const stream_consumer& x) {
  auto& record = groups_[group].consumers[x.name];
  record.seen_ms = x.seen_ms;
  record.active_ms = x.active_ms;
}

void collection_encoder::add_pending(const std::string& group, const pending_entry& x) {
  auto& record = groups_[group];
  auto id = x.id.key();
  record.consumers[x.consumer].pending_ids += id;
  record.pending += id;
  append_little_endian(record.pending, x.delivered_ms, 8);
  append_length(record.pending, x.deliveries);
  ++record.pending_count;
}

void collection_encoder::append_id(stream_id id) {
  append_length(body, id.ms);
  append_length(body, id.sequence);
}

void collection_encoder::finish() {
  if (type_ != value_type::stream)
    return;
  if (node_entries_ > 0)
    end_node();
  append_length(body, length_);
  for (auto id : {counters_.last_id, first_id_, counters_.max_deleted_id})
    append_id(id);
  append_length(body, counters_.entries_added);
  append_length(body, groups_.size());
  for (const auto& [name, group] : groups_) {
    append_string(body, name);
    append_id(group.last_id);
    append_length(body, static_cast<uint64_t>(group.entries_read.value_or(-1)));
    append_length(body, group.pending_count);
    body += group.pending;
    append_length(body, group.consumers.size());
    for (const auto& [consumer_name, consumer] : group.consumers) {
      append_string(body, consumer_name);
      append_little_endian(body, consumer.seen_ms, 8);
      if (encoding() == code::stream_3)
        append_little_endian(body, consumer.active_ms == 0 ? UINT64_MAX : consumer.active_ms, 8);
      append_length(body, consumer.pending_ids.size() / sizeof(stream_id));
      body += consumer.pending_ids;
    }
  }
}

} // namespace crema::commands::rdb
