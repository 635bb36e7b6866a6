#include "protocol/modes/strong/eviction/request_uses.hpp"

#include "protocol/modes/strong/eviction/victim_pool.hpp"

namespace crema::protocol::strong {

namespace {

use_tag use_tag_of(const std::string& key) { return static_cast<use_tag>(hash_of_key(key)); }

/// The uses after which Redis' counter is expected to have this value, with its default lfu-log-factor of 10.
float uses_at_frequency(uint64_t frequency) {
  constexpr float of_new_key = 5;
  auto steps = static_cast<float>(frequency) - of_new_key;
  return steps < 0 ? 1 + steps / of_new_key : 1 + steps + 5 * steps * (steps - 1);
}

/// A write needs no sample, because its time stays with the key. TOUCH has no other purpose, so it always counts.
void sample_uses(replica_parts& replica, const commands::command_spec& command, const arguments& args,
                 const keyspace& keys, uint64_t now_ms) {
  auto is_touch = command.has(commands::flag::touches);
  if (is_touch)
    replica.size_use_table();
  else if (!replica.uses.wants_sample() || command.has(commands::flag::write))
    return;
  command.for_each_key(args, [&](size_t i, unsigned /*use*/) {
    if (keys.is_known_missing(args[i]))
      return;
    if (is_touch)
      replica.uses.table().note(use_tag_of(args[i]), now_ms);
    else if (replica.uses.wants_sample())
      replica.uses.sample(use_tag_of(args[i]), replica.copy.counts().value_or(partition_counts{}).keys, now_ms);
  });
}

} // namespace

void request_uses::on_command(const commands::command_spec& command, const arguments& args, const keyspace& keys) {
  constexpr size_t events_max = 100'000; // Further uses of one request do not count.
  if (command.has(commands::flag::no_touch) || (no_touch_ && !command.has(commands::flag::touches)) ||
      !command.takes_keys())
    return;
  if (!replica_.records_uses()) {
    replica_.uses.unrecorded_until_ms = now_ms_;
    sample_uses(replica_, command, args, keys, now_ms_);
    return;
  }
  command.for_each_key(args, [&](size_t i, unsigned /*use*/) {
    if (events_.size() == events_max)
      return;
    if (!keys.is_known_missing(args[i]))
      events_.emplace_back(use_event::used, use_tag_of(args[i]));
    else if (command.has(commands::flag::write))
      events_.emplace_back(use_event::removed, use_tag_of(args[i]));
  });
}

void request_uses::record() {
  if (events_.empty())
    return;
  replica_.size_use_table();
  for (const auto& x : events_)
    replica_.uses.table().prefetch(x.second);
  for (auto [what, tag] : events_)
    replica_.uses.record(what, tag, now_ms_);
  events_.clear();
}

void request_uses::restore(const std::string& key, uint64_t idle_seconds, std::optional<uint64_t> frequency) {
  if (!replica_.records_uses())
    return;
  events_.emplace_back(use_event::used, use_tag_of(key));
  record();
  auto used_ms = now_ms_ - std::min(idle_seconds, now_ms_ / 1000) * 1000;
  auto count = frequency && counts_frequency() ? uses_at_frequency(*frequency) : 1;
  replica_.uses.table().set({use_tag_of(key), count, used_ms * key_usage::ticks_per_ms});
}

std::optional<key_usage> request_uses::usage_of(const std::string& key) {
  record();
  return replica_.records_uses() ? replica_.uses.table().find(use_tag_of(key)) : std::nullopt;
}

uint64_t request_uses::idle_seconds_of(const std::string& key) {
  auto use = usage_of(key);
  auto used_ms = use ? use->time / key_usage::ticks_per_ms : now_ms_;
  if (auto object = replica_.store.read(key); auto stored = decode_lww(object)) {
    auto written_ms = to_micros(stored->time) / 1000;
    used_ms = use ? replica_.uses.table().with_write(use->tag, written_ms).time / key_usage::ticks_per_ms
                  : std::max(written_ms, replica_.uses.unrecorded_until_ms);
  }
  return (now_ms_ - std::min(used_ms, now_ms_)) / 1000;
}

uint64_t request_uses::frequency_of(const std::string& key) {
  constexpr uint64_t frequency_max = 255;
  auto use = usage_of(key);
  uint64_t frequency = 0;
  while (use && frequency < frequency_max && uses_at_frequency(frequency + 1) <= use->count)
    ++frequency;
  return frequency;
}

} // namespace crema::protocol::strong
