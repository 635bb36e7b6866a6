#include "apps/transfer/room_check.hpp"

#include "apps/transfer/disk_room.hpp"
#include "apps/transfer/info_field.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "base/whole_number.hpp"
#include "config/current_file.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "protocol/sizes/bucket_budget.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <thread>
#include <utility>

namespace crema::cli {

namespace {

uint64_t minus(uint64_t a, uint64_t b) { return a - std::min(a, b); }

/// @param told the reply to MEMORY USAGE. A user who may not ask gets no credit for a replaced key.
uint64_t stored_size_in(const resp_reply& told) {
  return told.what == resp_reply::kind::integer ? static_cast<uint64_t>(told.integer) + bytes_per_stored_key : 0;
}

} // namespace

result<void> room_check::open() {
  auto status = nodes_.ask_status();
  if (!status)
    return fail(nodes_.why());
  for (const auto& told : config::list_in(*status, "buckets"))
    learn_bucket(told, config::size_in(*status, "members"));
  return learn_disks(config::number_in(config::field_in(*status, "counters"), "disk_reserve_bytes"));
}

void room_check::add_bucket(const nlohmann::json& settings) {
  auto& x = buckets_[config::text_in(settings, "name")];
  x.db = config::number_in(settings, "db");
  x.copies = config::number_in(settings, "n");
  x.one_partition = config::text_in(settings, "transactions") == "bucket";
}

void room_check::learn_bucket(const nlohmann::json& told, size_t members) {
  add_bucket(told);
  auto name = config::text_in(told, "name");
  auto& bucket = buckets_[name];
  bucket.bytes = config::number_in(told, "keys") > 0 ? config::number_in(told, "bytes") : 0;
  if (config::number_in(told, "maxmemory") == 0)
    return;
  auto is_shared = told.contains("maxmemory_shared");
  auto& x = *(bucket.limited_by = &budgets_[is_shared ? "" : name]);
  auto policy = config::text_in(told, "maxmemory_policy");
  x.bytes = config::number_in(told, "maxmemory");
  x.evicts = policy != "noeviction";
  x.is_volatile = policy.starts_with("volatile-");
  x.lags = !is_shared && members > 1 && !bucket.one_partition;
  x.used = x.used_at_start += bucket.bytes;
  x.since_wait = x.bytes;
  x.has_other_keys = x.used_at_start > 0;
}

/// The disks stay unknown if a member has not reported its own, or the user may not see the topology.
result<void> room_check::learn_disks(uint64_t reserve) {
  auto told = nodes_.ask({"KV.TOPOLOGY", "SHOW"});
  if (!told)
    return fail(nodes_.why());
  auto topology = told->is_error() ? nlohmann::json::object() : parse_json(told->text);
  for (const auto& m : config::list_in(topology, "members")) {
    if (!config::remains_member(m))
      continue;
    if (config::number_in(m, "disk_free") == 0) {
      disks_.clear();
      break;
    }
    disks_.push_back(minus(config::number_in(m, "disk_free"), reserve));
  }
  return {};
}

bool room_check::may_lack_room(const std::string& bucket, uint64_t input_bytes) const {
  auto found = buckets_.find(bucket);
  auto has_budget = found != buckets_.end() ? found->second.limited_by != nullptr : !budgets_.empty();
  return has_budget || (!disks_.empty() && input_bytes > *std::min_element(disks_.begin(), disks_.end()));
}

bool room_check::is_always_admitted(const budget& x, const incoming_key& key) const {
  return existing_ == existing_keys::kept && x.is_volatile && key.expires_at == 0;
}

result<void> room_check::expect(const std::string& bucket, const incoming_key& x) {
  auto& into = buckets_[bucket];
  into.is_expected = true;
  into.replaces_all = existing_ == existing_keys::removed;
  if (x.has_expired(ms_since_1970()))
    return {};
  into.expected.add(x);
  if (into.limited_by == nullptr || into.replaces_all)
    return {};
  key_bytes_ = (x.begins() ? 0 : key_bytes_) + footprint_of(x).least;
  if (!x.ends())
    return {};
  auto count = [&limit = *into.limited_by, bytes = static_cast<int64_t>(key_bytes_), is_staged = !x.begins(),
                keeps = existing_ == existing_keys::kept,
                reserves = is_always_admitted(*into.limited_by, x)](uint64_t existing) {
    if (keeps && existing > 0)
      return;
    auto before = std::exchange(limit.growth, limit.growth + bytes - static_cast<int64_t>(existing));
    // A large collection is built beside the one that it replaces.
    limit.peak = std::max(limit.peak, is_staged ? before + bytes : limit.growth);
    limit.reserved += reserves ? static_cast<uint64_t>(bytes) : 0;
  };
  if (into.bytes == 0) {
    count(0);
    return {};
  }
  auto answered = [count](const auto& replies) { count(stored_size_in(replies.front())); };
  if (!nodes_.select(bucket) || !nodes_.send({{{"MEMORY", "USAGE", std::string{x.key}}}, answered}))
    return fail(nodes_.why());
  return {};
}

void room_check::expect(const std::string& bucket, const data_volume& keys) {
  auto& into = buckets_[bucket];
  into.is_expected = into.replaces_all = true;
  into.expected = keys;
}

result<void> room_check::verdict() {
  if (!nodes_.finish())
    return fail(nodes_.why());
  std::vector<disk_demand> demands;
  std::vector<const budget*> checked;
  for (auto& [name, x] : buckets_) {
    if (!x.is_expected)
      continue;
    demands.push_back({name, minus(x.expected.bytes_on_disk(), x.bytes), x.copies, x.one_partition});
    if (x.limited_by != nullptr && x.expected.bytes() > 0 && !contains(checked, x.limited_by)) {
      checked.push_back(x.limited_by);
      CREMA_CHECK(check_budget(name, *x.limited_by));
    }
  }
  auto why = lack_of_disk_room(demands, disks_);
  return why.empty() ? result<void>{} : fail(why);
}

result<void> room_check::check_budget(const std::string& bucket, budget& x) {
  auto growth = x.growth;
  uint64_t staying = 0;
  for (const auto& [name, other] : buckets_) {
    if (other.limited_by != &x)
      continue;
    if (other.replaces_all)
      growth += static_cast<int64_t>(other.expected.bytes()) - static_cast<int64_t>(other.bytes);
    staying += other.replaces_all && existing_ == existing_keys::removed ? 0 : other.bytes;
  }
  x.has_other_keys = staying > 0;
  auto needed = static_cast<uint64_t>(std::max(growth, x.peak));
  // A full bucket is a little above its budget. Its keys may go into an empty one, where the guard leaves out the last.
  auto limit = x.has_other_keys ? x.limit() : x.bytes + x.bytes / 20;
  if (needed == 0 || x.used + needed <= limit || (existing_ == existing_keys::kept && x.evicts))
    return {};
  if (x.has_other_keys && needed <= limit) {
    CREMA_CHECK(nodes_.select(bucket) ? wait_for_room(x, needed) : fail(nodes_.why()));
    if (x.has_room_for(needed))
      return {};
  }
  using protocol::bytes_in_words;
  return fail(fmt::format(
      "bucket {} {}: the new keys need at least {}, and its maxmemory of {}{} has room for {} (allowed: after a larger "
      "`CONFIG SET maxmemory` in db {}; 0 lifts the limit)",
      bucket, x.evicts ? "is about to evict keys" : "would refuse writes", bytes_in_words(needed),
      bytes_in_words(x.bytes), budgets_.contains(bucket) ? "" : ", which all dbs share,",
      bytes_in_words(minus(x.limit(), x.used)), buckets_[bucket].db));
}

/// A user who may not run INFO relies on the estimates alone.
result<void> room_check::measure(budget& x, bool is_current) {
  auto told = nodes_.ask({"INFO", "memory"});
  if (!told)
    return fail(errc::shutting_down, nodes_.why());
  x.unmeasured = 0;
  auto used = protocol::parse_whole<uint64_t>(info_field(told->text, "used_memory"));
  if (!used)
    return {};
  x.bytes = protocol::parse_whole<uint64_t>(info_field(told->text, "maxmemory")).value_or(x.bytes);
  x.evicts = x.bytes != 0 && info_field(told->text, "maxmemory_policy") != "noeviction";
  x.used = std::max(is_current ? 0 : x.used, *used > protocol::used_memory_min ? *used : 0);
  return {};
}

/// Deleted and replaced collections count until their pages are freed, so this waits while the size falls.
result<void> room_check::wait_for_room(budget& x, uint64_t bytes) {
  constexpr std::chrono::milliseconds heartbeat{250};
  if (!nodes_.finish())
    return fail(errc::shutting_down, nodes_.why());
  auto end = std::chrono::steady_clock::now() + nodes_.patience();
  for (auto before = UINT64_MAX; x.used < before && !x.has_room_for(bytes) && std::chrono::steady_clock::now() < end;) {
    before = x.used;
    std::this_thread::sleep_for(x.lags ? 3 * heartbeat : heartbeat);
    CREMA_CHECK(measure(x, true));
  }
  x.since_wait = 0;
  return {};
}

/// Asks the node again after each hundredth of the budget, and before it says no.
result<bool> room_check::book(budget& x, uint64_t bytes) {
  if (x.unmeasured > x.bytes / 100 || (x.unmeasured > 0 && !x.has_room_for(bytes)))
    CREMA_CHECK(measure(x, !x.lags));
  if (x.evicts && !x.has_room_for(bytes) && x.since_wait > x.bytes / 200)
    CREMA_CHECK(wait_for_room(x, bytes));
  if (x.evicts && !x.has_room_for(bytes))
    return false;
  x.used += bytes;
  x.unmeasured += bytes;
  x.since_wait += bytes;
  return true;
}

result<uint64_t> room_check::size_of_existing(const std::string& bucket, std::string_view key) {
  if (!questions_ && !questions_.emplace(nodes_.another()).open())
    return fail(questions_->why());
  auto told = questions_->select(bucket) ? questions_->ask({"MEMORY", "USAGE", std::string{key}}) : std::nullopt;
  if (!told)
    return fail(questions_->why());
  return stored_size_in(*told);
}

bool room_check::evicts(const std::string& bucket) const {
  auto found = buckets_.find(bucket);
  return found != buckets_.end() && found->second.limited_by != nullptr && found->second.limited_by->evicts;
}

result<bool> room_check::admits(const std::string& bucket, const incoming_key& x) {
  skips_key_ = skips_key_ && !x.begins();
  if (skips_key_ || !evicts(bucket) || x.has_expired(ms_since_1970()))
    return !skips_key_;
  auto& into = buckets_[bucket];
  auto& limit = *into.limited_by;
  auto size = footprint_of(x);
  auto is_forced = is_always_admitted(limit, x);
  limit.reserved = minus(limit.reserved, is_forced ? size.least : 0);
  auto may_replace = existing_ != existing_keys::kept && into.bytes > 0 && x.begins() && x.ends();
  // The size of the replaced key costs a round trip, so it is asked for only when the bucket seems full.
  auto fits = false;
  if (!may_replace || limit.has_room_for(size.most)) {
    CREMA_TRY(fits, book(limit, size.most));
  }
  if (!fits && may_replace) {
    CREMA_TRY(auto existing, size_of_existing(bucket, x.key));
    CREMA_TRY(fits, size.least <= existing ? true : book(limit, size.most - existing));
    limit.used = minus(limit.used, minus(existing, size.most));
    limit.since_wait += fits && x.part != nullptr ? existing : 0;
  }
  if (!fits && is_forced) {
    into.may_have_evicted = true;
    limit.used += size.most;
  }
  skips_key_ = !fits && !is_forced;
  into.left_out += skips_key_ ? 1 : 0;
  return !skips_key_;
}

result<void> room_check::require(const std::string& bucket, uint64_t bytes) {
  if (!evicts(bucket))
    return {};
  auto& into = buckets_[bucket];
  into.limited_by->since_wait = into.limited_by->bytes; // A failure ends the run, so it is always worth a wait.
  CREMA_TRY(auto fits, book(*into.limited_by, bytes));
  if (fits)
    return {};
  return fail(
      fmt::format("bucket {} is about to evict keys, which could leave wrong values: send `CONFIG SET "
                  "maxmemory 0` to db {}, repeat this command, and set maxmemory back to {} when it has finished",
                  bucket, into.db, into.limited_by->bytes));
}

std::vector<std::string> room_check::left_out_in_words() const {
  std::vector<std::string> lines;
  for (const auto& [name, x] : buckets_)
    if (x.left_out > 0)
      lines.push_back(fmt::format("bucket {}: {} keys were left out, because they would evict other keys. Raise "
                                  "maxmemory and write them again",
                                  name, x.left_out));
  return lines;
}

uint64_t room_check::left_out() const {
  return std::accumulate(buckets_.begin(), buckets_.end(), uint64_t{0},
                         [](uint64_t sum, const auto& x) { return sum + x.second.left_out; });
}

bool room_check::may_have_evicted(const std::string& bucket) const {
  auto found = buckets_.find(bucket);
  return found != buckets_.end() && found->second.may_have_evicted;
}

} // namespace crema::cli
