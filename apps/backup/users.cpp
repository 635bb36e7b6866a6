#include "apps/backup/users.hpp"

#include "apps/ctl/status_table.hpp"
#include "base/text.hpp"
#include "protocol/topology/db_rule.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::cli {

namespace {

struct listed_user {
  std::string name;
  std::vector<std::string> rules; ///< The words of ACL SETUSER.

  bool needs_no_login() const { return contains(rules, "on") && contains(rules, "nopass"); }
  bool may_use_all_data() const {
    return contains(rules, "~*") && contains(rules, "+@all") && none_of(rules, [](const std::string& x) {
             return x.starts_with('-') || (x.starts_with("bucket:") && x != "bucket:*");
           });
  }
  /// True if this default user admits clients without a password to more than the one of the backup did.
  bool is_more_open_than(const listed_user& saved) const {
    return needs_no_login() && (!saved.needs_no_login() || (may_use_all_data() && !saved.may_use_all_data()));
  }
};

/// @param line "user NAME on ~* ..."
listed_user user_in(std::string_view line) {
  auto words = split(line);
  return words.size() < 2 ? listed_user{} : listed_user{std::string{words[1]}, {words.begin() + 2, words.end()}};
}

/// @param taken the dbs of the cluster. @returns the changes in words.
std::vector<std::string> renumber_rules(listed_user& user, const std::map<uint64_t, uint64_t>& dbs,
                                        const std::set<uint64_t>& taken) {
  std::vector<std::string> rules, changes;
  for (auto& rule : user.rules) {
    auto named = protocol::db_rule_in(rule);
    auto moved = named ? dbs.find(named->db) : dbs.end();
    if (moved != dbs.end() && moved->second != named->db) {
      rules.push_back(fmt::format("{}{}{}", named->prefix, moved->second, named->suffix));
      changes.push_back(fmt::format("gets db {} instead of {}, as its bucket has", moved->second, named->db));
    } else if (named && moved == dbs.end() && taken.contains(named->db)) {
      if (!rules.empty())
        rules.back() += named->suffix;
      changes.push_back(fmt::format("loses db {}, whose bucket here is not from the backup", named->db));
    } else {
      rules.push_back(std::move(rule));
    }
  }
  user.rules = std::move(rules);
  return changes;
}

/// Each change of users rewrites all of them, so they are created in few steps.
class user_loader {
public:
  user_loader(pipeline& nodes, failures& failed_ones) : nodes_(nodes), failures_(failed_ones) {}

  /// Halves a step that is refused, to find the users that cause it. @returns the number of created users.
  size_t create(const listed_user* first, size_t count) {
    if (count <= 1)
      return count == 1 && set(*first) ? 1 : 0;
    if (has_bulk_command_ && load_at_once(first, count))
      return count;
    return create(first, count / 2) + create(first + count / 2, count - count / 2);
  }

  bool set(const listed_user& user) {
    std::vector<std::string> command{"ACL", "SETUSER", user.name, "reset"};
    command.insert(command.end(), user.rules.begin(), user.rules.end());
    auto reply = nodes_.ask(command);
    if (reply && !reply->is_error())
      return true;
    failures_.add(harmless("user " + user.name + ": " + (reply ? without_code(reply->text) : nodes_.why())));
    return false;
  }

private:
  bool load_at_once(const listed_user* first, size_t count) {
    std::string text;
    for (const auto* user = first; user != first + count; ++user)
      text += "user " + user->name + " " + joined(user->rules, " ") + "\n";
    auto reply = nodes_.ask({"KV.ACL", std::move(text)});
    has_bulk_command_ = reply && !reply->text.starts_with("ERR unknown command") && !reply->text.starts_with("NOPERM");
    return reply && !reply->is_error();
  }

  pipeline& nodes_;
  failures& failures_;
  bool has_bulk_command_ = true; // Releases before 0.4.0 lack it.
};

} // namespace

std::set<uint64_t> dbs_in_rules(pipeline& nodes, const backup_point& point) {
  std::set<uint64_t> dbs;
  auto add = [&dbs](std::string_view line) {
    for (auto rule : split(line))
      if (auto named = protocol::db_rule_in(rule))
        dbs.insert(named->db);
  };
  std::for_each(point.users.begin(), point.users.end(), add);
  if (auto told = nodes.ask({"ACL", "LIST"})) // A user who may not list the users can still restore keys.
    for (const auto& user : told->elements)
      add(user.text);
  return dbs;
}

std::vector<std::string> restore_users(pipeline& nodes, const backup_point& point,
                                       const std::map<uint64_t, uint64_t>& dbs, failures& failed_ones) {
  if (point.users.empty())
    return {"the backup has no users: " + point.users_missing};
  auto told = nodes.learn_buckets() ? nodes.ask({"ACL", "LIST"}) : std::nullopt;
  if (!told || told->is_error()) {
    failed_ones.add("users were not restored: " + (told ? without_code(told->text) : nodes.why()));
    return {};
  }
  std::map<std::string, listed_user> there;
  for (const auto& line : told->elements)
    there[user_in(line.text).name] = user_in(line.text);
  std::set<uint64_t> taken;
  for (const auto& bucket : nodes.buckets())
    taken.insert(bucket.db);
  std::vector<listed_user> missing;
  std::optional<listed_user> closing;
  std::vector<std::string> notes, kept;
  for (const auto& line : point.users) {
    auto user = user_in(line);
    auto changes = renumber_rules(user, dbs, taken);
    auto known = there.find(user.name);
    auto exists = known != there.end();
    if (exists && !(user.name == "default" && known->second.is_more_open_than(user))) {
      if (known->second.rules != user.rules)
        kept.push_back(user.name);
      continue;
    }
    if (!changes.empty())
      notes.push_back("user " + user.name + " " + joined(changes, "; "));
    (exists ? closing.emplace() : missing.emplace_back()) = std::move(user);
  }
  user_loader loader{nodes, failed_ones};
  auto made = loader.create(missing.data(), missing.size());
  if (closing && loader.set(*closing)) // This comes last, because the password ends this client's access.
    notes.emplace_back(closing->needs_no_login()
                           ? "clients that do not log in now have the rights that they had in the backup"
                           : "clients now have to log in, as in the cluster that was backed up");
  constexpr size_t named_max = 20;
  if (made > 0)
    notes.push_back(
        "users restored: " + std::to_string(made) +
        (made == missing.size() && made <= named_max ? " (" + joined(missing, ", ", &listed_user::name) + ")" : ""));
  if (!kept.empty())
    notes.push_back("users that are not as in the backup, and stay as they are here: " + joined(kept) +
                    " ('crema ctl password' sets a password)");
  return notes;
}

} // namespace crema::cli
