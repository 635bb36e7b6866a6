#include "gateway/acl/user.hpp"

#include "base/whole_number.hpp"
#include "gateway/acl/passwords.hpp"
#include "gateway/acl/redis_names.hpp"
#include "gateway/wire/command_table.hpp"

#include <algorithm>
#include <cctype>

namespace crema::gateway::acl {

using resp::command;

namespace {

constexpr std::string_view bucket_word = "bucket:";
constexpr std::string_view select_word = "select|";

bool names_one_db(std::string_view name) { return name.size() > select_word.size() && name.starts_with(select_word); }

std::string after_star(const char* what, const char* flag, const char* cure) {
  return std::string("Adding a pattern after the * pattern (or the '") + flag +
         "' flag) is not valid and does not have any effect. Try '" + cure + "' to start with an empty list of " + what;
}

/// The commands that "get", "client|list" or "@read" mean; none: there is no such thing.
std::vector<const command*> commands_named(std::string_view name) {
  std::vector<const command*> found;
  if (name.starts_with("@")) {
    for (const auto& x : resp::every_command())
      if (name == "@all" || x.is_in(name.substr(1)))
        found.push_back(&x);
  } else if (const auto* one = resp::find_named(name)) {
    found.push_back(one);
    for (const auto* x : resp::subcommands_of(one))
      found.push_back(x);
  }
  return found;
}

std::optional<std::string> change_commands(selector& x, char sign, std::string_view text) {
  auto name = to_lower(text.substr(0, 128));
  auto meant = commands_named(name);
  const auto& categories = commands::all_categories();
  auto is_category =
      name.starts_with("@") && std::find(categories.begin(), categories.end(), name.substr(1)) != categories.end();
  auto allows_db = sign == '+' && names_one_db(name);
  // A rule about a command that crema lacks is kept, so that it holds when a later release has the command.
  if (meant.empty() && !is_category && !allows_db && !is_name_in_redis(name))
    return "Unknown command or category name in ACL";
  x.commands.resize(resp::every_command().size());
  for (const auto* one : meant)
    x.commands[one->number] = sign == '+';
  if (allows_db)
    x.dbs.push_back(name.substr(select_word.size()));
  else if (std::find(meant.begin(), meant.end(), resp::find_command("select")) != meant.end())
    x.dbs.clear();
  if (name == "@all")
    x.rules.clear();
  x.rules.erase(std::remove_if(x.rules.begin(), x.rules.end(), [&](const auto& y) { return y.substr(1) == name; }),
                x.rules.end());
  if (name != "@all" || sign == '+')
    x.rules.push_back(sign + name);
  return std::nullopt;
}

std::optional<std::string> add_keys(selector& x, const std::string& word) {
  key_pattern added{word.substr(1), true, true};
  if (word.front() == '%') {
    auto tilde = word.find('~');
    auto access = to_upper(word.substr(1, tilde - 1));
    if (tilde == std::string::npos || (access != "R" && access != "W" && access != "RW" && access != "WR"))
      return "Syntax error";
    added = {word.substr(tilde + 1), access != "W", access != "R"};
  }
  if (x.has_all_keys())
    return added.text == "*" ? std::nullopt : std::optional{after_star("patterns", "allkeys", "resetkeys")};
  auto same = std::find_if(x.keys.begin(), x.keys.end(), [&](const auto& y) { return y.text == added.text; });
  if (same == x.keys.end())
    x.keys.push_back(added);
  else
    *same = added = {added.text, same->reads || added.reads, same->writes || added.writes};
  if (added.text == "*" && added.reads && added.writes)
    x.keys = {added};
  return std::nullopt;
}

void add_bucket(selector& x, std::string pattern) {
  if (x.has_all_buckets() || pattern == "*") // The first one that is named takes the place of all.
    x.buckets.clear();
  if (std::find(x.buckets.begin(), x.buckets.end(), pattern) == x.buckets.end())
    x.buckets.push_back(std::move(pattern));
}

/// Valkey's rule "db=0,3", which replaces the list.
std::optional<std::string> set_dbs(selector& x, std::string_view list) {
  auto dbs = split(list, ',');
  if (dbs.empty() || !std::all_of(dbs.begin(), dbs.end(), [](auto db) { return protocol::parse_whole<uint16_t>(db); }))
    return "Syntax error";
  x.buckets.clear();
  for (auto db : dbs)
    add_bucket(x, std::string{db});
  return std::nullopt;
}

/// @returns why not; nothing, and `known` false: it is not about a selector.
std::optional<std::string> apply_to(selector& x, const std::string& word, bool& known) {
  known = true;
  if (std::any_of(word.begin(), word.end(), [](unsigned char c) { return c == 0 || std::isspace(c) != 0; }))
    return "Syntax error"; // Spaces separate the stored words.
  auto first = word.empty() ? '\0' : word.front();
  if (iequals(word, "allcommands"))
    return change_commands(x, '+', "@all");
  if (iequals(word, "nocommands"))
    return change_commands(x, '-', "@all");
  if (iequals(word, "allkeys"))
    return add_keys(x, "~*");
  if (first == '+' || first == '-')
    return change_commands(x, first, std::string_view(word).substr(1));
  if (first == '~' || first == '%')
    return add_keys(x, word);
  if (first == '&' || iequals(word, "allchannels")) {
    auto pattern = first == '&' ? word.substr(1) : "*";
    if (pattern == "*")
      x.channels.clear();
    else if (x.channels == std::vector<std::string>{"*"})
      return after_star("channels", "allchannels", "resetchannels");
    x.channels.push_back(std::move(pattern));
  } else if (word.size() > bucket_word.size() && iequals(word.substr(0, bucket_word.size()), bucket_word)) {
    add_bucket(x, word.substr(bucket_word.size()));
  } else if (iequals(word, "resetkeys")) {
    x.keys.clear();
  } else if (iequals(word, "resetchannels")) {
    x.channels.clear();
  } else if (iequals(word, "allbuckets") || iequals(word, "alldbs")) {
    x.buckets = {"*"};
  } else if (iequals(word, "resetbuckets") || iequals(word, "resetdbs")) {
    x.buckets.clear();
  } else if (iequals(word.substr(0, 3), "db=")) {
    return set_dbs(x, std::string_view{word}.substr(3));
  } else {
    known = false;
  }
  return std::nullopt;
}

std::vector<std::string> split_words(std::string_view text) {
  std::vector<std::string> words;
  for (auto word : split(text))
    if (!word.empty())
      words.emplace_back(word);
  return words;
}

std::optional<std::string> add_selector(user& who, const std::string& word) {
  if (word.back() != ')')
    return "Syntax error";
  selector added;
  for (const auto& part : split_words(std::string_view(word).substr(1, word.size() - 2))) {
    auto known = false;
    if (auto why = apply_to(added, part, known))
      return why;
    if (!known)
      return "Syntax error";
  }
  who.selectors.push_back(std::move(added));
  return std::nullopt;
}

std::optional<std::string> change_passwords(user& who, const std::string& word) {
  auto text = word.substr(1);
  auto as_stored = (word.front() == '#' || word.front() == '!') && is_stored_password(text);
  auto digest = word.front() == '>' || word.front() == '<' ? digest_of(text) : text;
  if (!as_stored && !is_digest(digest))
    return "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters";
  auto is_meant = [&](const std::string& stored) { return as_stored ? stored == text : fits(stored, digest); };
  if (word.front() == '<' || word.front() == '!') { // Hashes have salts, so one password can be there twice.
    if (std::erase_if(who.passwords, is_meant) == 0)
      return "The password you are trying to remove from the user does not exist";
    return std::nullopt;
  }
  if (std::ranges::none_of(who.passwords, is_meant))
    who.passwords.push_back(as_stored ? text : stored_password(digest));
  who.needs_no_password = false;
  return std::nullopt;
}

template <class Items, class Write>
std::string joined(const Items& items, Write write) {
  std::string text;
  for (const auto& x : items)
    text += (text.empty() ? "" : " ") + write(x);
  return text;
}

std::string words_of(const selector& x) {
  std::vector<std::string> parts{words_of_keys(x)};
  if (x.channels != std::vector<std::string>{"*"})
    parts.emplace_back("resetchannels");
  parts.push_back(words_of_channels(x));
  if (!x.has_all_buckets()) {
    parts.emplace_back("resetbuckets");
    parts.push_back(words_of_buckets(x));
  }
  parts.push_back(words_of_commands(x));
  parts.erase(std::remove(parts.begin(), parts.end(), ""), parts.end());
  return joined(parts, [](const std::string& part) { return part; });
}

} // namespace

bool selector::has_all_keys() const {
  return keys.size() == 1 && keys.front().text == "*" && keys.front().reads && keys.front().writes;
}

void user::look_whether_everything() {
  const std::vector<std::string> all{"*"};
  may_do_everything_ = std::any_of(selectors.begin(), selectors.end(), [&all](const selector& x) {
    return x.has_all_keys() && x.has_all_buckets() && x.channels == all && x.rules == std::vector<std::string>{"+@all"};
  });
}

std::optional<std::string> change(user& who, const std::string& word) {
  auto& own = who.selectors.front();
  if (iequals(word, "on") || iequals(word, "off")) {
    who.enabled = iequals(word, "on");
  } else if (iequals(word, "nopass") || iequals(word, "resetpass")) {
    who.needs_no_password = iequals(word, "nopass");
    who.passwords.clear();
  } else if (iequals(word, "reset")) {
    who = user{who.name};
  } else if (iequals(word, "clearselectors")) {
    who.selectors.resize(1);
  } else if (iequals(word, "sanitize-payload") || iequals(word, "skip-sanitize-payload")) {
    // RESTORE always checks its payload.
  } else if (!word.empty() && std::string_view("><#!").contains(word.front())) {
    return change_passwords(who, word);
  } else if (!word.empty() && word.front() == '(') {
    return add_selector(who, word);
  } else {
    auto known = false;
    if (auto why = apply_to(own, word, known))
      return why;
    if (!known)
      return "Syntax error";
  }
  return std::nullopt;
}

bool is_unknown_to_released_versions(std::string_view word, bool before_0_3) {
  auto parts = split(word); // A selector has several.
  return std::any_of(parts.begin(), parts.end(), [before_0_3](std::string_view part) {
    auto sign = part.find_first_not_of('(');
    if (sign == std::string_view::npos || (part[sign] != '+' && part[sign] != '-'))
      return false;
    auto name = to_lower(part.substr(sign + 1, part.find(')') - sign - 1));
    return name == "kv.dump" || (before_0_3 && (is_name_in_redis(name) || names_one_db(name)));
  });
}

std::variant<std::vector<std::string>, std::string> join_parentheses(const std::vector<std::string>& words) {
  std::vector<std::string> result;
  const std::string* open = nullptr;
  for (const auto& word : words) {
    if (open != nullptr)
      result.back() += " " + word;
    else
      result.push_back(word);
    if (open == nullptr && !word.empty() && word.front() == '(')
      open = &word;
    if (open != nullptr && word.back() == ')')
      open = nullptr;
  }
  if (open != nullptr)
    return "Unmatched parenthesis in acl selector starting at '" + *open + "'.";
  return result;
}

std::string words_of_commands(const selector& x) {
  auto rest = joined(x.rules, [](const std::string& rule) { return rule; });
  return x.rules.empty() ? "-@all" : x.rules.front() == "+@all" ? rest : "-@all " + rest;
}

std::string words_of_keys(const selector& x) {
  return joined(x.keys, [](const key_pattern& k) {
    return (k.reads && k.writes ? "~" : k.reads ? "%R~" : "%W~") + k.text;
  });
}

std::string words_of_channels(const selector& x) {
  return joined(x.channels, [](const std::string& pattern) { return "&" + pattern; });
}

std::string words_of_buckets(const selector& x) {
  return joined(x.buckets, [](const std::string& pattern) { return std::string(bucket_word) + pattern; });
}

std::string to_words(const user& who) {
  std::string text = who.enabled ? "on" : "off";
  if (who.needs_no_password)
    text += " nopass";
  for (const auto& x : who.passwords)
    text += " #" + x;
  for (const auto& x : who.selectors)
    text += &x == &who.selectors.front() ? " " + words_of(x) : " (" + words_of(x) + ")";
  return text;
}

user from_words(std::string name, std::string_view words) {
  user who{std::move(name)};
  auto all = join_parentheses(split_words(words));
  auto* parts = std::get_if<std::vector<std::string>>(&all);
  for (size_t i = 0; parts != nullptr && i < parts->size(); ++i)
    if (change(who, (*parts)[i]))
      return user{who.name};
  who.look_whether_everything();
  return who;
}

} // namespace crema::gateway::acl
