#include "apps/import/shard_check.hpp"

#include "apps/import/findings.hpp"
#include "apps/import/log_effect.hpp"
#include "apps/import/source_files.hpp"
#include "apps/transfer/interrupt.hpp"
#include "commands/table.hpp"
#include "protocol/ring/slot.hpp"

#include <xxhash.h>

namespace crema::cli::importer {

namespace {

constexpr const char* use_snapshots = "; nothing was written (allowed: an RDB file of each shard)";

/// Visits the keys that a file names in the chosen dbs.
class key_lister final : public source_handler {
public:
  using visit = std::function<void(uint64_t db, const std::string& key)>;

  key_lister(const import_options& options, visit on_key, std::function<void()> on_flush)
      : options_(options), on_key_(std::move(on_key)), on_flush_(std::move(on_flush)) {}

  result<void> read(const byte_file& file) {
    auto done = read_source_file(
        file, *this, [](uint64_t /*offset*/) { return interrupted() ? fail("interrupted") : result<void>{}; });
    return done ? result<void>{} : fail(file.name + ": " + done.error().text);
  }

  result<void> on_part(key_part&& part) override {
    name(part.db, part.key);
    return {};
  }

  void on_log() override { selected_ = 0; }

  result<void> on_command(command_words&& command) override {
    using kind = log_effect::kind;
    auto x = effect_of(std::move(command), {0, [](uint64_t at) { return at; }});
    if (x.what == kind::swap_dbs)
      return fail(std::string{"SWAPDB would also move the keys of other shards"} + use_snapshots);
    if (x.what == kind::select)
      selected_ = x.db;
    if (x.what == kind::flush_db || x.what == kind::flush_all)
      on_flush_();
    if (x.what == kind::restore || x.what == kind::copy || x.what == kind::move)
      name(selected_, x.words[0]);
    if (x.what == kind::copy || x.what == kind::move)
      name(x.db, x.words[1]);
    for (const auto& one : x.commands)
      commands::data_commands().find_for(one)->for_each_key(
          one, [&](size_t i, unsigned /*use*/) { name(selected_, one[i]); });
    return {};
  }

private:
  void name(uint64_t db, const std::string& key) {
    if (options_.bucket_for(db))
      on_key_(db, key);
  }

  const import_options& options_;
  visit on_key_;
  std::function<void()> on_flush_;
  uint64_t selected_ = 0;
};

/// Compares the hashes of those keys that belong to this pass.
result<void> find_shared_key(const std::vector<byte_file>& files, const import_options& options, uint64_t pass,
                             uint64_t passes) {
  std::vector<uint64_t> hashes; // Key hashes. The first `earlier` are from earlier shards, and are sorted.
  ptrdiff_t earlier = 0;
  std::string shared;
  auto on_key = [&](uint64_t db, const std::string& key) {
    auto hash = XXH3_128bits_withSeed(key.data(), key.size(), db);
    if (hash.high64 % passes != pass || !shared.empty())
      return;
    if (std::binary_search(hashes.begin(), hashes.begin() + earlier, hash.low64))
      shared = name_of_key(db, key);
    if (hashes.size() == hashes.capacity()) { // A log can name one key very often.
      std::sort(hashes.begin() + earlier, hashes.end());
      hashes.erase(std::unique(hashes.begin() + earlier, hashes.end()), hashes.end());
      hashes.reserve(hashes.size() * 3 / 2 + 1);
    }
    hashes.push_back(hash.low64);
  };
  size_t shard = 0;
  for (const auto& file : files) {
    if (std::exchange(shard, file.shard) != file.shard) {
      std::sort(hashes.begin(), hashes.end());
      earlier = hashes.end() - hashes.begin();
    }
    CREMA_CHECK(key_lister(options, on_key, [] {}).read(file));
    if (!shared.empty())
      return fail(file.name + " and an earlier shard both have " + shared +
                  "; nothing was written (allowed: RDB files with --merge, where the later one wins)");
  }
  return {};
}

} // namespace

result<std::vector<slot_set>> check_shards(const std::vector<byte_file>& files, const import_options& options) {
  constexpr uint64_t keys_per_pass = uint64_t{16} << 20;
  std::vector<slot_set> flushed;
  slot_set earlier(protocol::slot_count), own = earlier;
  uint64_t keys = 0;
  auto shares_slots = false, is_own_shared = false, flushes_shared = false;
  auto on_key = [&](uint64_t /*db*/, const std::string& key) {
    auto slot = protocol::slot_of(key);
    own[slot] = true;
    if (earlier[slot])
      shares_slots = is_own_shared = true;
    ++keys;
  };
  auto on_flush = [&] {
    flushed.back() = own;
    flushes_shared = is_own_shared;
  };
  for (const auto& file : files) {
    if (file.shard == flushed.size()) {
      std::transform(own.begin(), own.end(), earlier.begin(), earlier.begin(), std::logical_or{});
      own = flushed.emplace_back(protocol::slot_count);
      is_own_shared = false;
    }
    CREMA_CHECK(key_lister(options, on_key, on_flush).read(file));
    if (flushes_shared)
      return fail(file.name + ": FLUSHDB or FLUSHALL would also delete the keys of other shards" + use_snapshots);
  }
  for (uint64_t pass = 0, passes = keys / keys_per_pass + 1; shares_slots && pass < passes; ++pass)
    CREMA_CHECK(find_shared_key(files, options, pass, passes));
  return flushed;
}

} // namespace crema::cli::importer
