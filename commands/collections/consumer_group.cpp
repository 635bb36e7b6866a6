#include "commands/collections/consumer_group.hpp"

namespace crema::commands {

namespace {

/// @pre The first byte of the prefix is not 0xff.
rank_range ranks_with_prefix(const tree& index, std::string prefix) {
  auto first = index.rank_of(prefix);
  while (prefix.back() == '\xff')
    prefix.pop_back();
  prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  return {first, index.rank_of(prefix)};
}

void erase_with_prefix(tree index, std::string prefix) {
  auto ranks = ranks_with_prefix(index, std::move(prefix));
  index.erase_range(ranks.first, ranks.end);
}

/// Visits the keys that begin with `prefix`, from `prefix + first` on. `f` gets them without the prefix.
void visit_with_prefix(const tree& index, const std::string& prefix, const std::string& first, const tree::visitor& f) {
  index.visit(index.rank_of(prefix + first), index.size(), [&](std::string_view key, std::string_view value) {
    return key.starts_with(prefix) && f(key.substr(prefix.size()), value);
  });
}

pending_entry decode_pending(stream_id id, std::string_view stored) {
  protocol::byte_reader in{stored};
  return {id, std::string{in.bytes()}, in.varint(), in.varint()};
}

stream_consumer decode_consumer(std::string_view name, std::string_view stored) {
  protocol::byte_reader in{stored};
  auto seen_ms = in.varint();
  return {std::string{name}, seen_ms, in.left() > 0 ? in.varint() : seen_ms};
}

} // namespace

std::string consumer_group::prefix(char kind) const {
  std::string key(1, kind);
  protocol::byte_writer{key}.bytes(name_);
  return key;
}

std::string consumer_group::pending_prefix(const std::string* consumer) const {
  auto key = prefix(consumer != nullptr ? 'q' : 'p');
  if (consumer != nullptr)
    protocol::byte_writer{key}.bytes(*consumer);
  return key;
}

void consumer_group::read_state(std::string_view stored) {
  protocol::byte_reader in{stored};
  last_id = {in.varint(), in.varint()};
  if (auto read = in.varint(); read > 0)
    entries_read = static_cast<int64_t>(read - 1);
}

std::optional<consumer_group> consumer_group::find(stream& of, const std::string& name) {
  auto stored = of.index().find('a' + name);
  if (!stored)
    return std::nullopt;
  consumer_group group{of, name};
  group.read_state(*stored);
  return group;
}

result<consumer_group> consumer_group::require(stream& of, const std::string& name) {
  if (auto group = find(of, name))
    return std::move(*group);
  return fail("NOGROUP No such key '" + of.key() + "' or consumer group '" + name + "'");
}

result<consumer_group> consumer_group::require_in_existing(stream& of, const std::string& name) {
  if (auto group = find(of, name))
    return std::move(*group);
  return fail("NOGROUP No such consumer group '" + name + "' for key name '" + of.key() + "'");
}

arguments consumer_group::export_record(stream& of, uint64_t rank) {
  auto [key, stored] = of.index().at(rank);
  protocol::byte_reader in{key};
  auto kind = in.u8();
  consumer_group group{of, std::string{kind == 'a' ? in.rest() : in.bytes()}};
  if (kind == 'a') {
    group.read_state(stored);
    return {"xgroup",      "create",
            group.name_,   group.last_id.text(),
            "entriesread", std::to_string(group.entries_read.value_or(-1))};
  }
  if (kind == 'c')
    return {"xgroup", "createconsumer", group.name_, std::string{in.rest()}};
  if (kind != 'p')
    return {};
  auto x = decode_pending(stream_id::from_key(key), stored);
  auto time = std::to_string(x.delivered_ms), count = std::to_string(x.deliveries);
  if (!of.elements().contains(x.id.key()))
    return {"kv.xpending", group.name_, x.consumer, x.id.text(), time, count};
  return {"xclaim", group.name_, x.consumer, "0", x.id.text(), "time", time, "retrycount", count, "force", "justid"};
}

std::vector<consumer_group> consumer_group::all_of(stream& of) {
  std::vector<consumer_group> groups;
  work_bytes held{of.meter()};
  visit_with_prefix(of.index(), "a", {}, [&](std::string_view name, std::string_view stored) {
    held.push(groups, {of, std::string{name}}, name.size());
    groups.back().read_state(stored);
    return true;
  });
  return groups;
}

void consumer_group::save() {
  std::string stored;
  protocol::byte_writer out{stored};
  for (auto number : {last_id.ms, last_id.sequence, static_cast<uint64_t>(entries_read.value_or(-1)) + 1})
    out.varint(number);
  stream_->index().put('a' + name_, stored);
}

void consumer_group::destroy() {
  stream_->index().erase('a' + name_);
  for (auto kind : {'c', 'p', 'q'})
    erase_with_prefix(stream_->index(), prefix(kind));
}

void consumer_group::advance_to(stream_id id) {
  auto may_skip_entries = last_id < stream_->first_id() || stream_->may_have_gaps_from(last_id);
  if (entries_read && *entries_read < INT64_MAX && !may_skip_entries)
    ++*entries_read;
  else if (stream_->entries_added > 0)
    entries_read = stream_->added_up_to(id);
  last_id = id;
}

std::optional<int64_t> consumer_group::lag() const {
  if (stream_->size() == 0 || std::max(last_id, stream_->max_deleted_id) < stream_->first_id())
    return static_cast<int64_t>(stream_->size());
  auto is_counted = entries_read && !stream_->may_have_gaps_from(last_id);
  auto read = is_counted ? entries_read : stream_->added_up_to(last_id);
  return read ? std::optional{stream_->entries_added - *read} : std::nullopt;
}

std::vector<stream_consumer> consumer_group::consumers() const {
  std::vector<stream_consumer> all;
  work_bytes held{stream_->meter()};
  visit_with_prefix(stream_->index(), prefix('c'), {}, [&](std::string_view name, std::string_view stored) {
    held.push(all, decode_consumer(name, stored), name.size());
    return true;
  });
  return all;
}

uint64_t consumer_group::consumer_count() const { return ranks_with_prefix(stream_->index(), prefix('c')).size(); }

std::optional<stream_consumer> consumer_group::find_consumer(const std::string& consumer) const {
  auto stored = stream_->index().find(prefix('c') + consumer);
  return stored ? std::optional{decode_consumer(consumer, *stored)} : std::nullopt;
}

void consumer_group::touch(const std::string& consumer, bool is_active) {
  auto now_ms = stream_->keys().now_ms();
  auto active_ms = is_active ? now_ms : find_consumer(consumer).value_or(stream_consumer{}).active_ms;
  if (put_consumer({consumer, now_ms, active_ms}))
    stream_->keys().notify(event_class::stream, "xgroup-createconsumer", stream_->key());
}

bool consumer_group::touch_if_stale(const std::string& consumer) {
  constexpr protocol::tunable<uint64_t> stale_ms{1000, 1, 1000};
  auto old = find_consumer(consumer);
  if (old && old->seen_ms + stale_ms() > stream_->keys().now_ms())
    return false;
  touch(consumer, false);
  return true;
}

bool consumer_group::put_consumer(const stream_consumer& x) {
  std::string stored;
  protocol::byte_writer{stored}.varint(x.seen_ms);
  if (x.active_ms != x.seen_ms) // Older releases read only the first number.
    protocol::byte_writer{stored}.varint(x.active_ms);
  return stream_->index().put(prefix('c') + x.name, stored);
}

void consumer_group::remove_consumer(const std::string& consumer) {
  std::vector<stream_id> ids;
  work_bytes held{stream_->meter()};
  visit_with_prefix(stream_->index(), pending_prefix(&consumer), {}, [&](std::string_view id, auto /*value*/) {
    held.push(ids, stream_id::from_key(id), id.size());
    return true;
  });
  for (auto id : ids)
    stream_->index().erase(prefix('p') + id.key());
  erase_with_prefix(stream_->index(), pending_prefix(&consumer));
  stream_->index().erase(prefix('c') + consumer);
}

uint64_t consumer_group::pending_count(const std::string* consumer) const {
  return ranks_with_prefix(stream_->index(), pending_prefix(consumer)).size();
}

void consumer_group::visit_pending(const std::string* consumer, stream_id first,
                                   const std::function<bool(pending_entry)>& f) const {
  visit_with_prefix(stream_->index(), pending_prefix(consumer), first.key(), [&](auto key, auto stored) {
    auto id = stream_id::from_key(key);
    auto x = consumer != nullptr ? find_pending(id) : decode_pending(id, stored);
    if (!x)
      abort_as_damaged();
    return f(std::move(*x));
  });
}

stream_id consumer_group::last_pending() const {
  return stream_id::from_key(stream_->index().key_at(ranks_with_prefix(stream_->index(), prefix('p')).end - 1));
}

std::optional<pending_entry> consumer_group::find_pending(stream_id id) const {
  auto stored = stream_->index().find(prefix('p') + id.key());
  return stored ? std::optional{decode_pending(id, *stored)} : std::nullopt;
}

void consumer_group::put_pending(const pending_entry& x) {
  std::optional<std::string> old_owner;
  stream_->index().update(prefix('p') + x.id.key(), [&](std::optional<std::string_view> old) {
    if (old)
      old_owner = decode_pending(x.id, *old).consumer;
    std::string stored;
    protocol::byte_writer out{stored};
    out.bytes(x.consumer);
    out.varint(x.delivered_ms);
    out.varint(x.deliveries);
    return stored;
  });
  if (old_owner == x.consumer)
    return;
  if (old_owner)
    stream_->index().erase(pending_prefix(&*old_owner) + x.id.key());
  stream_->index().put(pending_prefix(&x.consumer) + x.id.key(), {});
}

bool consumer_group::erase_pending(stream_id id) {
  auto stored = stream_->index().erase(prefix('p') + id.key());
  if (!stored)
    return false;
  auto owner = decode_pending(id, *stored).consumer;
  stream_->index().erase(pending_prefix(&owner) + id.key());
  return true;
}

} // namespace crema::commands
