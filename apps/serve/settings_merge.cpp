#include "apps/serve/settings_merge.hpp"

#include "base/containers.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "gateway/acl/passwords.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "protocol/ring/script_times.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace crema::cli::serving {

namespace acl = gateway::acl;

namespace {

constexpr const char *password_line = "requirepass", *default_user_line = "user default", *default_user = "default";

std::string line_of_user(const std::string& user) { return "user " + user; }
/// Empty if the line does not define a user.
std::string user_of_line(const std::string& name) {
  auto space = name.find(' ');
  return space == std::string::npos ? "" : name.substr(space + 1);
}

/// `ACL SETUSER >password` without a name creates a user who is named after that rule.
std::string without_password(const std::string& name) {
  return user_of_line(name).find_first_of("><#!") == 0 ? line_of_user("(named like a password rule)") : name;
}

std::string entry_or_empty(const texts_by_setting& all, const std::string& name) {
  auto found = all.find(name);
  return found != all.end() ? found->second : "";
}

std::set<std::string> names_in_either(const texts_by_setting& a, const texts_by_setting& b) {
  std::set<std::string> names;
  for (const auto* all : {&a, &b})
    for (const auto& [name, value] : *all)
      names.insert(name);
  return names;
}

acl::user default_user_in(const acl::stored_users& users) {
  auto words = entry_or_empty(users, default_user);
  return acl::from_words(default_user, words.empty() ? acl::user_table::default_words : words);
}

/// The default user with this password only, as it is stored. @param hash empty: it needs none.
std::string default_user_with(const acl::stored_users& users, const std::string& hash) {
  auto user = default_user_in(users);
  user.needs_no_password = hash.empty();
  user.passwords.assign(hash.empty() ? 0 : 1, hash);
  return acl::to_words(user);
}

texts_by_setting values_in_ring(const protocol::ring& ring) {
  namespace setting = protocol::setting;
  texts_by_setting values{{password_line, joined(default_user_in(ring.users).passwords, " ")}};
  for (const auto* name :
       {setting::maxmemory, setting::maxmemory_policy, setting::events, setting::busy_after, setting::cluster_enabled,
        setting::cluster_clients, setting::vacate_after, disabled_commands_setting})
    values[name] = ring.settings.text_of(name);
  for (const auto& [user, words] : ring.users)
    values[line_of_user(user)] = words;
  return values;
}

/// Some settings are stored even at their defaults, so that they override the file of a cluster.
bool means_default(const std::string& name, const std::string& value) {
  return value.empty() || (name == protocol::setting::cluster_enabled && value == "yes") ||
         (name == protocol::setting::cluster_clients && value == protocol::cluster_clients_word(false)) ||
         (name == protocol::setting::vacate_after && value == "0");
}

std::string warning_of_other_value(const std::string& name, const std::string& given, const std::string& stored) {
  if (name == password_line)
    return "--requirepass is not the password of the cluster, which stays as it is. `crema ctl password` changes it "
           "on all nodes";
  if (!user_of_line(name).empty())
    return fmt::format("{} of this node's configuration {} in the cluster, which stays as it is. Correct the line, or "
                       "store it with `ACL SETUSER`",
                       name, stored.empty() ? "does not exist" : "has other rules or passwords");
  return fmt::format("{0} is not {1} in the cluster, and stays {2}. Correct this node's configuration, or change all "
                     "nodes with `CONFIG SET {0}`",
                     name, given.empty() ? "at its default" : given, stored.empty() ? "at its default" : stored);
}

std::string warning_of_disabled_commands(const std::string& given, const std::string& stored) {
  return fmt::format("rename-command disables {} at this node, but {} at another. Clients can use any node, so give "
                     "all nodes the same lines",
                     given.empty() ? "nothing" : given, stored.empty() ? "nothing" : stored);
}

std::string warning_of_low_budget(const std::string& given, std::string_view loaded) {
  return fmt::format(
      "maxmemory {0} is not applied, because it may evict keys or refuse writes: the data of Redis took {1} bytes "
      "when crema loaded it. Raise the line, or apply it with `CONFIG SET maxmemory {0}`",
      given, loaded);
}

std::string warning_of_missing_line(const std::string& name, const std::string& stored) {
  auto warning = [&name](const std::string& kept, const std::string& command) {
    return fmt::format("this node's configuration has no {}, but the cluster keeps {}. Add the line, or change all "
                       "nodes with `{}`",
                       name, kept, command);
  };
  if (name == password_line)
    return warning("the password of the user default", "CONFIG SET requirepass \"\"");
  if (auto user = user_of_line(name); !user.empty())
    return warning("that user and its rights", user == default_user ? "ACL SETUSER" : "ACL DELUSER");
  return warning("the value " + stored, "CONFIG SET " + name);
}

} // namespace

bool needs_login(const acl::stored_users& users) {
  auto user = default_user_in(users);
  return !user.enabled || !user.needs_no_password;
}

settings_merge::settings_merge(given_settings given, const serve_record& before, const protocol::ring& at_start)
    : given_(std::move(given)), at_start_(values_in_ring(at_start)), later_values_(before.later_values) {
  read_lines();
  if (!before.joins && !protocol::is_served(at_start)) // All lines of a founder count as added.
    return;
  if (before.has_served())
    recall_lines(before);
  else
    last_lines_ = lines_;
}

void settings_merge::read_lines() {
  compared_.clear();
  lines_ = given_.settings;
  for (const auto& [user, words] : given_.users.stored)
    lines_[line_of_user(user)] = words;
  if (!given_.password.empty() && !lines_.contains(default_user_line))
    lines_[password_line] = acl::stored_password(acl::digest_of(given_.password));
}

/// Older releases have recorded one hash for all users. If it differs, each of their users counts as edited.
void settings_merge::recall_lines(const serve_record& before) {
  last_lines_ = before.settings;
  if (auto hash = before.password.value_or(""); !hash.empty())
    last_lines_[password_line] = std::move(hash);
  auto has_same_users = !before.users.empty() && acl::fits(before.users_hash, acl::digest_of(given_.user_rules));
  for (const auto& user : before.users)
    last_lines_[line_of_user(user)] = has_same_users ? entry_or_empty(given_.users.stored, user) : "";
}

/// A missing line means the default. Hashes have random salts, so different texts can mean the same.
bool settings_merge::line_means(const std::string& name, const std::string& value) const {
  auto given = entry_or_empty(lines_, name), user = user_of_line(name);
  if (given == value || given.empty() || value.empty() || (user.empty() && name != password_line))
    return given == value;
  auto& last = compared_[name];
  if (last.first == value)
    return last.second;
  auto hashes = split(value);
  auto is_given = [this](std::string_view x) { return acl::fits(std::string{x}, acl::digest_of(given_.password)); };
  last = {value, user.empty() ? std::any_of(hashes.begin(), hashes.end(), is_given)
                              : acl::define_user(user, given_.users.rules.at(user), value) == value};
  return last.second;
}

bool settings_merge::is_edited(const std::string& name) const {
  return lines_.count(name) != last_lines_.count(name) || !line_means(name, entry_or_empty(last_lines_, name));
}

/// crema counts some types as larger than Redis does, so the budget of an old redis.conf may not hold the same keys.
bool settings_merge::is_budget_too_low(const protocol::ring& ring) const {
  auto bytes_in = [](std::string_view text) { return protocol::parse_whole<uint64_t>(text); };
  auto given = bytes_in(entry_or_empty(lines_, protocol::setting::maxmemory)).value_or(UINT64_MAX);
  auto stored = bytes_in(ring.settings.text_of(protocol::setting::maxmemory)).value_or(UINT64_MAX);
  auto loaded = bytes_in(ring.settings.text_of(loaded_bytes_setting)).value_or(0);
  return given <= loaded && loaded < stored;
}

std::vector<protocol::user_change> settings_merge::changes_for(const protocol::ring& ring) {
  std::vector<protocol::user_change> changes;
  auto values = values_in_ring(ring);
  auto users = ring.users;
  if (is_budget_too_low(ring))
    held_back_.insert(protocol::setting::maxmemory);
  for (const auto& name : names_in_either(lines_, last_lines_)) {
    const auto& stored = values[name];
    auto was_changed_meanwhile = ring.members.size() > 1 && stored != entry_or_empty(at_start_, name);
    if (held_back_.contains(name) || was_changed_meanwhile || !is_edited(name) || line_means(name, stored))
      continue;
    if (any_of(value_or(later_values_, name, {}), [&](const std::string& x) { return line_means(name, x); }))
      continue; // Another node or a command has made this edit already, and a later change has replaced it.
    auto given = entry_or_empty(lines_, name), user = user_of_line(name);
    if (name == password_line && lines_.contains(default_user_line)) // `user default` overrides requirepass.
      continue;
    if (name == password_line)
      users[default_user] = default_user_with(users, given);
    else if (user.empty())
      changes.push_back({name, stored, given, true});
    else if (given.empty())
      users.erase(user);
    else
      users[user] = given;
  }
  keep_login(ring.users, users);
  keep_administrator(ring.users, users);
  for (const auto& user : names_in_either(ring.users, users))
    if (auto before = entry_or_empty(ring.users, user); before != users[user])
      changes.push_back({user, std::move(before), users[user]});
  return changes;
}

void settings_merge::keep_login(const acl::stored_users& before, acl::stored_users& after) {
  if (needs_login(after))
    return;
  const auto& users = given_.users.stored;
  if (lines_.contains(password_line)) {
    after[default_user] = default_user_with(after, lines_.at(password_line));
  } else if (needs_login(users)) {
    after[default_user] = users.at(default_user);
    after.insert(users.begin(), users.end()); // Clients need them in place of the default user.
  } else if (needs_login(before) && !users.contains(default_user)) {
    after[default_user] = before.at(default_user);
    held_back_.insert({password_line, default_user_line});
  }
}

/// A configuration may do without an administrator, as in Redis. Only the merge must not lose the last one.
void settings_merge::keep_administrator(const acl::stored_users& before, acl::stored_users& after) {
  auto has_administrator = [this](const acl::stored_users& users) {
    return acl::has_administrator(acl::user_table{users}, given_.certificates_log_in);
  };
  if (after == before || has_administrator(after) || !has_administrator(given_.users.stored))
    return;
  auto is_administrator = [this](const std::string& user, const std::string& words) {
    return acl::is_administrator(acl::from_words(user, words), given_.certificates_log_in);
  };
  for (const auto& [user, words] : given_.users.stored)
    if (is_administrator(user, words)) {
      after[user] = words;
      return;
    }
  for (const auto& [user, words] : before)
    if (is_administrator(user, words)) {
      after[user] = words;
      held_back_.insert(line_of_user(user));
    }
}

bool settings_merge::postpone_budget() {
  auto before = held_back_.size();
  for (const auto* name : {protocol::setting::maxmemory, protocol::setting::maxmemory_policy})
    if (is_edited(name))
      held_back_.insert(name);
  return held_back_.size() > before;
}

void settings_merge::on_acl_load(acl::defined_users users) {
  if (lines_.contains(default_user_line)) { // ACL LOAD keeps the default user if its line is gone.
    last_lines_[default_user_line] = lines_[default_user_line];
    held_back_.insert(default_user_line);
  }
  given_.users = std::move(users);
  for (const auto& [user, words] : given_.users.stored)
    held_back_.erase(line_of_user(user));
  read_lines();
}

/// True if the configuration asks for the default by having no such line.
bool settings_merge::speaks_for(const std::string& name) const {
  if (name == password_line && lines_.contains(default_user_line))
    return false;
  auto lists_users = given_.has_acl_file || !given_.users.stored.empty() || last_lines_.contains(default_user_line);
  return given_.has_redis_conf || last_lines_.contains(name) ||
         (lists_users && (name == password_line || !user_of_line(name).empty()));
}

texts_by_setting settings_merge::differences_from(const protocol::ring& ring) const {
  auto values = values_in_ring(ring);
  if (lines_.contains(default_user_line))
    values[default_user_line] = acl::to_words(default_user_in(ring.users));
  else if (default_user_with(ring.users, "") == default_user_with({}, "")) // Its password has a line of its own.
    values.erase(default_user_line);
  texts_by_setting warnings;
  for (const auto& name : names_in_either(lines_, values)) {
    auto given = entry_or_empty(lines_, name), stored = entry_or_empty(values, name);
    if (name == password_line && !given.empty() && split(stored).size() > 1)
      warnings[name] = "the user default has more passwords in the cluster than this node's requirepass. `CONFIG SET "
                       "requirepass` leaves only one";
    if ((means_default(name, given) && means_default(name, stored)) || line_means(name, stored))
      continue;
    if (name == disabled_commands_setting)
      warnings[name] = warning_of_disabled_commands(given, stored);
    else if (name == protocol::setting::maxmemory && is_budget_too_low(ring))
      warnings[name] = warning_of_low_budget(given, ring.settings.text_of(loaded_bytes_setting));
    else if (lines_.contains(name))
      warnings[name] = warning_of_other_value(name, given, stored);
    else if (auto shown = without_password(name); speaks_for(name))
      warnings[shown] = warning_of_missing_line(shown, stored);
  }
  return warnings;
}

void settings_merge::note_in(serve_record& record) const {
  record.settings = lines_;
  for (const auto& name : held_back_) {
    record.settings.erase(name);
    if (auto last = last_lines_.find(name); last != last_lines_.end())
      record.settings.insert(*last);
  }
  record.password = entry_or_empty(record.settings, password_line);
  record.settings.erase(password_line);
  record.users.clear();
  record.users_hash.clear();
  record.later_values.clear();
}

bool settings_merge::note_later_values(const protocol::ring& ring, serve_record& record) {
  constexpr size_t names_max = 1000, values_max = 8; // Further names are not noted, and the oldest values go.
  auto before = std::exchange(noted_, values_in_ring(ring));
  auto has_noted = false;
  for (const auto& name : names_in_either(before, noted_)) {
    auto value = entry_or_empty(noted_, name);
    if (value == entry_or_empty(before, name) ||
        (record.later_values.size() >= names_max && !record.later_values.contains(name)))
      continue;
    auto& values = record.later_values[name];
    if (values.size() == values_max)
      values.erase(values.begin());
    values.push_back(std::move(value));
    has_noted = true;
  }
  return has_noted;
}

} // namespace crema::cli::serving
