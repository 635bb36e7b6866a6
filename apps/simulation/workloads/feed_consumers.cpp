#include "apps/simulation/workloads/feed_consumers.hpp"

#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "base/text.hpp"
#include "protocol/convergent/large/stored_key.hpp"

#include <fmt/format.h>

#include <ranges>
#include <utility>

namespace crema::simulation {

namespace {

using protocol::change;

/// What a reader of the key sees at that time. Empty: nothing.
std::string shown_state(const change& x, uint64_t now_ms) {
  std::set<std::string> values;
  for (const auto& value : x.values)
    if (!protocol::expired(value.expires_at, now_ms))
      values.insert(fmt::format("{} until {}", value.bytes, value.expires_at));
  if (x.what != change::kind::collection || protocol::expired(x.expires_at, now_ms))
    return x.what == change::kind::large ? "large" : fmt::format("{}", fmt::join(values, ", "));
  auto text = fmt::format("until {}", x.expires_at);
  for (const auto& words : x.commands)
    text += fmt::format("; {}", fmt::join(words, " "));
  return text;
}

/// "[a, -b] (end; 0: 2.17)": the keys, deleted ones with a minus, and for strong partitions their places in the logs.
std::string in_words(const protocol::feed_result& found) {
  if (found.failed)
    return "an error: " + found.failed->text;
  auto keys = joined(found.changes, ", ", [](const change& x) {
    auto members = x.members ? fmt::format(" ({})", fmt::join(*x.members, " ")) : "";
    return x.what == change::kind::flush ? "a flush" : (x.what == change::kind::gone ? "-" : "") + x.key + members;
  });
  std::string places;
  for (size_t i = 0; i < found.cursor.partitions.size(); ++i)
    if (auto at = found.cursor.partitions[i].log.after; at.index != 0)
      places += fmt::format("; {}: {}.{}", i, at.term, at.index);
  return fmt::format("[{}] ({}{})", keys, word_of(found.reached), places);
}

/// The keys of one partition, from the disk of its primary or of an owner.
void add_stored_states(const world& w, const protocol::bucket& bucket, partition_id partition,
                       std::map<std::string, change>& states) {
  const auto& ring = w.newest_ring();
  vnode_id id{bucket.id, partition};
  auto node =
      w.index_of(bucket.has_primaries() ? ring.roles.at(id).primary : ring.owners_of(partition, bucket).front());
  auto store = w.store(node);
  for (const auto& x : vnodes_of(*store)) {
    if (x.id != id)
      continue;
    protocol::vnode expander{x.place, bucket.conflict, 1, x.clock};
    auto add = [&](std::string_view name, std::string_view object) {
      std::string key{name};
      auto is_plain = !bucket.is_convergent() || protocol::convergent::is_head(object);
      auto whole = is_plain ? std::string{object} : expander.expanded(object, nullptr, ring.uses_periods()).value();
      states[key] = bucket.has_primaries()
                        ? protocol::change_of_record(key, object)
                        : protocol::change_of_object(key, bucket.conflict, whole, w.time_ms(node)).value();
      return true;
    };
    if (auto scanned = store->scan(x.place, {}, add); !scanned.ok())
      states["unreadable: " + scanned.error] = {change::kind::large};
  }
}

} // namespace

void feed_consumers::start() {
  for (const auto& b : w_.newest_ring().buckets)
    if (b.keeps_changes())
      call_later(all_.emplace_back(consumer{b.name, random_.one_in(2)}),
                 std::chrono::milliseconds{random_.below(20'000)});
}

const protocol::bucket* feed_consumers::bucket_of(const consumer& c) const {
  return first_where(w_.newest_ring().buckets, [&c](const auto& b) { return b.name == c.bucket && b.keeps_changes(); });
}

void feed_consumers::call_later(consumer& c, sim_time pause) {
  w_.after(pause, [this, &c, turn = ++c.turn] {
    if (turn == c.turn && !is_stopped_)
      call(c);
  });
}

void feed_consumers::call(consumer& c) {
  const auto* bucket = bucket_of(c);
  if (bucket == nullptr)
    return;
  if (!w_.running(c.node) || !w_.member(c.node) || random_.one_in(5))
    c.node = any_running_node(w_, random_);
  call_later(c, std::chrono::seconds{w_.running(c.node) ? 8 : 1}); // In case there is no answer.
  if (!w_.running(c.node))
    return;
  protocol::feed_query query{
      {}, false, hurries_ || random_.one_in(2) ? 1000 : random_.between(1, 30), w_.time_ms(c.node), true};
  if (c.cursor == "0") {
    query.cursor.bucket = bucket->id;
    query.cursor.partitions.assign(bucket->partitions_in_use(w_.cluster().partitions), {""});
    c.begun = c.complete = w_.now();
  } else {
    query.cursor = protocol::feed_cursor::parse(c.cursor).value();
  }
  c.calls.emplace_back(query.now_ms, w_.now());
  w_.read_changes(c.node, std::move(query), [this, &c, turn = c.turn](protocol::feed_result found) {
    if (turn == c.turn && !is_stopped_)
      take(c, std::move(found));
  });
}

void feed_consumers::take(consumer& c, protocol::feed_result found) {
  using std::chrono::milliseconds;
  c.is_at_end = !found.failed && found.reached == protocol::feed_result::state::end;
  c.cause = found.failed ? found.failed->text : found.cause;
  if (found.failed && found.failed->why == errc::behind)
    begin_again(c, found.failed->text);
  for (auto& x : found.changes) {
    if (x.what == change::kind::flush)
      c.copy.clear();
    else if (x.what == change::kind::gone)
      c.copy.erase(x.key);
    else
      c.copy[x.key] = x;
  }
  if (const auto* bucket = bucket_of(c); bucket != nullptr && bucket->is_convergent())
    c.large_keys.take(w_, *bucket, found);
  w_.trace(fmt::format("the consumer of {} gets {} through n{}", c.bucket, in_words(found), c.node + 1));
  if (!found.failed)
    move_cursor(c, found);
  auto goes_on = hurries_ || found.reached == protocol::feed_result::state::more;
  auto pause = goes_on              ? random_.between(1, 100)
               : random_.one_in(30) ? random_.below(20'000)
                                    : random_.between(40, 1500);
  if (!(hurries_ && c.is_at_end))
    call_later(c, milliseconds{pause});
  else
    ++c.turn;
}

/// The consumer stores its cursor now and then, and sometimes goes back to the stored one with the copy that it has.
/// `crema dump --follow` lets the stored cursor allow for the later replies. A plain consumer cannot, and the manual
/// rules out its return past a reply from an owner that lacked a given write.
void feed_consumers::move_cursor(consumer& c, const protocol::feed_result& found) {
  auto keeps_given_writes = [](const auto& x) { return std::get<1>(x).dots.have.covers(std::get<0>(x).dots.have); };
  auto may_defer =
      !hurries_ && c.stored &&
      (!c.is_plain || all_of(std::views::zip(c.stored->partitions, found.cursor.partitions), keeps_given_writes));
  if (may_defer && !c.is_plain)
    c.stored->allow_for(found.cursor);
  if (may_defer && random_.one_in(12)) {
    w_.trace("the consumer of " + c.bucket + " goes back to its stored cursor");
    c.cursor = c.stored->text();
    c.is_at_end = false;
    c.has_gone_back = true;
    return;
  }
  c.cursor = found.cursor.text();
  if (c.cursor == "0" || (may_defer && !random_.one_in(5)))
    return;
  c.stored = found.cursor;
  for (; !c.calls.empty() && c.calls.front().first <= found.complete_ms; c.calls.pop_front())
    c.complete = c.calls.front().second;
}

bool feed_consumers::may_be_too_old(const consumer& c, const protocol::bucket& bucket, const std::string& why) const {
  auto is = [&why](protocol::feed_loss x) { return why.contains(in_words(x)); };
  if (is(protocol::feed_loss::sharded))
    return bucket.predecessor.has_value();
  if (is(protocol::feed_loss::lost_write))
    return may_have_lost_writes();
  if (is(protocol::feed_loss::repaired))
    return faults_.has_damaged_blocks || faults_.has_short_scans;
  auto has_fallen_behind = w_.now() - c.complete > std::chrono::milliseconds{bucket.keep_changes_s * 800};
  return has_fallen_behind || bucket.keep_changes_bytes != 0 || w_.has_had_low_disk() || faults_.has_damaged_blocks ||
         faults_.clock_changed(c.node, c.begun, w_.now());
}

void feed_consumers::begin_again(consumer& c, const std::string& why) {
  w_.trace("the consumer of " + c.bucket + " begins again: " + why);
  if (const auto* bucket = bucket_of(c); bucket != nullptr && !may_be_too_old(c, *bucket, why))
    w_.report({"a feed goes on", "the consumer of " + c.bucket + " was told: " + why, w_.now()});
  c.cursor = "0";
  c.stored.reset();
  c.has_gone_back = false;
  c.copy.clear();
  c.large_keys = {};
  c.calls.clear();
}

std::string feed_consumers::difference(const consumer& c) const {
  const auto& bucket = *bucket_of(c);
  auto partitions = w_.cluster().partitions;
  std::map<std::string, change> stored;
  for (uint32_t i = 0; i < bucket.partitions_in_use(partitions); ++i)
    add_stored_states(w_, bucket,
                      bucket.in_one_partition ? bucket.partition_of({}, partitions) : static_cast<partition_id>(i),
                      stored);
  auto now_ms = w_.time_ms(c.node);
  auto state_in = [now_ms](const auto& states, const std::string& key) {
    auto found = states.find(key);
    return found != states.end() ? shown_state(found->second, now_ms) : "";
  };
  for (const auto* states : {&std::as_const(stored), &c.copy})
    for (const auto& x : *states) {
      auto given = state_in(c.copy, x.first), held = state_in(stored, x.first);
      // A leaderless key may shrink or expire without a write, and the consumer has read a large one itself.
      auto was_read = !bucket.has_primaries() && (given == "large" || (held == "large" && !given.empty()));
      if (given != held && !was_read)
        return fmt::format("key {} of {} is \"{}\", but the consumer has \"{}\"", x.first, c.bucket, held, given);
    }
  return c.large_keys.difference(w_, bucket);
}

/// Keys of strong buckets may still expire or be evicted, so a copy gets several tries.
bool feed_consumers::compare_copies() {
  constexpr int tries_max = 4;
  hurries_ = true;
  std::string wrong;
  for (auto& c : all_) {
    auto may_have_lost_write = c.is_plain && c.has_gone_back && may_have_lost_writes();
    auto trusts_short_scan = bucket_of(c) != nullptr && bucket_of(c)->has_primaries() && faults_.has_short_scans;
    if (may_have_lost_write || trusts_short_scan)
      c = {.bucket = c.bucket, .turn = c.turn};
    for (int i = 0; i < tries_max && bucket_of(c) != nullptr && (i == 0 || !wrong.empty()); ++i) {
      c.is_at_end = false;
      call_later(c, std::chrono::milliseconds{i * 300});
      if (!w_.run_until([&c] { return c.is_at_end; }, std::chrono::seconds{60}))
        return false;
      wrong = c.is_at_end ? difference(c) : "the consumer of " + c.bucket + " does not reach the end: " + c.cause;
    }
    if (!wrong.empty()) {
      w_.report({"a consumer has the bucket", wrong, w_.now()});
      return false;
    }
  }
  is_stopped_ = true;
  return true;
}

} // namespace crema::simulation
