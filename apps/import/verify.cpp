#include "apps/import/verify.hpp"

#include "apps/import/key_probes.hpp"
#include "apps/import/source_files.hpp"
#include "apps/import/survey.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/progress.hpp"
#include "base/counted_noun.hpp"

#include <fmt/format.h>
#include <xxhash.h>

namespace crema::cli::importer {

namespace {

/// A Bloom filter of at most 64 MiB. It names most keys that only the cluster has, and counting finds the others.
class key_filter {
public:
  explicit key_filter(uint64_t keys) : bits_(std::clamp(keys * 32, uint64_t{1} << 16, uint64_t{1} << 29)) {}

  void add(uint64_t db, const std::string& key) {
    for (auto bit : bits_of(db, key))
      bits_[bit] = true;
  }

  bool may_have(uint64_t db, const std::string& key) const {
    auto all = bits_of(db, key);
    return all_of(all, [this](auto bit) { return bits_[bit]; });
  }

private:
  std::array<uint64_t, 8> bits_of(uint64_t db, const std::string& key) const {
    auto hash = XXH3_128bits_withSeed(key.data(), key.size(), db);
    std::array<uint64_t, 8> all{};
    for (auto& bit : all)
      bit = (hash.low64 += hash.high64) % bits_.size();
    return all;
  }

  std::vector<bool> bits_;
};

/// The time by which all fields of the part have expired. 0: never.
uint64_t last_deadline_in(const collection_part& part) {
  size_t fields = 0;
  for (const auto& command : part.commands)
    fields += command[0] == "hset" ? command.size() / 2 : 0;
  return fields > 0 && fields == part.field_deadlines().size() ? deadline_set_by(part.commands.back()) : 0;
}

class comparison final : public source_handler {
public:
  comparison(const import_options& options, marked_target& target, uint64_t keys, uint64_t tolerance_ms)
      : options_(options), target_(target), tolerance_ms_(tolerance_ms), filter_(keys) {}

  result<void> on_part(key_part&& part) override {
    auto bucket = route_db(options_, target_, part.db, false);
    auto is_new_db = source_dbs_.insert(part.db).second;
    if (!bucket && is_new_db)
      on_unsupported(std::nullopt, bucket.error().text);
    if (bucket && is_new_db && *bucket == nullptr)
      remark(fmt::format("db {} of the source is not chosen, and is not compared", part.db));
    else if (bucket && is_new_db && (*bucket)->siblings)
      remark(
          fmt::format("bucket {} keeps siblings, and only the newest value of each key is compared", (*bucket)->name));
    if (!bucket || *bucket == nullptr || part.content.cancelled)
      return {};
    if (options_.skip_unsupported && !part.is_string() && !(*bucket)->strong) {
      auto whole = gathered_.add(std::move(part.content));
      if (!(*bucket)->convergent || !whole || !*whole)
        return {};
      part.content = std::move(**whole);
    }
    auto is_first = part.content.number == 1;
    if (is_first) {
      filter_.add((*bucket)->db, part.key);
      ++keys_;
    }
    expectation x{
        keys_, part.db, (*bucket)->db, part.key, part.content.expires_at, is_first, last_deadline_in(part.content), {}};
    awaited_bytes_ += part.value.size() + part.content.bytes();
    pipeline::request request;
    request.commands.push_back({"PEXPIRETIME", part.key});
    x.probes = probes_.of(std::move(part));
    for (auto& one : x.probes)
      request.commands.push_back(std::move(one.question));
    request.answered = [this, x = std::move(x)](const auto& replies) { judge(x, replies); };
    CREMA_TRY(nodes_, target_.nodes_in(**bucket));
    // The pipeline bounds the size of the questions, but not that of the expected replies.
    auto is_full = awaited_bytes_ > awaited_bytes_max;
    awaited_bytes_ = is_full ? 0 : awaited_bytes_;
    if (!nodes_->send(std::move(request)) || (is_full && !nodes_->finish()))
      return target_.lost();
    return {};
  }

  void on_unsupported(std::optional<uint64_t> db, const std::string& what) override {
    if (!options_.skip_unsupported && (!db || options_.bucket_for(*db)))
      differences_.add(db ? fmt::format("differs: db {}, {}", *db, what) : "differs: " + what);
  }

  /// @pre All files have been read.
  result<void> find_extra_keys() {
    if (nodes_ != nullptr && !nodes_->finish())
      return target_.lost();
    for (const auto& [db, bucket] : options_.dbs)
      if (!source_dbs_.contains(db))
        remark(fmt::format("the source has no keys in db {}", db));
    for (const auto& bucket : target_.buckets())
      if (is_compared(bucket))
        CREMA_CHECK(find_extra_keys(bucket));
    return {};
  }

  result<void> compare_libraries(const std::map<std::string, std::string>& wanted) {
    CREMA_TRY(auto present, target_.libraries());
    for (const auto& [name, code] : wanted)
      if (auto found = present.extract(name); !found || found.mapped() != code)
        differences_.add(
            fmt::format("differs: function library {}: {}", name, found ? "the code differs" : "missing in crema"));
    if (!options_.merge && options_.dbs.empty() && options_.bucket.empty())
      for (const auto& [name, code] : present)
        differences_.add(fmt::format("differs: function library {}: only in crema", name));
    return {};
  }

  uint64_t keys() const { return keys_; }
  uint64_t differences() const { return differences_.count(); }

private:
  static constexpr uint64_t awaited_bytes_max = uint64_t{4} << 20;

  struct expectation {
    uint64_t number, source_db, db;
    std::string key;
    uint64_t expires_at;
    bool is_first;
    uint64_t fields_end_at; ///< See last_deadline_in().
    std::vector<probe> probes;
  };

  bool is_over(uint64_t expires_at) const { return expires_at > 0 && expires_at <= target_.now_ms() + tolerance_ms_; }
  static uint64_t expiry_in(const resp_reply& x) {
    return real_expiry(static_cast<uint64_t>(std::max<int64_t>(x.integer, 0)));
  }

  std::string difference_of(const expectation& x, const std::vector<resp_reply>& replies) const {
    auto at = expiry_in(replies[0]);
    if (replies[0].is_error())
      return without_code(replies[0].text);
    if (replies[0].integer == -2)
      return is_over(x.expires_at) || is_over(x.fields_end_at) ? "" : "missing in crema";
    if ((at == 0) != (x.expires_at == 0) || std::max(at, x.expires_at) - std::min(at, x.expires_at) > tolerance_ms_)
      return fmt::format("the expiry differs: {} at the source and {} in crema (0: none)", x.expires_at, at);
    for (size_t i = 0; i < x.probes.size() && !is_over(x.expires_at); ++i) {
      const auto& reply = replies[i + 1];
      if (reply.is_error() && x.probes[i].may_be_refused &&
          (reply.text.starts_with("NOPERM") || reply.text.starts_with("ERR")))
        continue;
      if (reply.is_error())
        return reply.text.starts_with("WRONGTYPE") ? "the type differs" : without_code(reply.text);
      if (!x.probes[i].matches(reply))
        return x.probes[i].difference;
    }
    return {};
  }

  void judge(const expectation& x, const std::vector<resp_reply>& replies) {
    shared_keys_[x.db] += x.is_first && replies[0].integer != -2 ? 1 : 0;
    if (auto what = difference_of(x, replies); !what.empty() && std::exchange(last_reported_, x.number) != x.number)
      differences_.add(fmt::format("differs: {}: {}", name_of_key(x.source_db, x.key), what));
  }

  bool is_compared(const bucket_facts& bucket) const {
    if (options_.merge || options_.dbs.empty())
      return !options_.merge && (options_.bucket.empty() || target_.find_bucket(options_.bucket) == &bucket);
    return any_of(options_.dbs, [&](const auto& x) {
      return target_.find_bucket(options_.bucket_for(x.first).value_or("")) == &bucket;
    });
  }

  result<void> find_extra_keys(const bucket_facts& bucket) {
    uint64_t passed = 0;
    CREMA_CHECK(target_.list_keys(bucket, [&](command_words& keys) -> result<bool> {
      auto extra =
          std::remove_if(keys.begin(), keys.end(), [&](const auto& x) { return filter_.may_have(bucket.db, x); });
      passed += static_cast<uint64_t>(keys.end() - extra);
      keys.erase(extra, keys.end());
      CREMA_TRY(auto times, target_.expiry_of(bucket, keys));
      for (size_t i = 0; i < keys.size(); ++i)
        if (times[i].integer != -2 && !is_over(expiry_in(times[i])))
          differences_.add(fmt::format("differs: {}: only in crema", name_of_key(bucket.db, keys[i])));
      return true;
    }));
    if (passed > shared_keys_[bucket.db])
      differences_.add(fmt::format("differs: db {}: {} only in crema", bucket.db,
                                   protocol::number(passed - shared_keys_[bucket.db], "further key")));
    CREMA_TRY(auto marker, target_.read_marker(bucket));
    if (!marker.empty())
      remark(fmt::format("the import into db {} has not been finished yet", bucket.db));
    return {};
  }

  const import_options& options_;
  marked_target& target_;
  uint64_t tolerance_ms_;
  pipeline* nodes_ = nullptr;
  key_filter filter_;
  collection_gatherer gathered_{collection_gatherer::limit::of_clients};
  key_probes probes_{[this] { return target_.now_ms() + tolerance_ms_; }};
  findings differences_;
  std::set<uint64_t> source_dbs_;
  std::map<uint64_t, uint64_t> shared_keys_; ///< The number of keys that both sides have, by the db of the bucket.
  uint64_t keys_ = 0, last_reported_ = 0, awaited_bytes_ = 0;
};

} // namespace

result<void> verify_files(const import_options& options, std::vector<byte_file>& files, marked_target& target,
                          uint64_t tolerance_ms) {
  CREMA_TRY(auto found, survey::of(files, options.quiet));
  if (found.commands() > 0)
    return fail("--verify cannot compare the commands of an append-only file: start redis-server from a copy of it, "
                "and compare with its URL");
  comparison compared{options, target, found.keys(), tolerance_ms};
  progress shown{options.quiet, found.keys(), "compared keys"};
  for (const auto& file : files)
    CREMA_CHECK(read_source_file(file, compared, [&](uint64_t offset) -> result<void> {
      shown.show(compared.keys(), offset, compared.keys());
      return interrupted() ? fail("interrupted") : result<void>{};
    }));
  CREMA_CHECK(compared.find_extra_keys());
  CREMA_CHECK(compared.compare_libraries(found.libraries()));
  shown.clear();
  if (compared.differences() > 0)
    return fail("the source and crema are not the same: " + protocol::number(compared.differences(), "difference"));
  announce(fmt::format("verified: the source and crema are the same ({}, {} function {})",
                       protocol::number(compared.keys(), "key"), found.libraries().size(),
                       found.libraries().size() == 1 ? "library" : "libraries"));
  return {};
}

} // namespace crema::cli::importer
