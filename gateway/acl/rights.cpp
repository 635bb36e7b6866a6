#include "gateway/acl/rights.hpp"

#include "base/containers.hpp"
#include "base/glob.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "base/work_limit.hpp"

#include <algorithm>

namespace crema::gateway::acl {

namespace flag = commands::flag;
using resp::command;
using arguments = std::vector<std::string_view>;

namespace {

constexpr size_t pattern_bytes_max = 2048; // For the keys of a script, and for its channels.

bool is_allowed(const selector& x, const command& spec) {
  auto number = spec.number;
  return number < x.commands.size() && x.commands[number];
}

std::vector<const command*> commands_that(bool (*fit)(const command&)) {
  std::vector<const command*> result;
  for (const auto& c : resp::every_command())
    if (fit(c))
      result.push_back(&c);
  return result;
}

bool allows_all(const selector& x, const std::vector<const command*>& wanted) {
  return std::all_of(wanted.begin(), wanted.end(), [&x](const command* c) { return is_allowed(x, *c); });
}

/// True if the selector has all data commands of released versions, whose primaries cannot be told to refuse one.
bool has_released_commands(const selector& x) {
  static const auto needed = commands_that(
      [](const command& c) { return c.run.data != nullptr && c.takes_keys() && !c.has(flag::needs_upgrade); });
  return allows_all(x, needed);
}

/// Further patterns would make each call large, so their keys have to be declared.
void add_patterns(const selector& x, commands::script_call& rights) {
  size_t bytes = 0;
  for (const auto& pattern : x.keys)
    if ((bytes += pattern.text.size()) <= pattern_bytes_max)
      rights.denied.push_back(commands::entry_of_pattern(pattern));
}

/// Too many patterns would make each call large, so then only the client's node checks the channels.
void add_channels(const user& who, commands::script_call& rights) {
  static const auto publishing =
      commands_that([](const command& c) { return c.name == "publish" || c.name == "spublish"; });
  std::vector<std::string> patterns;
  for (const auto& x : who.selectors)
    if (any_of(publishing, [&x](const command* c) { return is_allowed(x, *c); }))
      patterns.append_range(x.channels);
  if (contains(patterns, "*") || joined(patterns).size() > pattern_bytes_max)
    return;
  if (patterns.empty())
    patterns.emplace_back();
  for (const auto& pattern : patterns)
    rights.denied.push_back(commands::entry_of_channel(pattern));
}

bool selects_allowed_db(const selector& x, const command& spec, const arguments& args) {
  return spec.name == "select" && args.size() == 2 &&
         std::any_of(x.dbs.begin(), x.dbs.end(), [&args](const auto& db) { return iequals(args[1], db); });
}

/// A match that takes too long grants nothing.
bool fits_rule(std::string_view pattern, std::string_view text) {
  auto fits = false;
  return within_work_limit([&](work_meter& meter) { fits = protocol::glob_matches(pattern, text, meter); }) && fits;
}

bool fits_any(const std::vector<std::string>& patterns, std::string_view text) {
  return std::any_of(patterns.begin(), patterns.end(), [&](const auto& pattern) { return fits_rule(pattern, text); });
}

/// A number means a db, because no bucket has a number as its name.
bool has_bucket(const selector& x, bucket_ref bucket) {
  return std::any_of(x.buckets.begin(), x.buckets.end(), [&bucket](const std::string& pattern) {
    auto db = protocol::parse_whole<uint16_t>(pattern);
    return db ? db == bucket.db : fits_rule(pattern, bucket.name);
  });
}

bool is_any(const std::vector<std::string>& patterns, std::string_view text) {
  return std::any_of(patterns.begin(), patterns.end(),
                     [&](const auto& pattern) { return pattern == "*" || pattern == text; });
}

bool is_allowed(const selector& x, std::string_view key, unsigned use) {
  return std::any_of(x.keys.begin(), x.keys.end(),
                     [&](const key_pattern& pattern) { return pattern.grants(use) && fits_rule(pattern.text, key); });
}

/// One pattern has to cover all keys with the prefix, so neither a page nor its cursor can show another key.
bool may_read_prefix(const selector& x, std::string_view prefix) {
  return std::any_of(x.keys.begin(), x.keys.end(), [prefix](const key_pattern& pattern) {
    auto is_open = false;
    auto look_at_end = [&](work_meter& meter) { is_open = protocol::glob_has_open_end(pattern.text, meter); };
    return pattern.reads && fits_rule(pattern.text, prefix) && within_work_limit(look_at_end) && is_open;
  });
}

/// @returns the first channel that is not allowed; nothing: all are.
std::optional<std::string> denied_channel(const selector& x, const command& spec, const arguments& args) {
  auto by_pattern = spec.has(flag::names_patterns); // Then it must be one of the user's own.
  auto last = spec.has(flag::first_is_channel) ? 2 : by_pattern || spec.has(flag::names_channels) ? args.size() : 0;
  for (size_t i = 1; i < last; ++i)
    if (by_pattern ? !is_any(x.channels, args[i]) : !fits_any(x.channels, args[i]))
      return std::string{args[i]};
  return std::nullopt;
}

verdict judge(const selector& x, const command& spec, const arguments& args, bucket_ref bucket) {
  if (!is_allowed(x, spec) && !selects_allowed_db(x, spec, args))
    return {denial::command, std::string{spec.name}};
  if (spec.is_about_data() && !has_bucket(x, bucket))
    return {denial::bucket, std::string{bucket.name}};
  if (auto channel = denied_channel(x, spec, args))
    return {denial::channel, std::move(*channel)};
  verdict result;
  if (x.has_all_keys())
    return result;
  auto reads_all = [](const key_pattern& pattern) { return pattern.reads && pattern.text == "*"; };
  auto reads_any =
      spec.has(flag::reads_any_key) || (spec.has(flag::reads_by_pattern) && commands::sorts_by_pattern(args));
  if (reads_any && std::none_of(x.keys.begin(), x.keys.end(), reads_all))
    return {denial::key, "*"};
  if (spec.has(flag::reads_prefix) && !may_read_prefix(x, args[1]))
    return {denial::key, std::string{args[1]} + "*"};
  spec.for_each_key(args, [&](size_t i, unsigned declared) {
    if (result.why == denial::none && !is_allowed(x, args[i], commands::actual_use(declared, args)))
      result = {denial::key, std::string{args[i]}};
  });
  return result;
}

} // namespace

verdict judge(const user& who, const command& spec, const arguments& args, bucket_ref bucket) {
  if (who.is_disabled(spec.name))
    return {denial::command, std::string{spec.name}};
  verdict nearest;
  for (const auto& x : who.selectors) {
    auto one = judge(x, spec, args, bucket);
    if (one.why == denial::none)
      return one;
    if (one.why > nearest.why)
      nearest = std::move(one);
  }
  return nearest;
}

bool may_read_key(const user& who, bucket_ref bucket, std::string_view key, const command* by) {
  return who.may_do_everything() || std::any_of(who.selectors.begin(), who.selectors.end(), [&](const selector& x) {
           return (by == nullptr || is_allowed(x, *by)) && has_bucket(x, bucket) &&
                  is_allowed(x, key, commands::key_use::accesses);
         });
}

bool may_read_all_keys(const user& who, bucket_ref bucket, std::string_view prefix, const command& by) {
  return std::any_of(who.selectors.begin(), who.selectors.end(), [&](const selector& x) {
    return is_allowed(x, by) && has_bucket(x, bucket) && (x.has_all_keys() || may_read_prefix(x, prefix));
  });
}

bool may_use_bucket(const user& who, bucket_ref bucket) {
  auto may_select = [&who](std::string_view word) {
    return judge(who, *resp::find_command("select"), {"select", word}, {}).why == denial::none;
  };
  auto db = bucket.db.value_or(0);
  auto is_confined = std::ranges::any_of(
      who.selectors, [](const selector& x) { return !x.dbs.empty() || contains(x.rules, "-select"); });
  return std::ranges::any_of(who.selectors, [&](const selector& x) { return has_bucket(x, bucket); }) &&
         (db == 0 || !is_confined || may_select(std::to_string(db)) || may_select(bucket.name));
}

commands::script_call rights_of_script(const user& who, const command& spec, const arguments& args, bucket_ref bucket,
                                       bool older_members) {
  using reach = commands::script_call::reach;
  static const auto callable = commands_that([](const command& c) {
    if (c.run.data != nullptr)
      return c.takes_keys();
    return (c.has(flag::pubsub) && c.is_subcommand()) || c.name == "info" || c.name == "memory|usage" ||
           c.name == "select" || c.name == "wait" || c.name == "waitaof";
  });
  static const auto listings =
      commands_that([](const command& c) { return c.run.data != nullptr && c.run.data->as_listing != nullptr; });
  commands::script_call rights;
  if (who.may_do_everything())
    return rights;
  std::vector<const selector*> limiting;
  const selector* admitting = nullptr; // The first one, or the first with all released commands.
  auto admitted_fully = false, names_any_key = false, lists_keys = false;
  for (const auto& x : who.selectors) {
    auto is_full = has_released_commands(x);
    auto is_wide = x.has_all_keys() && x.has_all_buckets();
    if (is_full && !older_members) // Released primaries refuse both a list of commands and the commands in it.
      limiting.push_back(&x);
    names_any_key = names_any_key || (is_wide && is_full);
    lists_keys = lists_keys || (is_wide && allows_all(x, listings));
    if (judge(x, spec, args, bucket).why != denial::none)
      continue;
    admitting = admitting == nullptr || (is_full && !admitted_fully) ? &x : admitting;
    admitted_fully = admitted_fully || is_full;
  }
  if (!admitted_fully && admitting != nullptr)
    limiting = {admitting};
  rights.keys = !admitted_fully || !names_any_key ? reach::declared : lists_keys ? reach::all : reach::named;
  for (const auto* c : callable) {
    // A script can select only the db that the user has selected already.
    auto denies = [c](const selector* x) { return !is_allowed(*x, *c) && (c->name != "select" || x->dbs.empty()); };
    if (std::any_of(limiting.begin(), limiting.end(), denies))
      rights.denied.emplace_back(c->name);
  }
  if (rights.keys == reach::declared && contains(limiting, admitting))
    add_patterns(*admitting, rights);
  if (!older_members)
    add_channels(who, rights);
  return rights;
}

bool may_see_trace(const user& who, std::string_view traced_user) {
  return traced_user == who.name || std::any_of(who.selectors.begin(), who.selectors.end(), [](const selector& x) {
           return x.has_all_keys() && x.has_all_buckets();
         });
}

std::string in_words(const verdict& x) {
  switch (x.why) {
  case denial::none:
    return "OK";
  case denial::command:
    return "NOPERM this user has no permissions to run the '" + x.what + "' command";
  case denial::bucket:
    return "NOPERM this user has no permissions to use the bucket '" + x.what + "'";
  case denial::key:
    return "NOPERM this user has no permissions to access one of the keys used as arguments";
  case denial::channel:
    return "NOPERM this user has no permissions to access one of the channels used as arguments";
  }
  return {};
}

} // namespace crema::gateway::acl
