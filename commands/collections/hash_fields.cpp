#include "commands/collections/hash_fields.hpp"

namespace crema::commands {

namespace {

constexpr size_t time_prefix_bytes = 1 + sizeof(expiry_ms);

uint64_t varint_in(std::string_view bytes) { return protocol::byte_reader{bytes}.varint(); }

std::string by_field(std::string_view key) { return std::string(1, '\1').append(key); }

std::string by_time(expiry_ms deadline, std::string_view key = {}) {
  std::string bytes(1, '\0');
  protocol::byte_writer{bytes}.be64(deadline);
  return bytes.append(key);
}

uint64_t deadline_count(collection& hash) { return hash.index().size() / 2; }
uint64_t deadlines_upto(collection& hash, expiry_ms at) { return at == 0 ? 0 : hash.index().rank_of(by_time(at + 1)); }

/// The deadline with this rank in time. 0: there is none.
expiry_ms deadline_at(collection& hash, uint64_t rank) {
  if (rank >= deadline_count(hash))
    return 0;
  auto key = hash.index().key_at(rank);
  if (key.size() < time_prefix_bytes)
    abort_as_damaged();
  return protocol::byte_reader{std::string_view{key}.substr(1)}.be64();
}

expiry_ms stored_deadline(collection& hash, std::string_view key) {
  return deadline_count(hash) == 0 ? 0 : varint_in(hash.index().find(by_field(key)).value_or(""));
}

bool has_expired_fields(collection& hash) {
  auto meta = hash_meta::decode(hash.meta());
  return meta.horizon != 0 || expired(meta.next, hash.keys().now_ms());
}

bool has_passed(collection& hash, expiry_ms deadline) { return deadline != 0 && expired(deadline, hash_time_ms(hash)); }

bool look_up_field(collection& hash, std::string_view field, const std::function<void(std::string_view stored)>& f) {
  auto key = member_key(field);
  return !(has_expired_fields(hash) && has_passed(hash, stored_deadline(hash, key))) && hash.elements().look_up(key, f);
}

/// Computes the meta from the tree.
void summarize_deadlines(collection& hash, expiry_ms horizon) {
  auto behind = deadlines_upto(hash, horizon), count = deadline_count(hash);
  hash_meta meta{varint_in(hash.meta()), deadline_at(hash, behind), count > 0 ? deadline_at(hash, count - 1) : 0,
                 behind > 0 ? horizon : 0, behind};
  hash.meta() = meta.encode();
}

/// @pre `deadline` has not passed.
void replace_deadline(collection& hash, std::string_view key, expiry_ms old, expiry_ms deadline) {
  if (old == deadline)
    return;
  auto index = hash.index();
  if (old != 0)
    index.erase(by_time(old, key));
  if (deadline != 0) {
    std::string value;
    protocol::byte_writer{value}.varint(deadline);
    index.put(by_field(key), value);
    index.put(by_time(deadline, key), {});
  } else {
    index.erase(by_field(key));
  }
  auto meta = hash_meta::decode(hash.meta());
  if (old != 0 && (old <= meta.horizon || old == meta.next || old == meta.last))
    return summarize_deadlines(hash, meta.horizon);
  meta.next = earlier_deadline(meta.next, deadline);
  meta.last = std::max(meta.last, deadline);
  hash.meta() = meta.encode();
}

} // namespace

uint64_t hash_time_ms(collection& hash) {
  return std::max(hash.keys().now_ms(), hash_meta::decode(hash.meta()).horizon);
}

uint64_t field_count(collection& hash) {
  auto meta = hash.type() == value_type::hash ? hash_meta::decode(hash.meta()) : hash_meta{};
  auto now_ms = hash.keys().now_ms();
  return hash.size() - (expired(meta.next, now_ms) ? deadlines_upto(hash, now_ms) : meta.behind);
}

expiry_ms earliest_field_deadline(collection& hash) { return deadline_at(hash, hash.size() - field_count(hash)); }

std::optional<size_t> field_length(collection& hash, std::string_view field) {
  std::optional<size_t> length;
  look_up_field(hash, field, [&length](std::string_view stored) { length = field_value(stored).size(); });
  return length;
}

std::optional<std::string> find_field(collection& hash, std::string_view field) {
  std::optional<std::string> value;
  look_up_field(hash, field, [&](std::string_view stored) {
    hash.meter().charge_bytes(stored.size());
    value = field_value(stored);
  });
  return value;
}

std::optional<expiry_ms> field_deadline(collection& hash, std::string_view field) {
  auto key = member_key(field);
  auto deadline = stored_deadline(hash, key);
  auto exists = deadline != 0 ? !has_passed(hash, deadline) : hash.elements().contains(key);
  return exists ? std::optional{deadline} : std::nullopt;
}

std::string stored_field(uint64_t serial, std::string_view value) {
  std::string stored;
  protocol::byte_writer{stored}.varint(serial);
  stored += value;
  return stored;
}

bool put_field(collection& hash, std::string_view field, std::string_view value, std::optional<expiry_ms> deadline) {
  if (has_passed(hash, deadline.value_or(0)))
    return !erase_field(hash, field);
  auto key = member_key(field);
  auto old_deadline = stored_deadline(hash, key);
  auto is_new = has_passed(hash, old_deadline);
  auto meta = hash_meta::decode(hash.meta());
  hash.elements().update(key, [&](std::optional<std::string_view> old) {
    is_new = is_new || !old;
    return stored_field(old && !is_new ? varint_in(*old) : meta.next_serial++, value);
  });
  if (is_new)
    hash.meta() = meta.encode();
  replace_deadline(hash, key, old_deadline, deadline.value_or(is_new ? 0 : old_deadline));
  return is_new;
}

void set_field_deadline(collection& hash, std::string_view field, expiry_ms deadline) {
  if (auto key = member_key(field); has_passed(hash, deadline))
    erase_field(hash, field);
  else
    replace_deadline(hash, key, stored_deadline(hash, key), deadline);
}

bool erase_field(collection& hash, std::string_view field) {
  auto key = member_key(field);
  auto deadline = stored_deadline(hash, key);
  if (has_passed(hash, deadline) || !hash.elements().erase(key))
    return false;
  replace_deadline(hash, key, deadline, 0);
  if (hash.size() > 0 && field_count(hash) == 0) { // Expired fields must not keep the key alive.
    for (auto all : {hash.elements(), hash.index()})
      all.erase_range(0, all.size());
    hash.meta().clear();
  }
  return true;
}

deadline_cursor::deadline_cursor(collection& hash)
    : hash_(hash), has_more_(hash.type() == value_type::hash && deadline_count(hash) > 0),
      has_expired_(has_more_ && has_expired_fields(hash)), now_ms_(has_more_ ? hash_time_ms(hash) : 0) {}

std::optional<expiry_ms> deadline_cursor::deadline_of(std::string_view key) {
  while (at_ < batch_.size() && batch_[at_].first < key)
    ++at_;
  if (at_ == batch_.size() && has_more_)
    read_from(key);
  auto deadline = at_ < batch_.size() && batch_[at_].first == key ? batch_[at_].second : 0;
  return expired(deadline, now_ms_) ? std::nullopt : std::optional{deadline};
}

/// The batches grow, so that a short walk reads little.
void deadline_cursor::read_from(std::string_view key) {
  constexpr size_t batch_bytes_max = size_t{16} << 10;
  auto index = hash_.index();
  auto first = index.rank_of(by_field(key)), end = first + 4 * batch_.size() + 1;
  size_t bytes = 0;
  batch_.clear();
  at_ = 0;
  index.visit(first, end, [&](std::string_view found, std::string_view value) {
    batch_.emplace_back(found.substr(1), varint_in(value));
    bytes += found.size();
    return bytes < batch_bytes_max;
  });
  has_more_ = first + batch_.size() < index.size();
}

uint64_t advance_horizon(collection& hash) {
  auto meta = hash_meta::decode(hash.meta());
  if (!expired(meta.next, hash.keys().now_ms()))
    return 0;
  auto due = deadlines_upto(hash, hash.keys().now_ms()), before = std::exchange(meta.behind, due);
  meta.horizon = hash.keys().now_ms();
  meta.next = deadline_at(hash, due);
  hash.meta() = meta.encode();
  return due - before;
}

size_t free_expired_fields(collection& hash, size_t fields_max) {
  constexpr size_t bytes_per_field = 4096;
  auto meta = hash_meta::decode(hash.meta());
  if (meta.behind == 0)
    return 0;
  auto index = hash.index();
  std::vector<std::string> keys;
  size_t bytes = 0;
  index.visit(0, std::min<uint64_t>(meta.behind, fields_max), [&](auto timed, auto /*value*/) {
    const auto& key = keys.emplace_back(timed.substr(time_prefix_bytes));
    bytes += key.size() + hash.elements().erase(key).value_or("").size();
    return bytes < fields_max * bytes_per_field;
  });
  index.erase_range(0, keys.size());
  for (const auto& key : keys)
    index.erase(by_field(key));
  // A later horizon moves the hash to the back of the due keys, so that they take turns.
  summarize_deadlines(hash, expired(meta.next, hash_time_ms(hash)) ? meta.horizon : hash_time_ms(hash));
  return keys.size();
}

std::string_view field_value(std::string_view stored) {
  protocol::byte_reader in{stored};
  in.varint();
  return in.rest();
}

void sort_by_insertion(std::vector<member_item>& fields) {
  std::sort(fields.begin(), fields.end(),
            [](const auto& a, const auto& b) { return varint_in(a.value) < varint_in(b.value); });
}

} // namespace crema::commands
