#include "gateway/acl/user_table.hpp"

#include "gateway/acl/passwords.hpp"

namespace crema::gateway::acl {

user_table::user_table(const stored_users& stored, std::string_view recovery_password,
                       const disabled_commands& disabled) {
  auto make = [shared = std::make_shared<const disabled_commands>(disabled)](std::string_view name,
                                                                             std::string_view words) {
    auto who = std::make_shared<user>(from_words(std::string{name}, words));
    who->disabled = shared;
    return who;
  };
  if (!recovery_password.empty())
    recovery_ = make(recovery_name, "on #" + digest_of(recovery_password) + " ~* &* +@all");
  by_name_[std::string{default_name}] = make(default_name, default_words);
  for (const auto& [name, words] : stored)
    by_name_[name] = make(name, words);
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
