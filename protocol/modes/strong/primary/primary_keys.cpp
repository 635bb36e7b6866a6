#include "protocol/modes/strong/primary/primary_keys.hpp"

#include "base/pause_point.hpp"
#include "protocol/data/object.hpp"

#include <utility>

namespace crema::protocol::strong {

void primary_keys::apply(const request& x, key_changes changes, keyspace& keys) {
  replica.time = next_time(keys.now_ms());
  if (keys.is_flushed()) {
    reports.on_flush();
    flush();
  } else {
    reports.on_request(x, changes);
  }
  open.pages().changes().absorb(keys.pages());
  store(std::move(changes), keys.take_events(), keys.now_ms());
}

void primary_keys::flush() {
  waits.on_flushed();
  open.flush();
}

/// Range deletes slow down reads while they are in the memtable, and test suites flush a few keys all the time.
bool primary_keys::has_few_keys() const {
  constexpr tunable<uint64_t> few_in_bucket{1000, 0, 3}, few_in_partition{50, 0, 3};
  constexpr uint64_t few_bytes = uint64_t{1} << 20;
  auto all = open.counts().total();
  auto few_keys = replica.settings.is_whole_bucket() ? few_in_bucket() : few_in_partition();
  return all && all->keys <= few_keys && all->bytes <= few_bytes;
}

void primary_keys::store(key_changes changes, std::vector<commands::key_event> caused, uint64_t now_ms) {
  for (auto& event : caused) {
    pause_point();
    events.add(open.at(), std::move(event));
  }
  while (!changes.empty()) {
    pause_point();
    auto change = changes.extract(changes.begin());
    auto& holds = change.mapped();
    if (holds && expired(holds->expires_at, now_ms))
      holds.reset();
    if (holds && holds->is_head() && commands::collection_head::may_have_pages(holds->value))
      open.pages().note_pages_of(change.key());
    if (missing_.size() > 0)
      missing_.on_changed(hash_of_key(change.key()));
    waits.on_changed(change.key());
    open.set(std::move(change.key()), {std::move(holds), replica.time});
  }
}

void primary_keys::remove(const std::string& key, const entry& old) {
  if (open.pages().may_have_pages(key))
    discard_pages(old, open.pages().changes());
  if (!planted(bug::expiry_not_counted))
    open.counts().unsealed() -= partition_counts::of_key(key, old);
  erase(key);
}

void primary_keys::evict(const victim_pool::candidate& victim) {
  const auto& key = victim.key;
  if (!victim.has_pages()) {
    open.counts().unsealed() -= {1, victim.expires_at != 0 ? 1U : 0U, victim.bytes, victim.expires_at};
    planted(bug::eviction_not_logged) ? replica.store.put({key, {}}) : erase(key);
  } else if (auto old = open.read(key)) {
    remove(key, *old);
  }
  if (victim.expires_at != 0)
    open.drop_due({victim.expires_at, key});
  ++replica.tally.evicted;
  notify(commands::event_class::evicted, "evicted", key);
}

void primary_keys::erase(const std::string& key) {
  reports.on_expired(key);
  open.set(key, {});
  waits.on_changed(key);
}

void primary_keys::remove_expired(const std::string& key, const entry& old) {
  if (deadlines_of(old).ends_at == old.expires_at) {
    ++replica.tally.expired;
    notify(commands::event_class::expired, "expired", key);
  } else {
    auto hash = commands::collection_head::outline_of(old.value);
    on_fields_expired(key, hash.counts[0] - commands::hash_meta::decode(hash.meta).behind);
    notify(commands::event_class::generic, "del", key);
  }
  if (replica.records_uses()) // Otherwise short-lived keys would displace the uses of live ones.
    replica.uses.record(use_event::removed, static_cast<use_tag>(hash_of_key(key)), 0);
  remove(key, old);
}

void primary_keys::replace_head(const std::string& key, const entry& old, open_entry::change next) {
  open.counts().unsealed() -= partition_counts::of_key(key, old);
  open.set(key, std::move(next));
}

void primary_keys::on_fields_expired(const std::string& key, uint64_t count) {
  replica.tally.expired_fields += count;
  notify(commands::event_class::hash, "hexpired", key);
}

void primary_keys::notify(unsigned event_class, const char* name, const std::string& key) {
  if ((replica.options().events & event_class) != 0)
    events.add(open.at(), {name, key});
}

timestamp primary_keys::watch_missing(const std::string& key, uint64_t now_ms) {
  replica.time = next_time(now_ms);
  return missing_.version_of(hash_of_key(key), replica.time, now_ms, replica.settings.is_whole_bucket());
}

} // namespace crema::protocol::strong
