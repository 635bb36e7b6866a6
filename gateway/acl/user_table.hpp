// All users, as the cluster has agreed on them.
#pragma once

#include "gateway/acl/user.hpp"

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace crema::gateway::acl {

using user_ptr = std::shared_ptr<const user>;
/// As they are stored: by name, to_words().
using stored_users = std::map<std::string, std::string>;

class user_table {
public:
  /// @param recovery_password if not empty, of a user with all rights who is neither stored nor listed by all().
  explicit user_table(const stored_users& stored, std::string_view recovery_password = {},
                      const disabled_commands& disabled = {});

  /// Null: there is none of that name.
  user_ptr find(std::string_view name) const;
  const std::map<std::string, user_ptr, std::less<>>& all() const { return by_name_; }
  /// Who has not logged in; null: that is not allowed.
  user_ptr anonymous_user() const;

  static constexpr std::string_view default_name = "default";
  static constexpr std::string_view recovery_name = "crema-recovery";
  /// What the default user may do as long as nobody has changed it.
  static constexpr std::string_view default_words = "on nopass ~* &* +@all";

private:
  std::map<std::string, user_ptr, std::less<>> by_name_;
  user_ptr recovery_;
};

} // namespace crema::gateway::acl
