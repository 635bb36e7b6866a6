// An ACL file of Redis, as one change of the cluster's users:
//
//   user default off
//   user ops on >password ~* &* +@all
#pragma once

#include "base/result.hpp"
#include "gateway/acl/user_table.hpp"
#include "protocol/topology/topology_change.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::acl {

constexpr size_t file_bytes_max = size_t{1} << 20; ///< The limit of all users together.

/// The users of a file.
struct defined_users {
  std::map<std::string, std::vector<std::string>> rules; ///< By name. They contain the passwords.
  stored_users stored;

  /// Slow. @param words the name and the rules. @param all_channels the user begins with the right to all channels.
  /// @param now users whose hashes are reused.
  result<void> add(const std::vector<std::string>& words, bool all_channels, const stored_users& now);
};

/// A new user with these rules, as it is stored. Equals `known` if the rules mean that stored user. Slow.
result<std::string> define_user(const std::string& name, std::vector<std::string> rules, std::string_view known);

struct load_options {
  bool drops_others = false;        ///< Users that the file does not name are deleted, except for the default user.
  bool certificates_log_in = false; ///< A user needs no password to log in.
  bool all_channels = false;        ///< As for defined_users::add().
};

/// The changes that give each user of the file exactly its rules there; none if nothing differs. Slow: it hashes the
/// passwords. Fails if a line is wrong, or if no administrator would be left. The error has no code.
/// @param read if not null, receives the users of the file.
result<std::vector<protocol::user_change>> load_users(const stored_users& now, std::string_view text, load_options how,
                                                      defined_users* read = nullptr);

/// True if the user can log in and run ACL SETUSER, and so can get all other rights.
bool is_administrator(const user& who, bool certificates_log_in);
bool has_administrator(const user_table& users, bool certificates_log_in);
constexpr std::string_view no_administrator =
    "nobody could administer the cluster afterwards, so nothing was changed: one user must be on, able to log in, and "
    "allowed to run ACL SETUSER";

bool is_user_name(std::string_view name);
/// Applies the words of ACL SETUSER. @returns the user as it is stored. The error has no code.
result<std::string> with_rules(user who, const std::vector<std::string>& words);

} // namespace crema::gateway::acl
