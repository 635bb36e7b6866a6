#include "apps/import/memory_replay.hpp"

#include "apps/import/log_effect.hpp"
#include "apps/import/source_files.hpp"
#include "commands/collections/plain_collection.hpp"
#include "commands/rdb/key_payload.hpp"
#include "commands/table.hpp"

#include <unordered_set>

namespace crema::cli::importer {

namespace {

constexpr uint64_t before_all_deadlines_ms = 1;

result<void> check_replay_memory(size_t bytes) {
  constexpr size_t bytes_max = size_t{256} << 20;
  return bytes > bytes_max ? fail("the keys of the log need too much memory") : result<void>{};
}

/// One reading of the files, with the log reduced to writes, flushes and functions.
class replay_pass : public source_handler {
public:
  result<void> read(const std::vector<byte_file>& files) {
    for (const auto& file : files) {
      CREMA_TRY(auto complete, read_source_file(file, *this, [](uint64_t /*offset*/) { return result<void>{}; }));
      if (complete != file.size)
        return fail(file.name + " is truncated");
    }
    return {};
  }

private:
  virtual result<void> on_write(uint64_t db, const command_words& command) = 0;
  /// @param db nothing: all dbs.
  virtual void on_flush(std::optional<uint64_t> db) = 0;

  void on_log() override { selected_ = 0; }

  result<void> on_command(command_words&& command) override {
    using kind = log_effect::kind;
    auto x = effect_of(std::move(command), {before_all_deadlines_ms, [](uint64_t at) { return at; }});
    if (!x.unsupported.empty())
      return fail(x.unsupported);
    switch (x.what) {
    case kind::none:
    case kind::ignored:
      return {};
    case kind::select:
      selected_ = x.db;
      return {};
    case kind::write:
      for (const auto& write : x.commands)
        CREMA_CHECK(on_write(selected_, write));
      return {};
    case kind::restore:
      return on_write(selected_,
                      {"RESTORE", x.words[0], std::to_string(x.expires_at), x.words[1], "REPLACE", "ABSTTL"});
    case kind::flush_db:
    case kind::flush_all:
      on_flush(x.what == kind::flush_db ? std::optional{selected_} : std::nullopt);
      return {};
    case kind::load_functions:
      for (const auto& code : x.words)
        CREMA_CHECK(on_function(code));
      return {};
    default:
      return fail("the log moves keys between dbs, or deletes functions");
    }
  }

  uint64_t selected_ = 0;
};

/// The first pass finds the part of the dump that the log depends on or removes.
struct log_footprint final : replay_pass {
  result<void> on_part(key_part&& /*part*/) override { return {}; }
  void on_flush(std::optional<uint64_t> db) override { flushed.insert(db); }

  result<void> on_write(uint64_t /*db*/, const command_words& command) override {
    constexpr size_t bytes_per_key = 64;
    const auto& spec = *commands::data_commands().find_for(command); // effect_of() has found it.
    if (spec.name == "sort" && commands::sorts_by_pattern({command.begin(), command.end()}))
      return fail("the log sorts by a pattern");
    spec.for_each_key(command, [&](size_t i, unsigned /*use*/) {
      bytes += keys.insert(command[i]).second ? bytes_per_key + command[i].size() : 0;
    });
    return check_replay_memory(bytes);
  }

  std::unordered_set<std::string> keys;
  std::set<std::optional<uint64_t>> flushed;
  size_t bytes = 0;
};

class replayed_keys final : public replay_pass {
public:
  replayed_keys(const log_footprint& log, source_handler& out) : log_(log), out_(out), bytes_(log.bytes) {}

  result<void> finish() {
    for (auto& [db, keys] : dbs_)
      for (const auto& key : log_.keys)
        CREMA_CHECK(pass_on(db, keys, key));
    for (const auto& [first_line, code] : functions_)
      CREMA_CHECK(out_.on_function(code));
    return {};
  }

private:
  result<void> on_part(key_part&& part) override {
    auto db = part.db, expires_at = part.content.expires_at;
    if (!log_.keys.contains(part.key)) {
      auto is_flushed = log_.flushed.contains(db) || log_.flushed.contains(std::nullopt);
      return is_flushed ? result<void>{} : out_.on_part(std::move(part));
    }
    for (const auto& command : commands_for_part(std::move(part), expires_at))
      CREMA_CHECK(on_write(db, command));
    return {};
  }

  result<void> on_function(const std::string& code) override {
    functions_[code.substr(0, code.find('\n'))] = code;
    return {};
  }

  void on_unsupported(std::optional<uint64_t> db, const std::string& what) override { out_.on_unsupported(db, what); }

  result<void> on_write(uint64_t db, const command_words& command) override {
    const commands::keyspace_options options{commands::collection_support::enabled};
    auto& keys = dbs_.try_emplace(db, no_keys_, before_all_deadlines_ms, options).first->second;
    bytes_ -= keys.held_bytes();
    auto reply = commands::run(command, keys);
    bytes_ += keys.held_bytes();
    return reply.what == commands::reply::kind::error ? fail(reply.text) : check_replay_memory(bytes_);
  }

  void on_flush(std::optional<uint64_t> db) override {
    auto [first, last] = db ? dbs_.equal_range(*db) : std::pair{dbs_.begin(), dbs_.end()};
    for (; first != last; first = dbs_.erase(first))
      bytes_ -= first->second.held_bytes();
  }

  result<void> pass_on(uint64_t db, commands::keyspace& keys, const std::string& key) {
    const auto* found = keys.find(key);
    if (found == nullptr)
      return {};
    auto expires_at = found->expires_at;
    auto in_db = [this, db](key_part&& part) {
      part.db = db;
      return out_.on_part(std::move(part));
    };
    CREMA_TRY(auto unsupported, read_restored(commands::rdb::payload_of(keys, key), key, expires_at, in_db));
    return unsupported.empty() ? result<void>{} : fail(unsupported);
  }

  const log_footprint& log_;
  source_handler& out_;
  size_t bytes_;
  commands::scratch_keys no_keys_;
  std::map<uint64_t, commands::keyspace> dbs_;
  std::map<std::string, std::string> functions_; // By their first line, which names the library.
};

} // namespace

result<void> replay_in_memory(const std::vector<byte_file>& files, source_handler& out) {
  log_footprint log;
  CREMA_CHECK(log.read(files));
  try {
    replayed_keys keys{log, out};
    CREMA_CHECK(keys.read(files));
    return keys.finish();
  } catch (const commands::request_aborted& x) {
    return fail(x.error);
  }
}

} // namespace crema::cli::importer
