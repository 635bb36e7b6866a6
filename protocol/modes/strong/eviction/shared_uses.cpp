// A message of the kind `uses`, since first_with_eviction, has two texts in `keys`:
//
//   events   for each: u8 use_event | varint tag              `round` is the time of the last use, in milliseconds
//   entries  for each: varint tag | varint count in 256ths | varint time
//
// An orderly stop stores the entries in the same form.
#include "protocol/modes/strong/eviction/shared_uses.hpp"

#include "base/bytes.hpp"

#include <cassert>

namespace crema::protocol::strong {

namespace {

constexpr float count_fractions = 256;

log_message uses_message(std::string events, std::string entries) {
  log_message m;
  m.what = log_message::kind::uses;
  m.keys.push_back(std::move(events));
  m.keys.push_back(std::move(entries));
  return m;
}

void append_use(std::string& entries, const key_usage& use) {
  for (auto number : {uint64_t{use.tag}, static_cast<uint64_t>(use.count * count_fractions), use.time})
    byte_writer{entries}.varint(number);
}

} // namespace

void shared_uses::clear() {
  if (table_.rows() > 1) // The first entry adds a row.
    table_ = {};
  unsent_.clear();
}

void shared_uses::apply(use_event what, use_tag tag, uint64_t now_ms) {
  if (what == use_event::used) {
    table_.complete_since_ms = std::min(table_.complete_since_ms, now_ms);
    table_.note(tag, now_ms);
  } else if (what == use_event::removed) {
    table_.forget(tag);
  } else if (what == use_event::evicted) {
    table_.on_evicted(tag);
  }
}

void shared_uses::record(use_event what, use_tag tag, uint64_t now_ms) {
  constexpr tunable<size_t> unsent_bytes_max{size_t{256} << 10, 1, 30}; // Further events stay on this replica.
  apply(what, tag, now_ms);
  if (unsent_.size() >= unsent_bytes_max())
    return;
  byte_writer out{unsent_};
  out.u8(static_cast<uint8_t>(what));
  out.varint(tag);
  if (what == use_event::used)
    last_event_ms_ = now_ms;
}

void shared_uses::allow_samples(size_t share) {
  constexpr size_t per_tick = 1024, burst = 65'536, table_bytes = size_t{2} << 20;
  auto is_first = std::exchange(sample_bytes_max_, table_bytes / share) == 0;
  samples_left_ = is_first ? burst / share : std::min(samples_left_ + per_tick / share, burst / share);
  if (table_.complete_since_ms != UINT64_MAX) // The budget has been removed.
    table_ = {};
}

void shared_uses::sample(use_tag tag, uint64_t keys, uint64_t now_ms) {
  assert(wants_sample());
  --samples_left_;
  table_.configure(keys, sample_bytes_max_, false);
  table_.note(tag, now_ms);
}

void shared_uses::send_events(node_id self, const std::set<node_id>& owners, const log_leader::send_fn& send) {
  if (unsent_.empty())
    return;
  auto m = uses_message(std::exchange(unsent_, {}), {});
  m.round = last_event_ms_;
  for (auto node : owners)
    if (node != self)
      send(node, m);
}

void shared_uses::copy_to(node_id owner) {
  if (table_.rows() > 1)
    next_rows_[owner] = 0;
}

void shared_uses::send_rows(size_t rows_max, const log_leader::send_fn& send) {
  for (auto x = next_rows_.begin(); x != next_rows_.end();) {
    auto& next = x->second;
    send(x->first, uses_message({}, encode_rows(next, rows_max)));
    next += rows_max;
    x = next < table_.rows() ? std::next(x) : next_rows_.erase(x);
  }
}

void shared_uses::on_message(const log_message& m) {
  if (m.keys.size() < 2)
    return;
  for (byte_reader in{m.keys[0]}; in.ok() && in.left() > 0;) {
    auto what = static_cast<use_event>(in.u8());
    apply(what, static_cast<use_tag>(in.varint()), m.round);
  }
  merge_rows(m.keys[1]);
}

std::string shared_uses::encode_rows(size_t first, size_t count) const {
  std::vector<key_usage> uses;
  for (auto row = first; row < std::min(first + count, table_.rows()); ++row)
    table_.read_row(row, uses);
  std::string entries;
  for (const auto& use : uses)
    append_use(entries, use);
  return entries;
}

std::string shared_uses::encode_use(use_tag tag) const {
  std::string entry;
  if (auto use = table_.find(tag))
    append_use(entry, *use);
  return entry;
}

void shared_uses::merge_rows(std::string_view entries) {
  for (byte_reader in{entries}; in.ok() && in.left() > 0;) {
    key_usage told{static_cast<use_tag>(in.varint()), static_cast<float>(in.varint()) / count_fractions, in.varint()};
    auto known = table_.find(told.tag).value_or(told);
    table_.set({told.tag, std::max(told.count, known.count), std::max(told.time, known.time)});
  }
}

} // namespace crema::protocol::strong
