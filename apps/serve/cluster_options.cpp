#include "apps/serve/cluster_options.hpp"

#include "gateway/acl/passwords.hpp"
#include "gateway/acl/user_table.hpp"

namespace crema::cli::serving {

namespace {

std::string entry_of(const cluster_options::texts& all, const std::string& name) {
  auto found = all.find(name);
  return found != all.end() ? found->second : "";
}

/// The rules contain passwords, so they are hashed like one. @returns `before` if they are the same.
std::string hash_of_rules(const std::string& rules, const std::string& before) {
  if (rules.empty())
    return "";
  auto digest = gateway::acl::digest_of(rules);
  return !before.empty() && gateway::acl::fits(before, digest) ? before : gateway::acl::stored_password(digest);
}

} // namespace

cluster_options::cluster_options(texts settings, texts users, const std::string& user_rules, const serve_record& before)
    : settings_(std::move(settings)), users_(std::move(users)), before_(before),
      users_hash_(hash_of_rules(user_rules, before.users_hash)) {}

std::vector<protocol::user_change> cluster_options::changes_for(const protocol::ring& ring) const {
  std::vector<protocol::user_change> changes;
  auto want = [&](const std::string& name, const std::string& value, bool is_setting, bool has_changed) {
    auto stored = is_setting ? std::string{ring.settings.text_of(name)} : entry_of(ring.users, name);
    if (stored != value && (before_.has_served() ? has_changed : stored.empty()))
      changes.push_back({name, stored, value, is_setting});
  };
  for (const auto& [name, value] : settings_)
    want(name, value, true, value != entry_of(before_.settings, name));
  for (const auto& [name, words] : users_)
    want(name, words, false, users_hash_ != before_.users_hash);
  // A user whose line is gone is deleted. Deleting `default` would open it to everybody, and a node that starts without
  // any users has more likely lost an option.
  for (const auto& name : before_.users)
    if (!users_.empty() && users_.count(name) == 0 && name != gateway::acl::user_table::default_name)
      want(name, "", false, true);
  return changes;
}

bool cluster_options::postpone_budget() {
  return settings_.erase(protocol::setting::maxmemory) + settings_.erase(protocol::setting::maxmemory_policy) > 0;
}

cluster_options::texts cluster_options::differences_from(const protocol::ring& ring) const {
  texts differing;
  for (const auto& [name, value] : settings_)
    if (ring.settings.text_of(name) != value)
      differing[name] = value;
  return differing;
}

void cluster_options::note_in(serve_record& record) const {
  for (const auto& [name, value] : settings_)
    record.settings[name] = value;
  if (users_.empty())
    return;
  record.users_hash = users_hash_;
  record.users.clear();
  for (const auto& [name, words] : users_)
    record.users.push_back(name);
}

} // namespace crema::cli::serving
