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
  explicit user_table(stored_users stored, std::string_view recovery_password = {},
                      const disabled_commands& disabled = {});

  /// How much a node may have missed between two tables.
  enum class gap : uint8_t {
    none,
    epochs, ///< A user may have been deleted and created again meanwhile.
    start,  ///< The node has just started, so its clients may also have logged in by outdated rules.
  };
  /// The table that follows this one. Only the users that have changed are parsed. After a gap, a user that has lost a
  /// way to log in begins a new generation.
  user_table successor(stored_users stored, gap missed) const;

  const stored_users& stored() const { return stored_; }
  /// Null: there is none of that name.
  user_ptr find(std::string_view name) const;
  /// The present form of a user of an earlier table. Null if it has been deleted since.
  user_ptr successor_of(const user& earlier) const;
  const std::map<std::string, user_ptr, std::less<>>& all() const { return by_name_; }
  /// Who has not logged in; null: that is not allowed.
  user_ptr anonymous_user() const;

  static constexpr std::string_view default_name = "default";
  static constexpr std::string_view recovery_name = "crema-recovery";
  /// What the default user may do as long as nobody has changed it.
  static constexpr std::string_view default_words = "on nopass ~* &* +@all";

private:
  user_table() = default;
  std::shared_ptr<user> parse(std::string_view name, std::string_view words) const;

  stored_users stored_;
  std::shared_ptr<const disabled_commands> disabled_;
  uint64_t generation_ = 0; // The generation that new users of this table get.
  std::map<std::string, user_ptr, std::less<>> by_name_;
  user_ptr recovery_;
};

} // namespace crema::gateway::acl
