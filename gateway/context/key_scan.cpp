#include "gateway/context/key_scan.hpp"

#include "base/glob.hpp"
#include "base/work_limit.hpp"
#include "protocol/ring/slot.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

namespace {

constexpr int key_bits = 39;
/// After so much matching the rest of a page is requested again, so that the thread serves other clients in between.
constexpr uint64_t matching_units_max = 10'000'000;

uint64_t cursor_of(const scan_cursors::place& x) {
  auto cursor = uint64_t{x.next} << key_bits;
  if (x.after.empty())
    return cursor;
  auto hash = XXH3_64bits_withSeed(x.after.data(), x.after.size(), uint64_t{x.bucket} << 16 | x.next);
  return cursor | std::max<uint64_t>(hash >> (64 - key_bits), 1);
}

} // namespace

bool key_scan::done() const {
  return is_too_costly || left == 0 || (found.size() >= enough && !(whole && !after.empty())) ||
         (what == kind::random && !found.empty());
}

key_query key_scan::query() const {
  constexpr size_t least = 100; // Patterns leave out some, and others are gone.
  key_query query;
  query.bucket = bucket;
  query.partition = next;
  query.after = after;
  query.scope = scope;
  query.type = type;
  if (what == kind::scan && !whole)
    query.keys_max = static_cast<uint32_t>(
        std::clamp<size_t>(enough, begun || pattern != "*" || !type.empty() ? least : 1, 1'000'000));
  else if (what == kind::random)
    query.keys_max = 10 * least;
  query.remove = what == kind::flush;
  return query;
}

client_reply reply_of(key_page&& page) {
  client_reply reply;
  reply.status = page.status;
  reply.outcome_unknown = page.outcome_unknown;
  reply.error = std::move(page.status == errc::ok ? page.left_out : page.error);
  reply.existed = !page.end;
  reply.latest = page.latest;
  reply.past = std::move(page.past);
  reply.values.push_back({std::move(page.until), 0, 0});
  if (!page.versions.empty())
    page.keys.clear(); // They are among those.
  for (auto& key : page.keys)
    reply.values.push_back({std::move(key), 0, 0});
  for (auto& x : page.versions)
    reply.values.push_back({std::move(x.key), x.there ? 0U : 1U, x.time});
  return reply;
}

void key_scan::keep(client_value&& key) {
  auto there = key.expires_at == 0;
  if (versions)
    versions->take(std::move(key.value), key.time, there);
  else if (there && what == kind::count)
    ++counted;
  else if (there)
    found.push_back(std::move(key.value));
}

void key_scan::take(client_reply&& page) {
  begun = true;
  uint64_t spent = 0;
  auto matches = [&](const std::string& key) {
    auto does = false;
    is_too_costly = !within_work_limit([&](work_meter& meter) {
      does = protocol::glob_matches(pattern, key, meter);
      spent += meter.spent();
    });
    return does;
  };
  for (auto key = page.values.begin() + 1; key != page.values.end(); ++key) {
    if (what == kind::scan && !whole && found.size() == enough) {
      after = found.back();
      return;
    }
    auto is_wanted = (slot < 0 || protocol::slot_of(key->value) == slot) && (pattern == "*" || matches(key->value));
    if (is_too_costly)
      return;
    if (spent > matching_units_max) {
      after = key->value;
      return is_wanted ? keep(std::move(*key)) : void();
    }
    if (is_wanted)
      keep(std::move(*key));
  }
  if (!page.error.empty())
    left_out.emplace_back(next, std::move(page.error));
  after = std::move(page.values.front().value);
  if (page.existed)
    return;
  after.clear();
  next = static_cast<partition_id>((next + 1U) % partitions);
  if (--left > 0 || !versions)
    return;
  if (versions->end_pass())
    found = versions->keys();
  else
    left = partitions;
}

uint64_t scan_cursors::keep(place x) {
  auto cursor = cursor_of(x);
  if (x.after.empty())
    return cursor;
  std::lock_guard lock{mutex_};
  auto size = x.after.size();
  if (!places_.emplace(cursor, std::move(x)).second)
    return cursor;
  oldest_.push_back(cursor);
  bytes_ += size;
  while (oldest_.size() > kept_max || bytes_ > bytes_max) {
    auto oldest = places_.find(oldest_.front());
    bytes_ -= oldest->second.after.size();
    places_.erase(oldest);
    oldest_.pop_front();
  }
  return cursor;
}

std::optional<scan_cursors::place> scan_cursors::find(uint64_t cursor, bucket_id bucket, uint32_t partitions) const {
  auto next = cursor >> key_bits;
  if (next >= partitions)
    return std::nullopt;
  place begin{bucket, static_cast<partition_id>(next), {}, true};
  begin.whole = cursor != next << key_bits;
  std::lock_guard lock{mutex_};
  auto found = places_.find(cursor);
  return found != places_.end() && found->second.bucket == bucket ? found->second : begin;
}

key_scan walk_of(const protocol::bucket& bucket, uint32_t partitions, key_scan::kind what) {
  key_scan x;
  x.what = what;
  x.bucket = bucket.id;
  x.partitions = partitions;
  x.next = bucket.in_one_partition ? bucket.partition_of({}, partitions) : 0;
  x.left = bucket.in_one_partition ? 1 : partitions;
  return x;
}

bool go_on_at(key_scan& walk, const protocol::bucket& bucket, const scan_cursors& cursors, uint64_t cursor) {
  auto place = cursors.find(cursor, walk.bucket, walk.partitions);
  if (!place || (bucket.in_one_partition && place->next != walk.next))
    return false;
  walk.left = bucket.in_one_partition ? 1 : walk.partitions - place->next;
  walk.next = place->next;
  walk.after = std::move(place->after);
  walk.whole = place->whole;
  return true;
}

} // namespace crema::gateway::resp
