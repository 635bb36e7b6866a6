#include "commands/rdb/key_payload.hpp"

#include "commands/collections/hash_fields.hpp"
#include "commands/collections/sorted_set.hpp"
#include "commands/rdb/format.hpp"
#include "commands/rdb/writer.hpp"

namespace crema::commands::rdb {

namespace {

void check_payload_bytes(size_t bytes) {
  if (bytes > exchange_bytes_max)
    throw request_aborted{too_large_a_reply().error().text};
}

/// A small hash keeps its order of insertion.
void encode_hash(collection& hash, collection_encoder& out) {
  std::vector<member_item> fields;
  size_t bytes = 0;
  deadline_cursor deadlines{hash};
  hash.elements().visit_all([&](std::string_view key, std::string_view stored) {
    auto deadline = deadlines.deadline_of(key);
    if (!deadline)
      return true;
    if (hash.size() <= ordered_size_max) {
      fields.push_back({std::string{member_of(key)}, std::string{stored}});
      bytes += key.size() + stored.size();
    } else {
      out.add_field(member_of(key), field_value(stored), *deadline);
    }
    check_payload_bytes(bytes + out.body.size());
    return true;
  });
  sort_by_insertion(fields);
  for (const auto& x : fields)
    out.add_field(x.member, field_value(x.value),
                  out.encoding() == code::hash ? 0 : field_deadline(hash, x.member).value_or(0));
}

void encode_stream(stream from, collection_encoder& out) {
  std::vector<std::string_view> fields;
  from.elements().visit_all([&](std::string_view key, std::string_view stored) {
    fields.clear();
    for (protocol::byte_reader in{stored}; in.ok() && in.left() > 0;)
      metered_push(from.meter(), fields, in.bytes());
    out.add_entry(stream_id::from_key(key), fields);
    check_payload_bytes(out.body.size());
    return true;
  });
  out.set_counters({from.size(), from.last_id, from.max_deleted_id, static_cast<uint64_t>(from.entries_added)});
  work_bytes held{from.meter()};
  for (const auto& group : consumer_group::all_of(from)) {
    out.add_group(group.name(), group.last_id, group.entries_read);
    for (const auto& consumer : group.consumers()) {
      held.add(consumer.name.size());
      out.add_consumer(group.name(), consumer);
    }
    group.visit_pending(nullptr, {}, [&](const pending_entry& x) {
      held.add(0);
      out.add_pending(group.name(), x);
      return true;
    });
  }
}

void encode_collection(collection from, collection_encoder& out) {
  if (from.type() == value_type::hash)
    return encode_hash(from, out);
  if (from.type() == value_type::stream)
    return encode_stream(stream{std::move(from)}, out);
  from.elements().visit_all([&](std::string_view key, std::string_view value) {
    if (from.type() == value_type::zset)
      out.add_scored(member_of(key), sorted_set::score_in(value));
    else
      out.add(from.type() == value_type::list ? value : member_of(key));
    check_payload_bytes(out.body.size());
    return true;
  });
}

read_options payload_options(keyspace& keys) {
  return {exchange_bytes_max, std::nullopt, request_bytes_max, &keys.meter()};
}

/// Finds everything that would make payload_builder fail halfway.
class payload_checker final : public visitor {
public:
  explicit payload_checker(keyspace& keys) : keys_(keys) {}

  result<void> unsupported(const unsupported_item& item) override {
    return fail("ERR the payload has " + item.description + ", which crema cannot store");
  }
  result<void> begin_key(const key_header& key) override {
    if (key.type == value_type::string || keys_.options().collections != collection_support::refused)
      return {};
    return fail("ERR RESTORE of a " + std::string{type_name(key.type)} +
                " needs a strong bucket: SELECT one, or create one with `crema ctl bucket create NAME mode=strong`");
  }
  result<void> string_value(std::string_view value) override { return check(value); }
  result<void> list_element(std::string_view element) override { return check(element); }
  result<void> set_member(std::string_view member) override { return check(member); }
  result<void> zset_member(std::string_view member, double /*score*/) override { return check(member); }
  result<void> hash_field(std::string_view field, std::string_view value, uint64_t /*expires_at_ms*/) override {
    return check(field.size() > value.size() ? field : value);
  }
  result<void> stream_entry(stream_id /*id*/, const std::vector<std::string_view>& fields) override {
    size_t entry_bytes = 0;
    std::string_view longest;
    for (auto word : fields) {
      entry_bytes += word.size();
      longest = word.size() > longest.size() ? word : longest;
    }
    if (entry_bytes > exchange_bytes_max) // No reply could hold the entry.
      return too_large(exchange_bytes_max);
    return check(longest);
  }
  result<void> stream_group(std::string_view name, stream_id /*last_id*/, std::optional<int64_t> /*read*/) override {
    return check(name);
  }
  result<void> stream_consumer(std::string_view name, uint64_t /*seen_ms*/, uint64_t /*active_ms*/) override {
    return check(name);
  }

private:
  static unexpected too_large(size_t limit) {
    return fail("TOOBIG the payload is too large: it has a string or an element of more than " + std::to_string(limit) +
                " bytes");
  }

  /// A payload of 1 MB can expand to 40 million elements, which would keep other writers waiting for minutes.
  result<void> check(std::string_view element) {
    constexpr uint64_t elements_max = 4'000'000;
    keys_.meter().charge(50 + element.size() / 4);
    if (++count_ > elements_max)
      return fail("TOOBIG the payload has more than " + std::to_string(elements_max) +
                  " elements: copy the key with `crema import`, or with `crema dump` and `crema load`");
    if (element.size() > value_bytes_max)
      return too_large(value_bytes_max);
    return {};
  }

  keyspace& keys_;
  uint64_t count_ = 0;
};

class payload_builder final : public visitor {
public:
  payload_builder(keyspace& keys, const std::string& key, expiry_ms expires_at)
      : keys_(keys), key_(key), expires_at_(expires_at) {}

  result<void> begin_key(const key_header& key) override {
    collection empty{keys_, key_, key.type};
    empty.set_expiry(expires_at_);
    if (key.type == value_type::stream)
      stream_.emplace(std::move(empty));
    else if (key.type == value_type::zset)
      scored_.emplace(std::move(empty));
    else if (key.type != value_type::string)
      members_.emplace(plain_.emplace(std::move(empty)));
    return {};
  }
  result<void> end_key(const position& /*after*/) override {
    if (stream_)
      stream_->commit({});
    if (scored_)
      scored_->save({});
    if (plain_) {
      flush_list();
      members_->flush();
      plain_->save({});
    }
    return {};
  }

  result<void> string_value(std::string_view value) override {
    keys_.put(key_, {std::string{value}, expires_at_});
    return {};
  }
  result<void> list_element(std::string_view element) override {
    constexpr size_t batch_max = 256;
    list_tail_.emplace_back(element);
    if (list_tail_.size() == batch_max)
      flush_list();
    return {};
  }
  result<void> set_member(std::string_view member) override {
    members_->add(member);
    return {};
  }
  result<void> zset_member(std::string_view member, double score) override {
    auto size = scored_->size();
    scored_->put(member, std::nullopt, score);
    if (scored_->size() == size) // The reader misses duplicates in a very large set.
      throw request_aborted{"ERR Bad data format"};
    return {};
  }
  result<void> hash_field(std::string_view field, std::string_view value, uint64_t expires_at_ms) override {
    put_field(*plain_, field, value, expires_at_ms);
    return {};
  }

  result<void> stream_entry(stream_id id, const std::vector<std::string_view>& fields) override {
    stream_->append(id, {fields, 0});
    return {};
  }
  result<void> stream_state(const stream_counters& x) override {
    stream_->last_id = x.last_id;
    stream_->max_deleted_id = x.max_deleted_id;
    stream_->entries_added = static_cast<int64_t>(x.entries_added);
    return {};
  }
  result<void> stream_group(std::string_view name, stream_id last_id, std::optional<int64_t> entries_read) override {
    group_.emplace(*stream_, std::string{name});
    group_->last_id = last_id;
    group_->entries_read = entries_read;
    group_->save();
    return {};
  }
  result<void> stream_consumer(std::string_view name, uint64_t seen_ms, uint64_t active_ms) override {
    consumer_ = name;
    group_->put_consumer({consumer_, seen_ms, active_ms});
    return {};
  }
  result<void> stream_pending(stream_id id, uint64_t delivered_ms, uint64_t deliveries) override {
    group_->put_pending({id, consumer_, delivered_ms, deliveries});
    return {};
  }

private:
  void flush_list() {
    if (!list_tail_.empty())
      plain_->elements().insert_all_at(plain_->size(), {list_tail_.begin(), list_tail_.end()});
    list_tail_.clear();
  }

  keyspace& keys_;
  const std::string& key_;
  expiry_ms expires_at_;
  std::optional<collection> plain_; // A list, set or hash.
  std::optional<member_batch> members_;
  std::vector<std::string> list_tail_;
  std::optional<sorted_set> scored_;
  std::optional<stream> stream_;
  std::optional<consumer_group> group_;
  std::string consumer_;
};

} // namespace

std::string payload_of(keyspace& keys, const std::string& key, dialect format) {
  constexpr size_t footer_bytes = 10;
  const auto& found = *keys.find(key);
  std::string payload(1, static_cast<char>(code::string));
  if (found.type == value_type::string) {
    append_string(payload, (*keys.find_string(key))->value);
  } else {
    collection from{keys, key, found};
    collection_encoder out{found.type, format, found.type == value_type::hash ? earliest_field_deadline(from) : 0};
    encode_collection(std::move(from), out);
    out.finish();
    format = out.format();
    payload = static_cast<char>(out.encoding()) + out.head();
    payload.reserve(payload.size() + out.body.size() + footer_bytes);
    for (size_t at = 0; at < out.body.size(); at += metered_piece_bytes) {
      auto piece = std::string_view{out.body}.substr(at, metered_piece_bytes);
      keys.meter().charge_bytes(piece.size());
      payload += piece;
    }
  }
  seal_payload(payload, keys.meter(), format);
  check_payload_bytes(payload.size() + reply{}.bytes());
  return payload;
}

result<void> check_payload(std::string_view payload, keyspace& keys) {
  payload_checker checker{keys};
  return read_payload(payload, checker, payload_options(keys));
}

result<void> store_payload(std::string_view payload, keyspace& keys, const std::string& key, expiry_ms expires_at) {
  payload_builder builder{keys, key, expires_at};
  return read_payload(payload, builder, payload_options(keys));
}

} // namespace crema::commands::rdb
