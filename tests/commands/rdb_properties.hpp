// The laws that hold for any bytes that are given to the RDB reader. The fuzzer and the unit tests share them.
#pragma once

#include "commands/numbers.hpp"
#include "commands/rdb/key_payload.hpp"
#include "commands/rdb/writer.hpp"

namespace crema::commands::rdb_properties {

/// Writes the calls down as text.
struct transcript : rdb::visitor {
  std::string text;
  std::vector<std::pair<rdb::position, size_t>> key_ends; ///< With the length of the text at each.

  result<void> note(std::initializer_list<std::string_view> words) {
    for (auto word : words)
      text.append(word.substr(0, 100)).append(" ");
    return {};
  }
  result<void> aux(std::string_view name, std::string_view value) override { return note({"aux", name, value}); }
  result<void> function(std::string_view code) override { return note({"function", code}); }
  result<void> unsupported(const rdb::unsupported_item& x) override {
    return note({"!", x.key.value_or("-"), x.description});
  }
  result<void> begin_key(const rdb::key_header& x) override {
    auto expiry = x.expires_at_ms ? "@" + std::to_string(*x.expires_at_ms) : "";
    return note({std::to_string(x.db) + ":" + std::string{x.name} + expiry, type_name(x.type)});
  }
  result<void> end_key(const rdb::position& after) override {
    text += "; ";
    key_ends.emplace_back(after, text.size());
    return {};
  }
  result<void> string_value(std::string_view x) override { return note({x}); }
  result<void> list_element(std::string_view x) override { return note({x}); }
  result<void> set_member(std::string_view x) override { return note({x}); }
  result<void> zset_member(std::string_view x, double score) override { return note({x, double_text(score)}); }
  result<void> hash_field(std::string_view field, std::string_view value, uint64_t expires_at_ms) override {
    return expires_at_ms == 0 ? note({field, value}) : note({field, value, "@" + std::to_string(expires_at_ms)});
  }
  result<void> stream_entry(stream_id id, const std::vector<std::string_view>& fields) override {
    return note({id.text(), fields.at(0), fields.at(1)});
  }
  result<void> stream_state(const rdb::stream_counters& x) override {
    return note({"last", x.last_id.text(), "added", std::to_string(x.entries_added)});
  }
  result<void> stream_group(std::string_view name, stream_id last, std::optional<int64_t> read) override {
    return note({"group", name, last.text(), std::to_string(read.value_or(-1))});
  }
  result<void> stream_consumer(std::string_view name, uint64_t seen_ms, uint64_t /*active_ms*/) override {
    return note({"consumer", name, std::to_string(seen_ms)});
  }
  result<void> stream_pending(stream_id id, uint64_t time_ms, uint64_t count) override {
    return note({"pending", id.text(), std::to_string(time_ms), std::to_string(count)});
  }
};

/// Gives one byte at a time.
struct trickle : rdb::memory_source {
  using memory_source::memory_source;
  result<std::string_view> peek() override { return rest().substr(0, 1); }
};

struct scratch_keys : stored_keys {
  uint64_t trees = 0;
  std::string new_tree_id() override { return std::to_string(++trees); }
};

inline std::string sealed(std::string body) {
  work_meter meter;
  rdb::seal_payload(body, meter);
  return body;
}

/// The result does not depend on how the bytes arrive, and exactly the bytes of the RDB are consumed.
inline bool holds_for_file(std::string_view bytes) {
  rdb::memory_source whole{bytes};
  trickle slow{bytes};
  transcript first, second;
  auto end = rdb::read_file(whole, first), slow_end = rdb::read_file(slow, second);
  if (first.text != second.text || end.has_value() != slow_end.has_value())
    return false;
  return end ? end->offset + whole.rest().size() == bytes.size() && slow.rest() == whole.rest()
             : end.error().text == slow_end.error().text;
}

/// A payload that passes the check can be stored, and the DUMP of that key survives another RESTORE unchanged.
inline bool holds_for_payload(const std::string& payload) {
  scratch_keys stored;
  keyspace keys{stored, 0, {collection_support::enabled}}; // No field has expired at this time.
  try {
    if (!rdb::check_payload(payload, keys))
      return keys.take().empty() && keys.pages().empty();
    if (!rdb::store_payload(payload, keys, "first", 0) || keys.find("first") == nullptr)
      return false;
    auto dumped = rdb::payload_of(keys, "first");
    return rdb::check_payload(dumped, keys) && rdb::store_payload(dumped, keys, "second", 0) &&
           rdb::payload_of(keys, "second") == dumped;
  } catch (const request_aborted& aborted) {
    return aborted.error.starts_with("TOOBIG");
  }
}

} // namespace crema::commands::rdb_properties
