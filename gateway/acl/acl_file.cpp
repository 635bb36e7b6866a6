#include "gateway/acl/acl_file.hpp"

#include "base/saved_text.hpp"
#include "base/text.hpp"
#include "gateway/acl/passwords.hpp"
#include "gateway/acl/rights.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::gateway::acl {

namespace {

/// Redis knows no quotes in this file.
std::vector<std::string> words_of_line(std::string_view line) {
  constexpr std::string_view space = " \t";
  std::vector<std::string> words;
  for (auto at = line.find_first_not_of(space); at != std::string_view::npos; at = line.find_first_not_of(space, at))
    at += words.emplace_back(line.substr(at, line.find_first_of(space, at) - at)).size();
  return words;
}

/// A hash has a random salt. Reusing the stored one makes a second load of the same file change nothing.
void reuse_hashes(std::vector<std::string>& rules, const user& known) {
  for (auto& rule : rules) {
    auto digest = rule[0] == '>' ? digest_of(rule.substr(1)) : rule[0] == '#' ? rule.substr(1) : "";
    auto same = std::find_if(known.passwords.begin(), known.passwords.end(),
                             [&digest](const auto& stored) { return is_digest(digest) && fits(stored, digest); });
    if (same != known.passwords.end())
      rule = "#" + *same;
  }
}

/// The errors of a file reach logs. Any word that is not about commands, keys or channels may be a mistyped password.
std::string rule_for_log(const std::string& rule) { return rule.find_first_of("+-~%&") == 0 ? rule : "(hidden)"; }

result<std::string> apply_user_rules(user who, const std::vector<std::string>& words, bool is_of_file) {
  for (const auto& word : words)
    if (auto why = change(who, word))
      return fail("Error in ACL SETUSER modifier '" + (is_of_file ? rule_for_log(word) : word).substr(0, 128) +
                  "': " + *why);
  auto stored = to_words(who);
  if (to_words(from_words(who.name, stored)) != stored)
    return fail("Error in ACL SETUSER: these rules cannot be stored; a pattern in a selector must not end with ')'");
  return stored;
}

result<void> read_user_line(const std::vector<std::string>& words, const stored_users& now, bool all_channels,
                            defined_users& users) {
  if (words.size() < 2 || words[0] != "user" || !is_user_name(words[1]))
    return fail("a line must begin with 'user' and a name");
  if (users.stored.contains(words[1]))
    return fail("the user '" + words[1].substr(0, 128) + "' has two lines");
  return users.add({words.begin() + 1, words.end()}, all_channels, now);
}

result<defined_users> read_user_lines(std::string_view text, const stored_users& now, bool all_channels) {
  if (text.size() > file_bytes_max)
    return fail("the ACL file is larger than 1 MiB");
  defined_users users;
  auto lines = content_lines(text);
  if (!lines)
    return fail("the ACL file " + lines.error().text);
  for (auto [number, line] : *lines)
    if (auto read = read_user_line(words_of_line(line), now, all_channels, users); !read)
      return fail(fmt::format("line {}: {}. Nothing was changed", number, read.error().text));
  return users;
}

} // namespace

result<std::string> define_user(const std::string& name, std::vector<std::string> rules, std::string_view known) {
  reuse_hashes(rules, from_words(name, known));
  return apply_user_rules(user{name}, rules, true);
}

result<void> defined_users::add(const std::vector<std::string>& words, bool all_channels, const stored_users& now) {
  auto grouped = join_parentheses({words.begin() + 1, words.end()});
  if (const auto* why = std::get_if<std::string>(&grouped))
    return fail(*why);
  const auto& name = words.front();
  auto& list = rules[name] = std::get<std::vector<std::string>>(std::move(grouped));
  if (all_channels)
    list.insert(list.begin(), "allchannels");
  auto known = now.find(name);
  CREMA_TRY(stored[name], define_user(name, list, known != now.end() ? known->second : ""));
  return {};
}

result<std::vector<protocol::user_change>> load_users(const stored_users& now, std::string_view text, load_options how,
                                                      defined_users* read) {
  CREMA_TRY(auto users, read_user_lines(text, now, how.all_channels));
  if (read != nullptr)
    *read = users;
  auto& after = users.stored;
  for (const auto& stored : now)
    if (!how.drops_others || stored.first == user_table::default_name)
      after.insert(stored);
  if (!has_administrator(user_table{after}, how.certificates_log_in))
    return fail(std::string{no_administrator});
  std::vector<protocol::user_change> changes;
  if (after == now)
    return changes;
  // Unchanged users are listed too, so the step is refused if the administrator was changed meanwhile.
  auto before = now;
  before.try_emplace(std::string{user_table::default_name});
  for (const auto& stored : after)
    before.try_emplace(stored.first);
  changes.reserve(before.size());
  for (const auto& [name, words] : before)
    changes.push_back({name, words, after[name]});
  return changes;
}

bool is_administrator(const user& who, bool certificates_log_in) {
  const std::vector<std::string_view> args{"acl", "setuser", who.name};
  return who.enabled && (who.needs_no_password || !who.passwords.empty() || certificates_log_in) &&
         judge(who, *resp::find_command(args), args, {}).why == denial::none;
}

bool has_administrator(const user_table& users, bool certificates_log_in) {
  return std::any_of(users.all().begin(), users.all().end(),
                     [=](const auto& x) { return is_administrator(*x.second, certificates_log_in); });
}

bool is_user_name(std::string_view name) {
  return !name.empty() && name.find_first_of(std::string_view(" \0\r\n\t", 5)) == std::string_view::npos;
}

result<std::string> with_rules(user who, const std::vector<std::string>& words) {
  return apply_user_rules(std::move(who), words, false);
}

} // namespace crema::gateway::acl
