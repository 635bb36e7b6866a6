#include "gateway/acl/rights.hpp"

#include "base/glob.hpp"

#include <algorithm>

namespace crema::gateway::acl {

namespace flag = commands::flag;
using resp::command;
using arguments = std::vector<std::string_view>;

namespace {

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

/// Null: all are allowed.
const command* first_denied(const selector& x, const std::vector<const command*>& among) {
  auto found = std::find_if(among.begin(), among.end(), [&x](const command* c) { return !is_allowed(x, *c); });
  return found == among.end() ? nullptr : *found;
}

/// The first data command of released versions that the selector lacks. Their primaries cannot be told to refuse it.
const command* denied_in_scripts(const selector& x) {
  static const auto needed = commands_that(
      [](const command& c) { return c.run.data != nullptr && c.takes_keys() && !c.has(flag::needs_upgrade); });
  return first_denied(x, needed);
}

bool fits_any(const std::vector<std::string>& patterns, std::string_view text) {
  return std::any_of(patterns.begin(), patterns.end(),
                     [&](const auto& pattern) { return protocol::glob_matches(pattern, text, false); });
}

bool is_any(const std::vector<std::string>& patterns, std::string_view text) {
  return std::any_of(patterns.begin(), patterns.end(),
                     [&](const auto& pattern) { return pattern == "*" || pattern == text; });
}

bool is_allowed(const selector& x, std::string_view key, bool reads, bool writes) {
  return std::any_of(x.keys.begin(), x.keys.end(), [&](const key_pattern& pattern) {
    return (pattern.reads || !reads) && (pattern.writes || !writes) && protocol::glob_matches(pattern.text, key, false);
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

verdict judge(const selector& x, const command& spec, const arguments& args, std::string_view bucket) {
  if (!is_allowed(x, spec))
    return {denial::command, std::string{spec.name}};
  if (spec.is_about_data() && !fits_any(x.buckets, bucket))
    return {denial::bucket, std::string{bucket}};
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
  spec.for_each_key(args, [&](size_t i, unsigned declared) {
    using namespace commands::key_use;
    auto use = commands::actual_use(declared, args);
    if (result.why == denial::none &&
        !is_allowed(x, args[i], (use & accesses) != 0, (use & (updates | inserts | deletes)) != 0))
      result = {denial::key, std::string{args[i]}};
  });
  return result;
}

} // namespace

verdict judge(const user& who, const command& spec, const arguments& args, std::string_view bucket) {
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

bool may_use_bucket(const user& who, std::string_view name) {
  return std::any_of(who.selectors.begin(), who.selectors.end(),
                     [&](const selector& x) { return fits_any(x.buckets, name); });
}

bool may_script_any_key(const user& who) {
  return std::any_of(who.selectors.begin(), who.selectors.end(), [](const selector& x) {
    return x.has_all_keys() && x.has_all_buckets() && denied_in_scripts(x) == nullptr;
  });
}

std::vector<std::string> denied_to_scripts(const user& who) {
  static const auto later =
      commands_that([](const command& c) { return c.has(flag::needs_upgrade) && c.takes_keys(); });
  std::vector<std::string> names;
  for (const auto* c : later)
    if (std::any_of(who.selectors.begin(), who.selectors.end(),
                    [c](const selector& x) { return denied_in_scripts(x) == nullptr && !is_allowed(x, *c); }))
      names.emplace_back(c->name);
  return names;
}

std::vector<std::string> lacked_by_script(const user& who, const command& spec, const arguments& args,
                                          std::string_view bucket) {
  static const auto callable = commands_that([](const command& c) { return c.run.data != nullptr && c.takes_keys(); });
  std::vector<std::string> names;
  for (const auto& x : who.selectors) {
    if (judge(x, spec, args, bucket).why != denial::none)
      continue;
    if (denied_in_scripts(x) == nullptr)
      return {};
    if (names.empty())
      for (const auto* c : callable)
        if (!is_allowed(x, *c))
          names.emplace_back(c->name);
  }
  return names;
}

bool may_go_through_keys(const user& who) {
  static const auto needed =
      commands_that([](const command& c) { return c.run.data != nullptr && c.run.data->as_listing != nullptr; });
  return std::any_of(who.selectors.begin(), who.selectors.end(), [](const selector& x) {
    return x.has_all_keys() && x.has_all_buckets() && first_denied(x, needed) == nullptr;
  });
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
