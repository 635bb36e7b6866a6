#include "apps/import/field_expiry.hpp"

#include "commands/table.hpp"

#include <set>

namespace crema::cli::importer {

namespace {

/// @param old 0: the field does not expire.
bool is_met(const field_times& change, uint64_t old) {
  const auto& condition = change.condition;
  return condition == "nx"   ? old == 0
         : condition == "xx" ? old != 0
         : condition == "gt" ? old != 0 && change.expires_at > old
         : condition == "lt" ? old == 0 || change.expires_at < old
                             : true;
}

} // namespace

void drop_expired_fields(key_part& part, uint64_t now_ms) {
  std::set<std::string_view> expired;
  for (const auto& [field, at] : part.expiring_fields)
    if (at <= now_ms)
      expired.insert(field);
  if (expired.empty())
    return;
  for (auto& command : std::exchange(part.content.commands, {})) {
    command_words kept{command[0]};
    for (size_t i = 1; i + 1 < command.size(); i += 2)
      if (expired.count(command[i]) == 0)
        kept.insert(kept.end(), {std::move(command[i]), std::move(command[i + 1])});
    if (kept.size() > 1)
      part.content.commands.push_back(std::move(kept));
  }
}

const field_expiry::deadline* field_expiry::find(const hash_name& hash, const std::string& field) const {
  auto fields = hashes_.find(hash);
  if (fields == hashes_.end())
    return nullptr;
  auto found = fields->second.find(field);
  return found != fields->second.end() ? &found->second : nullptr;
}

void field_expiry::set(const hash_name& hash, const std::string& field, deadline time) {
  if (hashes_[hash].insert_or_assign(field, time).second)
    bytes_ += hash.second.size() + field.size() + entry_bytes;
}

void field_expiry::erase_field(const hash_name& hash, const std::string& field) {
  auto fields = hashes_.find(hash);
  if (fields == hashes_.end() || fields->second.erase(field) == 0)
    return;
  bytes_ -= hash.second.size() + field.size() + entry_bytes;
  if (fields->second.empty())
    hashes_.erase(fields);
}

void field_expiry::erase(const hash_name& hash) {
  if (auto removed = hashes_.extract(hash))
    for (const auto& [field, time] : removed.mapped())
      bytes_ -= removed.key().second.size() + field.size() + entry_bytes;
}

void field_expiry::erase_db(uint64_t db) {
  for (auto x = hashes_.lower_bound({db, {}}); x != hashes_.end() && x->first.first == db;)
    erase((x++)->first);
}

void field_expiry::copy(const hash_name& from, const hash_name& to) {
  if (from == to)
    return;
  erase(to);
  if (auto found = hashes_.find(from); found != hashes_.end())
    for (const auto& [field, time] : found->second)
      set(to, field, time);
}

void field_expiry::on_part(uint64_t db, const key_part& part) {
  if (!hashes_.empty() && (part.content.number == 1 || part.content.cancelled))
    erase({db, part.key});
  if (!part.content.cancelled)
    for (const auto& [field, at] : part.expiring_fields)
      set({db, part.key}, field, {at});
}

void field_expiry::on_write(uint64_t db, const log_effect& x) {
  if (!x.times) {
    for (size_t i = 0; i < x.commands.size() && !hashes_.empty(); ++i)
      on_command(db, x.commands[i]);
    return;
  }
  const hash_name hash{db, x.times->key};
  auto is_unsure = x.commands.empty() && x.times->fields.size() > 1;
  for (const auto& field : x.times->fields) {
    const auto* old = find(hash, field);
    if (x.times->expires_at == 0)
      erase_field(hash, field);
    else if (is_met(*x.times, old != nullptr ? old->at : 0))
      set(hash, field, {x.times->expires_at, is_unsure && (old == nullptr || old->may_be_absent)});
  }
}

/// A command for another type that names a hash and succeeds has replaced or deleted it.
void field_expiry::on_command(uint64_t db, const command_words& command) {
  const auto* spec = commands::data_commands().find_for(command);
  std::string_view name = spec->name;
  const hash_name first{db, command[1]};
  if (name == "hset" || name == "hmset" || name == "hsetnx" || name == "hdel") {
    for (size_t i = 2; i < command.size(); i += name == "hdel" ? 1 : 2)
      erase_field(first, command[i]);
  } else if (name == "copy" || name == "rename" || name == "renamenx") {
    copy(first, {db, command[2]});
    if (name != "copy" && command[1] != command[2])
      erase(first);
  } else if (name != "hincrby" && name != "hincrbyfloat" && name != "pexpireat" && name != "persist") {
    spec->for_each_key(command, [&](size_t i, unsigned /*use*/) { erase({db, command[i]}); });
  }
}

bool field_expiry::take_doubt(uint64_t db, const command_words& command) {
  const auto* time = !hashes_.empty() && iequals(command[0], "hincrby") ? find({db, command[1]}, command[2]) : nullptr;
  if (time == nullptr || !time->may_be_absent)
    return false;
  set({db, command[1]}, command[2], {time->at});
  return true;
}

std::map<uint64_t, std::vector<command_words>> field_expiry::take_deletions(uint64_t now_ms) {
  std::map<uint64_t, std::vector<command_words>> all;
  for (bytes_ = 0; !hashes_.empty(); hashes_.erase(hashes_.begin()))
    for (const auto& [field, time] : hashes_.begin()->second)
      if (const auto& [db, key] = hashes_.begin()->first; time.at <= now_ms)
        all[db].push_back({"HDEL", key, field});
  return all;
}

} // namespace crema::cli::importer
