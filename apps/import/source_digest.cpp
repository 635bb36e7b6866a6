#include "apps/import/source_digest.hpp"

#include "apps/import/memory_replay.hpp"
#include "apps/import/source_files.hpp"
#include "commands/hyperloglog_sketch.hpp"

#include <xxhash.h>

namespace crema::cli::importer {

namespace {

/// The bytes of a HyperLogLog also depend on its history, and hold a cached count.
std::string without_sketch_history(std::string value) {
  if (!value.starts_with("HYLL"))
    return value;
  commands::hyperloglog_sketch sketch;
  return sketch.merge(value) ? sketch.encode() : value;
}

/// Sums the hashes of all items. An item whose position matters is hashed with its number.
class data_digester final : public source_handler {
public:
  result<void> on_part(key_part&& part) override {
    auto key = hash(part.key, hash(part.content.type, part.db));
    for (const auto& command : part.content.commands) {
      const auto& name = command.front();
      if (name == "hpexpireat") {
        constexpr size_t first_field = 4; // After the time, FIELDS and their number.
        for (auto i = first_field; i < command.size(); ++i)
          add(hash(command[i], hash(command[1], key + 1)));
        continue;
      }
      // Redis does not replicate all of a group's counters, delivery times and consumers without entries.
      if (name == "xgroup" || name == "kv.xpending") {
        constexpr size_t words_with_id = 4;
        if (name != "xgroup" || command[1] == "create")
          add(command, 0, words_with_id, key);
        continue;
      }
      auto width = name == "sadd" || name == "rpush" ? 1 : name == "hset" || name == "zadd" ? 2 : command.size();
      for (size_t i = 1; i < command.size(); i += width)
        add(command, i, std::min(i + width, command.size()), key + (name == "rpush" ? ++list_index_ : 0));
    }
    if (part.content.last) {
      add(hash(without_sketch_history(std::move(part.value)), key + part.content.expires_at));
      list_index_ = 0;
    }
    return {};
  }

  result<void> on_function(const std::string& code) override {
    add(hash(code, 0));
    return {};
  }

  result<void> on_command(command_words&& command) override {
    add(command, 0, command.size(), ++log_index_);
    return {};
  }

  void on_unsupported(std::optional<uint64_t> db, const std::string& what) override { add(hash(what, db.value_or(0))); }
  void on_aux(std::string_view /*name*/, std::string_view /*value*/) override { seen.is_export = false; }
  void on_log() override { seen.is_export = false; }

  bool has_commands() const { return log_index_ > 0; }

  uint64_t sum = 0;
  source_glance seen{false, true};

private:
  static uint64_t hash(const std::string& bytes, uint64_t seed) { return XXH64(bytes.data(), bytes.size(), seed); }

  void add(uint64_t item) {
    sum += item;
    seen.has_data = true;
  }

  void add(const command_words& words, size_t begin, size_t end, uint64_t seed) {
    for (auto i = begin; i < end; ++i)
      seed = hash(words[i], seed);
    add(seed);
  }

  uint64_t list_index_ = 0, log_index_ = 0;
};

} // namespace

source_glance glance_at(const std::vector<byte_file>& files) {
  data_digester digester;
  auto until_data = [&digester](uint64_t /*offset*/) {
    return digester.seen.has_data ? fail("found") : result<void>{};
  };
  for (const auto& file : files)
    if (!read_source_file(file, digester, until_data))
      return {true, digester.seen.is_export};
  return digester.seen;
}

result<uint64_t> digest_of_data(const std::vector<byte_file>& files) {
  data_digester digester;
  for (const auto& file : files)
    CREMA_CHECK(read_source_file(file, digester, [](uint64_t /*offset*/) { return result<void>{}; }));
  data_digester replayed;
  return digester.has_commands() && replay_in_memory(files, replayed) ? replayed.sum : digester.sum;
}

} // namespace crema::cli::importer
