#include "apps/import/batch_writer.hpp"

#include "apps/import/source_server.hpp"
#include "protocol/ring/slot.hpp"

#include <fmt/format.h>

#include <random>

namespace crema::cli::importer {

namespace {

constexpr size_t mset_words_max = 1001, whole_multi_factor = 6;

std::string with_options(const std::string& source, const import_options& options) {
  auto text =
      source + (options.merge ? " --merge" : "") + (options.bucket.empty() ? "" : " --bucket " + options.bucket);
  for (const auto& [db, bucket] : options.dbs)
    text += fmt::format(" --db {}{}{}", db, bucket.empty() ? "" : ":", bucket);
  return text;
}

} // namespace

/// Rewriting the marker with one more space fails every transaction that has watched it before.
result<std::optional<checkpoint>> batch_writer::adopt(const bucket_facts& bucket, const std::string& source) {
  constexpr int attempts_max = 100;
  for (int attempt = 1;; ++attempt) {
    auto marker = target_.read_marker(bucket);
    if (!marker && marker.error().why == errc::shutting_down)
      return unexpected{marker.error()};
    auto found = marker ? checkpoint::decode(*marker) : std::nullopt; // check_claim() reports an unreadable marker.
    if (!found || (!source.empty() && found->source != source))
      return std::nullopt;
    auto fenced = target_.begin(bucket, {}, *marker + " ").and_then([this] { return target_.end(); });
    if (fenced)
      return found;
    if (fenced.error().why != errc::stale_epoch || attempt == attempts_max)
      return unexpected{fenced.error()};
  }
}

result<bool> batch_writer::resume(const std::string& source) {
  auto wanted = source.empty() ? source : with_options(source, options_);
  state_.source = wanted;
  const auto* only = source.empty() && !options_.bucket.empty() ? target_.find_bucket(options_.bucket) : nullptr;
  for (const auto& bucket : target_.buckets()) {
    if (source.empty() && !options_.bucket.empty() && &bucket != only)
      continue;
    CREMA_TRY(auto found, adopt(bucket, wanted));
    if (found)
      marked_.insert(bucket.db);
    if (found && found->serial > state_.serial)
      state_ = std::move(*found);
  }
  for (auto x = state_.dbs.begin(); x != state_.dbs.end();) {
    auto is_lost = !marked_.contains(x->first); // Somebody has flushed the bucket, so the import must begin again.
    x = is_lost ? state_.dbs.erase(x) : std::next(x);
    if (is_lost)
      state_.streams.clear();
  }
  if (source.empty())
    for (auto db : marked_)
      state_.dbs.emplace(db, db);
  if (!std::exchange(state_.failure, {}).empty() && !options_.skip_unsupported)
    state_.streams.clear();
  state_.run = std::random_device{}();
  return !marked_.empty();
}

std::vector<const bucket_facts*> batch_writer::claimed() const {
  std::vector<const bucket_facts*> all;
  all.reserve(state_.dbs.size());
  for (const auto& [db, source_db] : state_.dbs)
    all.push_back(target_.bucket_with_db(db));
  return all;
}

result<void> batch_writer::check_claim(const bucket_facts& bucket, uint64_t source_db) {
  if (auto found = state_.dbs.find(bucket.db); found != state_.dbs.end()) {
    if (found->second == source_db)
      return {};
    return fail(
        fmt::format("dbs {} and {} of the source would both go into bucket {} (allowed: --db DB:BUCKET for each)",
                    found->second, source_db, bucket.name));
  }
  CREMA_CHECK(settle());
  CREMA_TRY(auto marker, target_.read_marker(bucket));
  if (options_.flush)
    return {};
  if (!marker.empty() && !marked_.contains(bucket.db))
    return fail(fmt::format("bucket {} holds an unfinished import of {}: run that command again, keep its keys with "
                            "'crema import --finish', or delete them with --flush",
                            bucket.name, checkpoint::decode(marker).value_or(checkpoint{}).source));
  if (options_.merge)
    return {};
  return target_.list_keys(bucket, [&bucket](const command_words& /*keys*/) -> result<bool> {
    return fail(fmt::format("bucket {} (db {}) is not empty: --flush deletes its keys first, --merge keeps those that "
                            "the source lacks (for "
                            "an RDB file or --scan), and --db DB:BUCKET chooses another bucket",
                            bucket.name, bucket.db));
  });
}

result<void> batch_writer::claim(const bucket_facts& bucket, uint64_t source_db) {
  CREMA_CHECK(check_claim(bucket, source_db));
  if (state_.dbs.contains(bucket.db))
    return {};
  marked_.insert(bucket.db);
  if (options_.flush)
    CREMA_CHECK(wipe(bucket, {}));
  state_.dbs[bucket.db] = source_db;
  return rewrite(bucket, {});
}

void batch_writer::use_stream(size_t index) {
  stream_ = index;
  reached_ = 0;
}

bool batch_writer::has_applied(const bucket_facts& bucket, uint64_t position) {
  auto found = stream().ahead.find(bucket.db);
  return position <= stream().position || (found != stream().ahead.end() && position <= found->second);
}

void batch_writer::add(const bucket_facts& bucket, uint64_t position, std::vector<command_words> commands) {
  constexpr size_t least_weight = 200;
  auto& x = batches_[bucket.db];
  x.bucket = &bucket;
  x.last = position;
  ++count_;
  weight_ += commands.empty() ? least_weight : 0;
  auto is_plain_set = commands.size() == 1 && commands[0].size() == 3 && iequals(commands[0][0], "set");
  auto joins = is_plain_set && target_.has_transactions(bucket) && options_.rate == 0;
  for (auto& command : commands) {
    weight_ += weight_of(command);
    if (joins && !x.commands.empty() && x.commands.back()[0] == "MSET" && x.commands.back().size() < mset_words_max) {
      x.commands.back().push_back(std::move(command[1]));
      x.commands.back().push_back(std::move(command[2]));
      x.positions.back() = position;
      continue;
    }
    if (joins)
      command[0] = "MSET";
    x.commands.push_back(std::move(command));
    x.positions.push_back(position);
  }
}

void batch_writer::reach(uint64_t position, uint64_t selected_db) {
  reached_ = position;
  reached_db_ = selected_db;
}

bool batch_writer::is_full(bool in_multi) const {
  if (in_multi)
    return weight_ >= transaction_weight_max * whole_multi_factor;
  return weight_ >= transaction_weight_max || (options_.rate > 0 && count_ > options_.rate / 10);
}

result<void> batch_writer::begin(const bucket_facts& bucket, std::vector<command_words> commands) {
  ++state_.serial;
  return target_.begin(bucket, std::move(commands), state_.encode());
}

result<void> batch_writer::commit() {
  if (batches_.empty() && reached_ > 0 && reached_ > stream().position && !state_.dbs.empty())
    add(*claimed().front(), reached_, {});
  weight_ = count_ = 0;
  while (!batches_.empty()) {
    CREMA_CHECK(settle());
    auto& now = stream();
    const auto& x = in_flight_.emplace(sent_batch{std::move(batches_.begin()->second), now}).writes;
    batches_.erase(batches_.begin());
    now.ahead[x.bucket->db] = std::max(now.ahead[x.bucket->db], x.last);
    if (batches_.empty() && reached_ > now.position) {
      now.position = reached_;
      now.selected_db = reached_db_;
    }
    std::erase_if(now.ahead, [&](const auto& one) { return one.second <= now.position; });
    CREMA_CHECK(begin(*x.bucket, x.commands));
  }
  return {};
}

/// Commands [first, end) were too large together, for example because of their replies. Those of one position stay in
/// one transaction.
result<void> batch_writer::run_in_halves(const batch& writes, size_t first, size_t end,
                                         std::vector<std::string>& failures) {
  const auto* positions = writes.positions.data();
  auto [same, later] = std::equal_range(positions + first, positions + end, positions[(first + end) / 2]);
  auto middle = static_cast<size_t>((same != positions + first ? same : later) - positions);
  if (middle == end) {
    failures.push_back(fmt::format("command {} is too large for one transaction", to_upper(writes.commands[first][0])));
    return {};
  }
  for (auto [from, to] : {std::pair{first, middle}, std::pair{middle, end}}) {
    auto before = stream();
    stream().ahead[writes.bucket->db] = positions[to - 1];
    CREMA_CHECK(begin(*writes.bucket, {writes.commands.data() + from, writes.commands.data() + to}));
    auto outcome = target_.end();
    if (outcome) {
      failures.insert(failures.end(), outcome->begin(), outcome->end());
      continue;
    }
    if (outcome.error().why != errc::too_big)
      return unexpected{outcome.error()};
    stream() = std::move(before);
    CREMA_CHECK(run_in_halves(writes, from, to, failures));
  }
  return {};
}

result<void> batch_writer::settle() {
  auto sent = std::exchange(in_flight_, std::nullopt);
  auto failures = target_.end();
  if (!failures && failures.error().why == errc::too_big && sent && !sent->writes.commands.empty()) {
    auto after = std::exchange(stream(), sent->before);
    failures = std::vector<std::string>{};
    CREMA_CHECK(run_in_halves(sent->writes, 0, sent->writes.commands.size(), *failures));
    stream() = std::move(after);
  }
  if (!failures)
    return unexpected{failures.error()};
  for (const auto& what : *failures)
    CREMA_CHECK(refuse(what));
  return {};
}

result<void> batch_writer::flush() {
  CREMA_CHECK(commit());
  return settle();
}

void batch_writer::discard() {
  batches_.clear();
  reached_ = weight_ = count_ = 0;
}

result<void> batch_writer::rewrite(const bucket_facts& bucket, std::vector<command_words> commands) {
  CREMA_CHECK(settle());
  CREMA_CHECK(begin(bucket, std::move(commands)));
  return settle();
}

result<void> batch_writer::save() {
  return marked_.empty() ? settle() : rewrite(*target_.bucket_with_db(*marked_.begin()), {});
}

result<void> batch_writer::wipe(const bucket_facts& bucket, const std::string& slots) {
  return delete_keys(bucket,
                     [named = slots_in(slots)](const std::string& key) { return named[protocol::slot_of(key)]; });
}

result<void> batch_writer::delete_keys(const bucket_facts& bucket,
                                       const std::function<bool(const std::string&)>& is_chosen) {
  CREMA_CHECK(settle());
  return target_.list_keys(bucket, [&](command_words& keys) -> result<bool> {
    std::vector<command_words> deletions;
    size_t bytes = 0;
    for (auto& key : keys) {
      auto is_last = &key == &keys.back();
      bytes += key.size();
      if (is_chosen(key))
        deletions.push_back({"DEL", std::move(key)});
      if (bytes > transaction_weight_max || (is_last && !deletions.empty())) {
        CREMA_CHECK(rewrite(bucket, std::exchange(deletions, {})));
        bytes = 0;
      }
    }
    return true;
  });
}

result<void> batch_writer::refuse(const std::string& what) {
  if (options_.skip_unsupported) {
    left_out_.add("left out: " + what);
    return {};
  }
  state_.failure = what;
  CREMA_CHECK(save());
  return fail(what + ". The import has stopped: with --skip-unsupported it continues without this write, and without "
                     "that option it begins again");
}

/// The marker that save() writes goes last, so that an older one never becomes the newest.
result<void> batch_writer::remove_markers() {
  CREMA_CHECK(save());
  for (auto db = marked_.rbegin(); db != marked_.rend(); ++db) {
    CREMA_CHECK(target_.begin(*target_.bucket_with_db(*db), {}, {}));
    CREMA_CHECK(settle());
  }
  return {};
}

} // namespace crema::cli::importer
