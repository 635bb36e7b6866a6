#include "commands/collections/stream.hpp"

namespace crema::commands {

namespace {

reply entry_reply(stream_id id, std::string_view stored, work_meter& meter) {
  reply_items fields{meter};
  for (protocol::byte_reader in{stored}; in.ok() && in.left() > 0;)
    fields.add(in.bytes());
  return reply::array_of(id.to_reply(), fields.take());
}

} // namespace

stream::stream(collection x) : collection(std::move(x)) {
  protocol::byte_reader in{meta()};
  last_id = {in.varint(), in.varint()};
  max_deleted_id = {in.varint(), in.varint()};
  entries_added = static_cast<int64_t>(in.varint());
}

result<stream> stream::open(keyspace& keys, const std::string& key) {
  CREMA_TRY(auto opened, collection::open(keys, key, value_type::stream));
  return stream{std::move(opened)};
}

result<stream> stream::open_existing(keyspace& keys, const std::string& key) {
  if (keys.find(key) == nullptr)
    return fail("ERR no such key");
  return open(keys, key);
}

void stream::commit(std::string_view event) {
  meta().clear();
  protocol::byte_writer out{meta()};
  for (auto number :
       {last_id.ms, last_id.sequence, max_deleted_id.ms, max_deleted_id.sequence, static_cast<uint64_t>(entries_added)})
    out.varint(number);
  save(event);
}

void stream::append(stream_id id, argument_reader fields) {
  std::string stored;
  for (protocol::byte_writer out{stored}; fields.more();) {
    auto word = fields.next();
    meter().charge(20 + word.size() / 2);
    out.bytes(word);
  }
  elements().put(id.key(), stored);
  last_id = id;
  entries_added += entries_added < INT64_MAX ? 1 : 0;
}

rank_range stream::ranks_of(stream_id first, stream_id last) {
  return {elements().rank_of(first.key()), last < last_id ? elements().rank_of(last.key() + '\0') : size()};
}

reply stream::entries(rank_range ranks, uint64_t count_max, bool backwards) {
  reply_items items{meter()};
  auto add = [&](std::string_view key, std::string_view stored) {
    items.add(entry_reply(stream_id::from_key(key), stored, meter()));
    return items.size() < count_max;
  };
  elements().visit(ranks.first, ranks.end, add, backwards);
  return items.take();
}

std::optional<reply> stream::find_entry(stream_id id) {
  auto stored = elements().find(id.key());
  return stored ? std::optional{entry_reply(id, *stored, meter())} : std::nullopt;
}

bool stream::may_have_gaps_from(stream_id id) {
  return size() > 0 && max_deleted_id != stream_id{} && !(max_deleted_id < id);
}

std::optional<int64_t> stream::added_up_to(stream_id id) {
  if (entries_added == 0 || (size() == 0 && !(last_id < id)))
    return entries_added;
  if (id != stream_id{} && id < max_deleted_id)
    return std::nullopt;
  if (id == last_id)
    return entries_added;
  auto first = first_id();
  if (last_id < id || first < id || may_have_gaps_from(first))
    return std::nullopt;
  return entries_added - static_cast<int64_t>(size()) + (id == first ? 1 : 0);
}

} // namespace crema::commands
