#include "gateway/acl/user_table.hpp"

#include "base/containers.hpp"
#include "gateway/acl/passwords.hpp"

namespace crema::gateway::acl {

namespace {

/// True if `now` accepts every login that `before` did. Passwords are salted, so one that was set again differs.
bool keeps_logins(const user& before, const user& now) {
  auto is_kept = [&now](const std::string& x) { return contains(now.passwords, x); };
  if (before.enabled && !now.enabled)
    return false;
  return now.needs_no_password || (!before.needs_no_password && all_of(before.passwords, is_kept));
}

} // namespace

user_table::user_table(stored_users stored, std::string_view recovery_password, const disabled_commands& disabled)
    : stored_(std::move(stored)), disabled_(std::make_shared<const disabled_commands>(disabled)) {
  if (!recovery_password.empty())
    recovery_ = parse(recovery_name, "on #" + digest_of(recovery_password) + " ~* &* +@all");
  by_name_[std::string{default_name}] = parse(default_name, default_words);
  for (const auto& [name, words] : stored_)
    by_name_[name] = parse(name, words);
}

std::shared_ptr<user> user_table::parse(std::string_view name, std::string_view words) const {
  auto who = std::make_shared<user>(from_words(std::string{name}, words));
  who->disabled = disabled_;
  who->generation = generation_;
  return who;
}

user_table user_table::successor(stored_users stored, gap missed) const {
  user_table next;
  next.stored_ = std::move(stored);
  next.disabled_ = disabled_;
  next.generation_ = generation_ + 1;
  next.recovery_ = recovery_;
  auto follow = [&](const std::string& name, const std::string& words) -> user_ptr {
    auto before = by_name_.find(name);
    if (auto known = stored_.find(name); known != stored_.end() && known->second == words)
      return before->second;
    auto who = next.parse(name, words);
    // A CLIENT KILL may have been missed with the epochs. The first password of a cluster locks nobody out.
    auto was_open = name == default_name && before != by_name_.end() && before->second->needs_no_password;
    auto is_in_doubt = missed == gap::start || (missed == gap::epochs && !was_open);
    if (before != by_name_.end() && (!is_in_doubt || keeps_logins(*before->second, *who)))
      who->generation = before->second->generation;
    return who;
  };
  for (const auto& [name, words] : next.stored_)
    next.by_name_.emplace_hint(next.by_name_.end(), name, follow(name, words));
  if (std::string name{default_name}; !next.stored_.contains(name))
    next.by_name_[name] = follow(name, std::string{default_words});
  return next;
}

user_ptr user_table::successor_of(const user& earlier) const {
  auto now = find(earlier.name);
  return now != nullptr && now->generation == earlier.generation ? now : nullptr;
}

user_ptr user_table::find(std::string_view name) const {
  if (recovery_ && name == recovery_name)
    return recovery_;
  auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second;
}

user_ptr user_table::anonymous_user() const {
  auto first = find(default_name);
  return first->enabled && first->needs_no_password ? first : nullptr;
}

} // namespace crema::gateway::acl
