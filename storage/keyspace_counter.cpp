#include "storage/keyspace_counter.hpp"

#include "base/key_sample.hpp"
#include "protocol/convergent/large/large_head.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/data/object.hpp"
#include "protocol/data/vnode_record.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

namespace crema::storage {

namespace {

constexpr uint64_t keys_to_go_by = 10'000;   // The estimate is right within some per cent then.
constexpr uint64_t objects_max = 100'000;    // The rest of a larger partition is estimated from samples.
constexpr uint64_t objects_per_look = 1'000; // ... at the clock.
constexpr size_t slow_object_bytes = 4096;   // The clock is read after each larger one.
/// What was found is told again for so many times as long as it took: counting costs 2 % of a core at most.
constexpr int told_again_for = 50;

/// When the key of an object expires; 0: never. Nothing: readers do not find it any more.
std::optional<protocol::expiry_ms> end_of_key(std::string_view object, uint64_t now_ms) {
  if (auto x = protocol::decode_lww(object))
    return x->tombstone || protocol::expired(x->expires_at, now_ms) ? std::nullopt : std::optional{x->expires_at};
  if (protocol::convergent::is_object(object))
    return protocol::convergent::visible_until(object, now_ms);
  std::optional<protocol::expiry_ms> last;
  if (auto x = protocol::view_siblings(object))
    for (const auto& s : x->siblings)
      if (!protocol::expired(s.expires_at, now_ms))
        last = !last ? s.expires_at : *last == 0 || s.expires_at == 0 ? 0 : std::max(*last, s.expires_at);
  return last;
}

/// An estimate of the live keys after `first`. Nothing: the store cannot be read.
std::optional<double> keys_after(const store& from, vnode_id place, const std::string& first, uint64_t now_ms,
                                 std::chrono::steady_clock::time_point until) {
  constexpr uint64_t samples_max = 16;
  auto is_readable = true;
  auto scan = [&](const std::string& after, const sampled_key_visitor& visit) {
    auto scanned = from.scan(place, std::max(after, first), [&](std::string_view key, std::string_view object) {
      return visit(key, end_of_key(object, now_ms).has_value(), object.size());
    });
    is_readable = is_readable && scanned.ok();
  };
  double sum = 0;
  uint64_t samples = 0;
  do
    sum += sample_keys(scan, ++samples).live_keys;
  while (samples < samples_max && std::chrono::steady_clock::now() < until);
  return is_readable ? std::optional{sum / static_cast<double>(samples)} : std::nullopt;
}

/// Where the vnodes are that this node owns and has complete, by bucket.
std::map<bucket_id, std::vector<vnode_id>> places_to_count(const store& from) {
  std::map<bucket_id, std::vector<vnode_id>> result;
  for (const auto& [vnode, bytes] : from.load_records().records) {
    auto record = protocol::decode_vnode_record(bytes);
    if (record && record->role == protocol::vnode_role::owner && record->state == protocol::vnode_state::complete &&
        record->losses.records.empty())
      result[vnode.bucket].push_back(record->place_of(vnode));
  }
  return result;
}

} // namespace

keyspace_counter::keyspace_counter(std::shared_ptr<const store> of, uint32_t partitions,
                                   std::function<uint64_t()> now_ms, std::chrono::milliseconds time_max)
    : store_(std::move(of)), partitions_(partitions), now_ms_(std::move(now_ms)), time_max_(time_max) {}

void keyspace_counter::ask(bucket_keys_answer answer) {
  thread_.add([this, tell = std::move(answer)] {
    std::vector<bucket_keys> totals;
    for (const auto& x : count([](bucket_id) { return true; }))
      totals.push_back(x.total);
    tell(totals);
  });
}

void keyspace_counter::sample(std::set<bucket_id> buckets,
                              std::function<void(std::vector<protocol::vnode_size>)> answer) {
  if (buckets.empty())
    return answer({});
  thread_.add([this, wanted = std::move(buckets), tell = std::move(answer)] {
    std::vector<protocol::vnode_size> sizes;
    for (const auto& x : count([&wanted](bucket_id id) { return wanted.contains(id); }))
      sizes.insert(sizes.end(), x.vnodes.begin(), x.vnodes.end());
    tell(std::move(sizes));
  });
}

std::vector<keyspace_counter::bucket_sample> keyspace_counter::count(const std::function<bool(bucket_id)>& is_wanted) {
  auto begun = clock::now();
  std::erase_if(samples_, [&](const auto& x) { return begun >= x.second.good_until; });
  auto buckets = places_to_count(*store_);
  std::vector<bucket_id> outdated;
  for (const auto& [bucket, places] : buckets)
    if (is_wanted(bucket) && !samples_.contains(bucket))
      outdated.push_back(bucket);
  auto until = begun;
  auto share = time_max_ / std::max(1, static_cast<int>(outdated.size()));
  for (auto bucket : outdated) // Each has its share of the time, so that something is known of all.
    if (auto found = estimate(bucket, buckets[bucket], until += share))
      samples_[bucket] = std::move(*found);
  auto ended = clock::now();
  std::vector<bucket_sample> result;
  for (auto& [bucket, x] : samples_) {
    if (x.good_until == clock::time_point{})
      x.good_until = ended + told_again_for * (ended - begun);
    if (is_wanted(bucket))
      result.push_back(x);
  }
  return result;
}

std::optional<keyspace_counter::bucket_sample>
keyspace_counter::estimate(bucket_id bucket, const std::vector<vnode_id>& places, clock::time_point until) const {
  auto now_ms = now_ms_();
  uint64_t seen = 0, keys = 0, expiring = 0;
  double counted = 0; // Partitions.
  double unseen = 0;  // Keys in the rest of the last one.
  double left_ms = 0; // Of all that expire, together.
  auto in_time = true;
  bucket_sample found;
  for (auto place : places) {
    if (keys >= keys_to_go_by || !in_time)
      break;
    std::string last;
    double keys_here = 0, bytes_here = 0;
    auto scanned = store_->scan(place, {}, [&](std::string_view key, std::string_view object) {
      if (auto end = end_of_key(object, now_ms)) {
        ++keys;
        ++keys_here;
        auto head = protocol::convergent::large_head::of(object);
        bytes_here += static_cast<double>(key.size() + object.size() + (head ? head->bytes : 0));
        expiring += *end == 0 ? 0 : 1;
        left_ms += *end == 0 ? 0 : static_cast<double>(*end - now_ms);
      }
      in_time = (++seen % objects_per_look != 0 && object.size() <= slow_object_bytes) ||
                (seen < objects_max && clock::now() < until);
      if (!in_time)
        last = key;
      return in_time;
    });
    auto rest = in_time ? 0 : keys_after(*store_, place, last, now_ms, clock::now() + time_max_ / 10);
    if (!scanned.ok() || !rest)
      return std::nullopt;
    unseen = *rest;
    ++counted;
    if (in_time || found.vnodes.empty()) // Whole vnodes are the better sample.
      found.vnodes.push_back({place.partition < second_place ? place : other_place(place),
                              static_cast<uint64_t>(keys_here + unseen),
                              static_cast<uint64_t>(bytes_here + unseen * bytes_here / std::max(keys_here, 1.0))});
  }
  if (counted == 0)
    return std::nullopt;
  auto in_all = (static_cast<double>(keys) + unseen) * partitions_ / counted;
  auto expiring_in_all = keys == 0 ? 0 : in_all * static_cast<double>(expiring) / static_cast<double>(keys);
  found.total = {bucket, static_cast<uint64_t>(in_all), static_cast<uint64_t>(expiring_in_all),
                 expiring == 0 ? 0 : static_cast<uint64_t>(left_ms / static_cast<double>(expiring))};
  return found;
}

} // namespace crema::storage
