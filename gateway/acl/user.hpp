// A client's name, its passwords, and what it may do, in the words of Redis' ACLs. Buckets are ours.
#pragma once

#include "commands/script_call.hpp"
#include "gateway/acl/disabled_commands.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace crema::gateway::acl {

using commands::key_pattern;

/// Commands, and on what they may be used.
struct selector {
  std::vector<std::string> rules; ///< "+@all", "-get": one after the other, where nothing is allowed at first.
  std::vector<bool> commands;     ///< What follows from them, by command_spec::number.
  std::vector<std::string> dbs;   ///< "+select|3": the arguments with which SELECT is allowed although it is denied.
  std::vector<key_pattern> keys;
  std::vector<std::string> channels; ///< Patterns, as all that follows.
  std::vector<std::string> buckets{"*"};

  bool has_all_keys() const;
  bool has_all_buckets() const { return buckets.size() == 1 && buckets.front() == "*"; }
  friend bool operator==(const selector& a, const selector& b) {
    return a.rules == b.rules && a.keys == b.keys && a.channels == b.channels && a.buckets == b.buckets;
  }
};

struct user {
  explicit user(std::string n) : name(std::move(n)) {}

  std::string name;
  bool enabled = false;
  bool needs_no_password = false;
  std::vector<std::string> passwords; ///< As passwords.hpp stores them.
  /// It may do what any one of these allows. The first is its own, the others came in parentheses.
  std::vector<selector> selectors{1};
  /// Denied at this node whatever the rules say, and not stored. May be null.
  std::shared_ptr<const disabled_commands> disabled;
  /// Tells this user from an earlier one of its name, whose logins have ended. It is local to the node.
  uint64_t generation = 0;

  bool is_disabled(std::string_view command) const { return disabled && disabled->has(command); }
  bool may_do_everything() const { return may_do_everything_; }
  void look_whether_everything(); ///< After changes.

private:
  bool may_do_everything_ = false;
};

/// Carries out one word of ACL SETUSER, such as ">password" or "+get". Slow if it is about a password.
/// @returns why it is refused.
std::optional<std::string> change(user& who, const std::string& word);
/// True for a rule that released versions cannot read. They would take all rights from its user.
/// @param before_0_3 false: only release 0.3.0 counts, which knows the names of all of Redis' commands.
bool is_unknown_to_released_versions(std::string_view word, bool before_0_3 = true);
/// The words of ACL SETUSER; what stands in parentheses becomes one. @returns why not.
std::variant<std::vector<std::string>, std::string> join_parentheses(const std::vector<std::string>& words);

/// The words that make a new user such a one.
std::string to_words(const user& who);
/// The reverse. What is not understood, since a newer release wrote it, allows nothing.
user from_words(std::string name, std::string_view words);

std::string words_of_commands(const selector& x);
std::string words_of_keys(const selector& x);
std::string words_of_channels(const selector& x);
std::string words_of_buckets(const selector& x);

} // namespace crema::gateway::acl
