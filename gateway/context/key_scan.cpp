#include "gateway/context/key_scan.hpp"

#include "base/glob.hpp"
#include "base/work_limit.hpp"
#include "gateway/context/scan_cursors.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace crema::gateway::resp {

namespace {

/// After so much matching the rest of a round is requested again, so that the thread serves other clients in between.
constexpr uint64_t matching_units_max = 10'000'000;

/// Without a primary a key can take a request of its own: always in a session or flush, and otherwise if owners differ.
size_t keys_per_round(const protocol::bucket& bucket, key_scan::kind what) {
  return bucket.has_primaries() ? 32'768 : bucket.has_sessions() || what == key_scan::kind::flush ? 4096 : 16'384;
}

/// The slot of all keys that match, if the pattern is one key or its literal beginning has a whole hash tag. A tag
/// behind a wildcard tells nothing, because the wildcard may match an earlier brace.
std::optional<uint16_t> slot_of_pattern(std::string_view pattern) {
  auto [prefix, is_whole] = prefix_of_pattern(pattern, key_bytes_max);
  if (!is_whole && protocol::hash_tag_of(prefix).empty())
    return std::nullopt;
  return protocol::slot_of(prefix);
}

} // namespace

std::vector<vnode_id> vnodes_of(const protocol::bucket& bucket, uint32_t partitions) {
  if (bucket.in_one_partition)
    return {{bucket.id, bucket.partition_of({}, partitions)}};
  std::vector<vnode_id> all(bucket.partition_count(partitions));
  for (uint32_t i = 0; i < all.size(); ++i)
    all[i] = {bucket.id, static_cast<partition_id>(i)};
  return all;
}

client_reply reply_of(key_page&& page) {
  client_reply reply;
  reply.status = page.status;
  reply.outcome_unknown = page.outcome_unknown;
  reply.error = std::move(page.status == errc::ok ? page.left_out : page.error);
  reply.existed = !page.end;
  reply.count = page.counts ? page.counts->keys : page.examined;
  reply.sources = std::move(page.sources);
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

key_scan::key_scan(const protocol::bucket& bucket, uint32_t partitions, kind of_kind)
    : what(of_kind), round_keys_max_(keys_per_round(bucket, of_kind)), partitions_(bucket.partition_count(partitions)),
      is_sharded_(bucket.is_sharded()), bucket_(bucket.id) {
  if (bucket.predecessor)
    former_partition_ = protocol::partition_of(bucket.name, partitions);
  add(bucket, partitions);
}

void key_scan::add(const protocol::bucket& bucket, uint32_t partitions) {
  for (auto where : vnodes_of(bucket, partitions))
    unfinished.push_back({where});
  if (bucket.is_sharded() && (what == kind::keys || what == kind::count || what == kind::flush))
    at_once.push_back(bucket.id);
}

bool key_scan::skip_to(uint64_t partition) {
  while (!unfinished.empty() && unfinished.front().where.partition != partition)
    unfinished.pop_front();
  return !unfinished.empty();
}

bool key_scan::start_at(uint64_t told) {
  cursor = told;
  may_be_former_cursor_ = scan_cursors::names_key(told) && scan_cursors::partition_of(told) == former_partition_;
  return told == 0 || may_be_former_cursor_ || skip_to(scan_cursors::partition_of(told));
}

/// A cursor that the bucket's predecessor has told has no place here, and the scan begins again.
void key_scan::resume(scan_place place) {
  if (may_be_former_cursor_ && !place.after.empty() && former_partition_ < partitions_)
    skip_to(former_partition_.value());
  unfinished.front().after = std::move(place.after);
  unfinished.front().pace = place.pace;
  only_slot_ = slot_of_pattern(pattern);
  drop_other_partitions();
  wants_size_ = unfinished.front().pace.wants_size(enough);
  if (!wants_size_)
    keep_pace();
}

/// The cursor of a scan with another pattern or of an older release may be behind the slot. One empty page then ends
/// the scan. A bucket in one partition keeps that one.
void key_scan::drop_other_partitions() {
  if (!only_slot_)
    return;
  auto wanted = protocol::partition_of_slot(*only_slot_, partitions_);
  const auto* found = first_where(unfinished, [wanted](const part& x) { return x.where.partition == wanted; });
  unfinished = {found != nullptr ? *found : unfinished.front()};
  at_once.clear();
}

void key_scan::take_size() {
  auto told = std::move(std::exchange(pages_, {}).front());
  auto is_known = told.status == errc::ok && !told.existed;
  unfinished.front().pace.take_size(is_known ? std::optional<uint64_t>{told.count} : std::nullopt);
  keep_pace();
}

void key_scan::keep_pace() {
  enough = unfinished.front().pace.next_page(enough);
  examined_max = std::max(examined_max, enough);
}

void key_scan::shuffle(uint64_t seed, const std::vector<uint64_t>& keys) {
  std::mt19937_64 random{seed};
  std::shuffle(unfinished.begin(), unfinished.end(), random);
  constexpr double weight_min = 0.01; // A count of 0 may be outdated.
  std::vector<double> weights;
  weights.reserve(unfinished.size());
  for (const auto& x : unfinished)
    weights.push_back(std::max(static_cast<double>(keys.at(x.where.partition)), weight_min));
  if (auto first = std::discrete_distribution<size_t>{weights.begin(), weights.end()}(random); first != 0)
    std::swap(unfinished.front(), unfinished[first]);
  seed_ = std::max<uint64_t>(random(), 1);
  enough = 1;
}

bool key_scan::has_result() const {
  return failed || is_too_costly || unfinished.empty() || found.size() >= enough || examined_ >= examined_max ||
         snapshots_.is_beyond_cut(unfinished.front().where.partition);
}

/// A call that has failed does not wait for its snapshots to close, because a primary may be out of reach.
bool key_scan::done() const { return awaited_ == 0 && has_result() && (failed || !snapshots_.has_open()); }

void key_scan::follow(const std::vector<protocol::bucket>& buckets, uint32_t partitions) {
  if (!failed || failed->why != errc::moved)
    return;
  if (cut_.has_given_keys) // One partition lists its keys in order.
    given_until_ = unfinished.front().after;
  failed.reset(); // If the gateway does not know the successor yet, the round is repeated.
  for (auto& x : std::exchange(unfinished, {})) {
    const auto* next = protocol::successor_among(buckets, x.where.bucket);
    next != nullptr ? add(*next, partitions) : unfinished.push_back(std::move(x));
  }
  if (const auto* next = protocol::successor_among(buckets, bucket_)) {
    bucket_ = next->id;
    partitions_ = next->partition_count(partitions);
    is_sharded_ = true;
    cut_ = {};
    found.clear();
    counted = examined_ = 0;
    drop_other_partitions();
  }
}

std::vector<std::string> key_scan::take_found() {
  enough -= may_end_early() ? found.size() : 0;
  cut_.has_given_keys = cut_.has_given_keys || !found.empty();
  return std::exchange(found, {});
}

/// The number doubles while the examined keys turn out to be deleted or unwanted.
size_t key_scan::keys_to_examine() const {
  constexpr size_t filtered_min = 100;
  auto is_filtered = pattern != "*" || !type.empty() || slot >= 0;
  auto wanted =
      std::max({enough - found.size(), examined_ - std::min(examined_, found.size()), is_filtered ? filtered_min : 1});
  return std::min({wanted, examined_max - examined_, round_keys_max_});
}

/// A scan that may end early asks as many partitions as it is likely to need, judging by those that it has finished.
size_t key_scan::width() const {
  constexpr size_t growth = 8, counts_max = 1024;
  auto most = query_kind(unfinished.front()) == key_query::kind::count ? counts_max : round_pages_max;
  most = std::min(most, unfinished.size());
  while (snapshots_.is_beyond_cut(unfinished[most - 1].where.partition))
    --most;
  if (!may_end_early())
    return most;
  if (unfinished.front().has_answered)
    return 1;
  auto likely = examined_ == 0 ? most : keys_to_examine() * finished_.size() / examined_ + 1;
  return std::clamp<size_t>(std::min(likely, growth * finished_.size()), 1, most);
}

key_query::kind key_scan::query_kind(const part& x) const {
  if (what == kind::flush)
    return key_query::kind::remove;
  if (what == kind::count && slot < 0 && !counts_by_pages && !x.has_answered && !snapshots_.has_cut())
    return key_query::kind::count;
  return what == kind::random && !x.has_answered ? key_query::kind::sample : key_query::kind::list;
}

std::vector<key_query> key_scan::begin_round() {
  constexpr size_t page_keys_max = 1000; // One page of a primary cannot satisfy a larger COUNT.
  range_ = range_of_pattern(pattern);
  if (!cut_.origin && !wants_size_)
    cut_.origin = unfinished.front();
  std::vector<key_query> queries;
  if (std::exchange(wants_size_, false)) {
    round_ = round::size;
    auto& query = queries.emplace_back();
    query.what = key_query::kind::count;
    query.bucket = unfinished.front().where.bucket;
    query.partition = unfinished.front().where.partition;
    query.scope = scope;
  } else if (has_result()) {
    round_ = round::close;
    queries = snapshots_.take_closings(round_pages_max);
  } else if (lacks_cut() && !cut_.has_given_keys && (cut_.pages_asked > 0 || (enough > page_keys_max && !only_slot_))) {
    round_ = round::cut;
    queries.push_back(cut_query());
  } else {
    round_ = round::pages;
    queries = page_queries();
  }
  awaited_ = queries.size();
  pages_.resize(awaited_);
  return queries;
}

std::vector<key_query> key_scan::page_queries() {
  constexpr size_t margin = 4; // A partition may have so many times its expected share of the keys.
  awaited_ = width();
  cut_.pages_asked += awaited_;
  auto keys = std::min({keys_to_examine(), margin * (keys_to_examine() / awaited_ + 1), round_keys_max_ / awaited_});
  if (awaited_ == 1 && !may_end_early() &&
      what != kind::scan) // A bucket in one partition is then listed at one moment.
    keys = 0;
  std::vector<key_query> queries(awaited_);
  for (size_t i = 0; i < queries.size(); ++i) {
    auto& query = queries[i];
    query.what = query_kind(unfinished[i]);
    query.bucket = unfinished[i].where.bucket;
    query.partition = unfinished[i].where.partition;
    query.after = std::max({unfinished[i].after, range_.after, given_until_});
    query.until = range_.until;
    query.scope = scope;
    query.type = type;
    query.keys_max = query.what == key_query::kind::sample ? 1 : static_cast<uint32_t>(keys);
    query.bytes_max = static_cast<uint32_t>(round_bytes_max / awaited_);
    query.seed = seed_;
    query.snapshot = snapshots_.id_of(query.partition);
    query.read = read;
    query.read_owners = read_owners;
    query.names_hidden = versions && versions->needs_hidden_keys();
  }
  return queries;
}

bool key_scan::take(size_t index, client_reply&& page) {
  has_succeeded = has_succeeded || page.status == errc::ok;
  pages_.at(index) = std::move(page);
  if (--awaited_ > 0)
    return false;
  switch (round_) {
  case round::pages:
    if (cut_.has_given_keys && lacks_cut()) // These pages may not fit the keys that the client has.
      failed = {errc::no_quorum, "the cluster's first write across partitions ran during this listing: list again"};
    end_round();
    review_pages();
    break;
  case round::size:
    take_size();
    break;
  case round::at_once:
    end_at_once();
    break;
  case round::cut:
    take_cut();
    break;
  case round::close: // The result stands, and a snapshot that could not be closed expires.
    break;
  }
  return true;
}

commands::arguments key_scan::begin_at_once() {
  round_ = round::at_once;
  awaited_ = 1;
  pages_.resize(awaited_);
  if (what == kind::keys)
    return {"keys", pattern};
  return {what == kind::count ? "dbsize" : "flushdb"};
}

void key_scan::end_at_once() {
  auto bucket = at_once.back();
  at_once.pop_back();
  auto x = std::move(std::exchange(pages_, {}).front());
  // The first write across partitions needs a majority, which the flush of earlier releases did not.
  auto was_first = !x.outcome_unknown && has_crossed_partitions && !has_crossed_partitions();
  if (x.status != errc::ok && x.status != errc::no_space && !was_first)
    failed = x.to_failure();
  auto told = x.values.empty() ? std::nullopt : protocol::strong::decode_reply(x.values.front().value);
  if (!told || told->what == commands::reply::kind::error)
    return;
  auto is_served = [bucket](const part& p) { return p.where.bucket == bucket; };
  unfinished.erase(std::remove_if(unfinished.begin(), unfinished.end(), is_served), unfinished.end());
  counted = static_cast<size_t>(told->number);
  found.clear();
  for (auto& key : told->items)
    found.push_back(std::move(key.text));
}

void key_scan::end_round() {
  auto pages = std::exchange(pages_, {});
  uint64_t matching_units = 0;
  auto x = unfinished.begin();
  for (auto page = pages.begin(); page != pages.end() && !has_result() && matching_units <= matching_units_max;
       ++page) {
    if (page->status != errc::ok) {
      auto unsure = std::find_if(page, pages.end(), [](const auto& other) { return other.outcome_unknown; });
      failed = (unsure != pages.end() ? unsure : page)->to_failure();
    } else if (take_page(*x, *page, matching_units)) {
      finished_.push_back(x->where);
      x = unfinished.erase(x);
    } else if (may_end_early()) {
      break;
    } else {
      ++x;
    }
  }
  if (matching_units > matching_units_max) // Smaller rounds drop fewer keys.
    round_keys_max_ = std::max(round_keys_max_ / 2, round_pages_max);
  if (!unfinished.empty() || !versions)
    return;
  if (versions->end_pass())
    found = versions->keys();
  else
    for (auto where : std::exchange(finished_, {}))
      unfinished.push_back({where});
}

/// @returns true if the partition is finished.
bool key_scan::take_page(part& x, client_reply& page, uint64_t& matching_units) {
  (query_kind(x) == key_query::kind::count ? counted : examined_) += page.count;
  x.has_answered = true;
  if (versions)
    versions->take_time(page.latest);
  if (page.sources)
    sources.emplace_back(x.where.partition, std::move(page.sources));
  auto matches = [&](const std::string& key) {
    auto does = false;
    is_too_costly = !within_work_limit([&](work_meter& meter) {
      does = protocol::glob_matches(pattern, key, meter);
      matching_units += meter.spent();
    });
    return does;
  };
  for (auto key = page.values.begin() + 1; key != page.values.end(); ++key) {
    if (found.size() >= enough || matching_units > matching_units_max)
      return false;
    auto is_wanted = (slot < 0 || protocol::slot_of(key->value) == slot) && (pattern == "*" || matches(key->value));
    if (is_too_costly)
      return false;
    x.after = key->value;
    if (is_wanted)
      keep(std::move(*key));
  }
  if (!page.error.empty())
    left_out.emplace_back(x.where.partition, std::move(page.error));
  x.after = std::move(page.values.front().value);
  return !page.existed || range_.ends_before(x.after);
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

// -- Cuts -------------------------------------------------------------------------------------------------------------

/// A limited scope asks for a part of the bucket, and must not wait for the other partitions.
bool key_scan::is_atomic() const {
  return is_sharded_ && partitions_ > 1 && what != kind::flush && what != kind::random && slot < 0 &&
         !scope.is_limited() && has_crossed_partitions && has_crossed_partitions();
}

/// The counts of the partitions do not tell how many keys have a prefix. So the cut covers all partitions if such a
/// scan has just begun, or if its first page was empty.
key_query key_scan::cut_query() {
  begin_again();
  ++cut_.cuts_asked;
  auto keys = only_slot_                                                     ? 0
              : (cursor == 0 || !cut_.has_met_keys) && !range_.until.empty() ? SIZE_MAX
              : pattern != "*" || !type.empty()                              ? examined_max
                                                                             : enough;
  key_query query;
  query.what = key_query::kind::cut;
  query.bucket = unfinished.front().where.bucket;
  query.partition = unfinished.front().where.partition;
  query.keys_max = static_cast<uint32_t>(std::min<size_t>(keys, UINT32_MAX));
  return query;
}

void key_scan::take_cut() {
  auto told = std::move(std::exchange(pages_, {}).front());
  if (told.status != errc::ok) {
    failed = told.to_failure();
    return;
  }
  cut_.is_unsupported = told.values.size() == 1;
  auto where = unfinished.front().where;
  for (auto id = told.values.begin() + 1; id != told.values.end(); ++id, ++where.partition)
    snapshots_.add(where, id->value);
  auto is_empty = [this](const part& x) {
    return snapshots_.has_cut() && !snapshots_.is_beyond_cut(x.where.partition) &&
           snapshots_.id_of(x.where.partition).empty();
  };
  unfinished.erase(std::remove_if(unfinished.begin(), unfinished.end(), is_empty), unfinished.end());
}

/// Drops the result so far if it cannot become that of one moment.
void key_scan::review_pages() {
  constexpr size_t cuts_max = 5;
  cut_.has_met_keys = examined_ > 0;
  if (failed && failed->why == errc::behind && snapshots_.has_cut()) {
    failed->why = errc::no_quorum;
    if (!cut_.has_given_keys && cut_.cuts_asked < cuts_max)
      begin_again();
  } else if (!failed && !is_too_costly && !cut_.has_given_keys && (cut_.pages_asked > 1 || !has_result()) &&
             lacks_cut()) {
    begin_again();
  }
}

void key_scan::begin_again() {
  unfinished = {cut_.origin.value()};
  for (uint32_t next = unfinished.front().where.partition + 1U; next < partitions_ && !only_slot_; ++next)
    unfinished.push_back({{unfinished.front().where.bucket, static_cast<partition_id>(next)}});
  snapshots_.drop_cut();
  finished_.clear();
  found.clear();
  failed.reset();
  counted = examined_ = 0;
}

} // namespace crema::gateway::resp
