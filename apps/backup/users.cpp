#include "apps/backup/users.hpp"

#include <algorithm>
#include <map>
#include <sstream>

namespace crema::cli {

namespace {

/// "user NAME on ~* ..." -> the name, and the words of ACL SETUSER.
std::pair<std::string, std::vector<std::string>> user_in(const std::string& line) {
  std::istringstream words{line};
  std::string user, name;
  words >> user >> name;
  std::vector<std::string> rights;
  for (std::string word; words >> word;)
    rights.push_back(std::move(word));
  return {std::move(name), std::move(rights)};
}

bool needs_no_login(const std::vector<std::string>& rights) {
  auto has = [&rights](const char* word) { return std::find(rights.begin(), rights.end(), word) != rights.end(); };
  return has("on") && has("nopass");
}

} // namespace

std::vector<std::string> restore_users(pipeline& nodes, const backup_point& point, failures& failed_ones) {
  if (point.users.empty())
    return {"the backup has no users: " + point.users_missing};
  auto told = nodes.ask({"ACL", "LIST"});
  if (!told || told->is_error()) {
    failed_ones.add("users were not restored: " + (told ? without_code(told->text) : nodes.why()));
    return {};
  }
  std::map<std::string, std::vector<std::string>> there;
  for (const auto& user : told->elements)
    there.insert(user_in(user.text));
  size_t made = 0;
  std::string kept;
  auto lines = point.users; // The default user is last: its password ends this client's access.
  std::stable_partition(lines.begin(), lines.end(), [](const auto& line) { return user_in(line).first != "default"; });
  std::vector<std::string> notes;
  for (const auto& line : lines) {
    auto [name, rights] = user_in(line);
    auto known = there.find(name);
    auto closes = known != there.end() && name == "default" && needs_no_login(known->second) && !needs_no_login(rights);
    if (known != there.end() && !closes) {
      if (known->second != rights)
        kept += (kept.empty() ? "" : ", ") + name;
      continue;
    }
    std::vector<std::string> command{"ACL", "SETUSER", name, "reset"};
    command.insert(command.end(), rights.begin(), rights.end());
    auto reply = nodes.ask(command);
    if (!reply || reply->is_error())
      failed_ones.add("user " + name + ": " + (reply ? without_code(reply->text) : nodes.why()));
    else if (closes)
      notes.emplace_back("clients now have to log in, as in the cluster that was backed up");
    else
      ++made;
  }
  if (made > 0)
    notes.push_back("users restored: " + std::to_string(made));
  if (!kept.empty())
    notes.push_back("users that are not as in the backup, and stay as they are here: " + kept +
                    " ('crema ctl password' sets a password)");
  return notes;
}

} // namespace crema::cli
