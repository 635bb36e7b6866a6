#include "apps/import/survey.hpp"

#include "apps/ctl/status_table.hpp"
#include "apps/import/log_effect.hpp"
#include "apps/import/source_files.hpp"
#include "apps/transfer/dump_mark.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/progress.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "base/counted_noun.hpp"
#include "base/whole_number.hpp"
#include "commands/function_library.hpp"
#include "commands/scripting/script_header.hpp"
#include "config/json_reader.hpp"

#include <fmt/format.h>

namespace crema::cli::importer {

result<const bucket_facts*> route_db(const import_options& options, const marked_target& target, uint64_t db,
                                     bool for_log) {
  auto name = options.bucket_for(db);
  const auto* bucket = name ? target.find_bucket(*name) : nullptr;
  if (name && bucket == nullptr)
    return fail(errc::not_owner,
                fmt::format("db {0}: the cluster has no bucket {1} ('crema ctl bucket create {2} "
                            "mode=strong transactions=bucket' makes one, --db {0}:BUCKET names another)",
                            db, *name, protocol::parse_whole<uint16_t>(*name) ? "NAME db=" + *name : *name));
  if (bucket != nullptr && for_log && !target.has_transactions(*bucket))
    return fail(fmt::format("db {0}: replication and append-only files need a strong bucket "
                            "to apply each command once, and bucket {1} {2} (allowed: --db {0}:BUCKET "
                            "with such a bucket, an RDB file, or --scan)",
                            db, bucket->name,
                            bucket->strong ? "cannot do that until all members are upgraded" : "is not one"));
  return bucket;
}

result<survey> survey::of(std::vector<byte_file>& files, bool quiet) {
  uint64_t all = 0, done = 0, records = 0;
  for (const auto& file : files)
    all += file.size;
  progress shown{quiet, all, "checked records"};
  auto after_record = [&](uint64_t offset) -> result<void> {
    shown.show(++records, done + offset, done + offset);
    return interrupted() ? fail("interrupted") : result<void>{};
  };
  survey x;
  for (auto& file : files) {
    x.stream_dbs_.push_back(0);
    auto complete = read_source_file(file, x, after_record);
    if (!complete)
      return fail(fmt::format("{}: {}; nothing was written", file.name, complete.error().text));
    done += file.size;
    if (*complete == file.size)
      continue;
    if (&file != &files.back() && std::next(&file)->shard == file.shard)
      return fail(file.name + " ends within a command or transaction, and is not the last file; nothing was written");
    remark(fmt::format("{}: the last {} are an incomplete command or transaction, which is left out, as in Redis",
                       file.name, protocol::number(file.size - *complete, "byte")));
    file.size = *complete;
    return of(files, quiet);
  }
  return x;
}

uint64_t survey::keys() const {
  uint64_t sum = 0;
  for (const auto& [db, x] : dbs_)
    sum += x.keys;
  return sum;
}

uint64_t survey::unsupported(uint64_t dbs) const {
  auto sum = server_.flaws.count;
  for (const auto& [db, x] : dbs_)
    sum += db < dbs ? x.flaws.count : std::min<uint64_t>(x.keys + x.writes + x.flaws.count, 1);
  return sum;
}

std::map<uint64_t, uint64_t> survey::final_dbs() const {
  std::map<uint64_t, uint64_t> moved;
  for (const auto& [db, x] : dbs_)
    if (x.first_db)
      moved[*x.first_db] = db;
  return moved;
}

result<void> survey::on_part(key_part&& part) {
  heats_[part.heat] += part.content.last ? 1 : 0;
  if (auto key = part.incoming(); !part.content.cancelled && !key.has_expired(ms_since_1970()))
    dbs_[part.db].volume.add(key);
  if (part.content.last && !part.content.cancelled) {
    auto& x = dbs_[part.db];
    ++x.keys;
    if (!part.is_string() && x.collections++ == 0)
      x.first_collection = part.content.type + " " + config::quoted(part.key);
  }
  if (auto whole = part.is_string() ? std::nullopt : gathered_.add(std::move(part.content)); whole && !*whole)
    dbs_[part.db].strong_only.add("key " + config::quoted(part.key) + ": " + whole->error().text +
                                  " needs a strong bucket");
  return {};
}

result<void> survey::on_function(const std::string& code) {
  if (auto name = read_library_name(code))
    libraries_[*name] = code;
  else
    on_unsupported(std::nullopt, "a function library that crema cannot load: " + without_code(name.error().text));
  return {};
}

void survey::on_unsupported(std::optional<uint64_t> db, const std::string& what) {
  (db ? dbs_[*db] : server_).flaws.add(what);
}

void survey::on_aux(std::string_view name, std::string_view value) {
  if (name == "lua" && !std::exchange(has_scripts_, true))
    remark(script_cache_note);
  if (name == mark_key)
    marks_.add(harmless(std::string{value.substr(0, mark_bytes_max)}));
  if (name == "repl-stream-db")
    stream_dbs_.back() = protocol::parse_whole<uint32_t>(value).value_or(0);
}

result<void> survey::on_command(command_words&& command) {
  using kind = log_effect::kind;
  static const log_context unchanged{0, [](uint64_t at) { return at; }};
  auto x = effect_of(std::move(command), unchanged);
  if (x.what == kind::restore) {
    auto read = read_restored(x.words[1], x.words[0], 0, [](key_part&& /*part*/) { return result<void>{}; });
    x.unsupported = read ? *read : "key " + config::quoted(x.words[0]) + ": " + without_code(read.error().text);
  }
  if (!x.unsupported.empty())
    on_unsupported(selected_, x.unsupported);
  commands_ += x.what == kind::none || x.what == kind::select ? 0 : 1;
  if (x.what == kind::select)
    selected_ = x.db;
  if (x.what == kind::write || x.what == kind::restore || x.what == kind::copy || x.what == kind::move)
    ++dbs_[selected_].writes;
  if (x.what == kind::copy || x.what == kind::move)
    ++dbs_[x.db].writes;
  if (x.what == kind::swap_dbs) {
    for (auto db : {x.db, x.other_db})
      dbs_[db].first_db = dbs_[db].first_db.value_or(db);
    std::swap(dbs_[x.db], dbs_[x.other_db]);
  }
  if (x.what == kind::replace_functions)
    libraries_.clear();
  if (x.what == kind::delete_function)
    libraries_.erase(x.words[0]);
  if (x.what == kind::load_functions || x.what == kind::replace_functions)
    for (const auto& code : x.words)
      CREMA_CHECK(on_function(code));
  return {};
}

void survey::flaw_list::add(const std::string& what) {
  if (++count <= findings::shown_max)
    shown.push_back(what);
}

void survey::flaw_list::report(const std::string& prefix, findings& out) const {
  for (const auto& what : shown)
    out.add(prefix + what);
  out.add_unshown(count - shown.size());
}

result<void> survey::check_libraries(batch_writer& writer) const {
  if (libraries_.empty() || writer.options().flush || writer.options().merge)
    return {};
  CREMA_TRY(auto present, writer.target().libraries());
  for (const auto& [name, code] : libraries_)
    if (present.contains(name) && present[name] != code && !writer.state().libraries.contains(name))
      return fail(
          fmt::format("the cluster has another function library {}: delete it, or replace it with --flush", name));
  return {};
}

result<void> survey::prepare(batch_writer& writer, findings& left_out, bool is_live) const {
  const auto& options = writer.options();
  const std::string prefix = options.skip_unsupported ? "left out: " : "unsupported: ";
  findings warnings;
  marks_.report(mark_warning, warnings);
  auto known = left_out.count();
  server_.flaws.report(prefix, left_out);
  size_t code_bytes = 0;
  for (const auto& [name, code] : libraries_)
    code_bytes += code.size();
  if (code_bytes > commands::function_library::bytes_max)
    left_out.add(prefix + "function libraries beyond 1 MiB");
  std::map<const bucket_facts*, uint64_t> routes;
  for (const auto& [db, x] : dbs_) {
    if (x.keys + x.writes + x.flaws.count == 0)
      continue;
    auto bucket = route_db(options, writer.target(), db, is_live || commands_ > 0);
    if (!bucket && bucket.error().why != errc::not_owner)
      return unexpected{bucket.error()};
    if (!bucket) {
      left_out.add(prefix + bucket.error().text);
      continue;
    }
    if (*bucket == nullptr) {
      remark(fmt::format("db {} of the source is not chosen, and is left out", db));
      continue;
    }
    x.flaws.report(fmt::format("{}db {}, ", prefix, db), left_out);
    if ((*bucket)->convergent)
      x.strong_only.report(fmt::format("{}db {}, ", prefix, db), left_out);
    else if (x.collections > 0 && !(*bucket)->strong)
      left_out.add(
          fmt::format("{0}db {1}: {2}, such as the {3}, and bucket {4} is not strong (allowed: --db {1}:BUCKET "
                      "with a strong one)",
                      prefix, db, protocol::number(x.collections, "collection"), x.first_collection, (*bucket)->name));
    if (!routes.emplace(*bucket, db).second)
      return fail(
          fmt::format("dbs {} and {} of the source would both go into bucket {} (allowed: --db DB:BUCKET for each)",
                      routes[*bucket], db, (*bucket)->name));
  }
  if (left_out.count() > known && !options.skip_unsupported)
    return fail(fmt::format("the source has {} that the cluster cannot take; nothing was written (--skip-unsupported "
                            "imports the rest)",
                            protocol::number(left_out.count() - known, "item")));
  for (auto [bucket, db] : routes)
    CREMA_CHECK(writer.check_claim(*bucket, db));
  CREMA_CHECK(check_libraries(writer));
  std::map<std::string, const data_volume*> volumes;
  for (auto [bucket, db] : routes)
    volumes[bucket->name] = &dbs_.at(db).volume;
  if (auto fits = writer.target().check_room_for(volumes, !options.merge); !fits)
    return fail(fits.error().text + "; nothing was written");
  for (auto [bucket, db] : routes)
    CREMA_CHECK(writer.claim(*bucket, db));
  return {};
}

} // namespace crema::cli::importer
