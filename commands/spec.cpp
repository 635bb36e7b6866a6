#include "commands/spec.hpp"

#include "base/text.hpp"
#include "commands/value_condition.hpp"

namespace crema::commands {

namespace {

std::vector<std::string_view> names_of_bits(uint64_t bits, std::initializer_list<std::string_view> names) {
  std::vector<std::string_view> set;
  for (auto name : names) {
    if ((bits & 1) != 0)
      set.push_back(name);
    bits >>= 1;
  }
  return set;
}

} // namespace

std::vector<std::string_view> command_spec::flag_names() const {
  auto names = names_of_bits(flags, {"write", "readonly", "denyoom", "admin", "pubsub", "noscript", "blocking",
                                     "loading", "stale", "skip_monitor", "skip_slowlog", "fast", "no_auth",
                                     "no_mandatory_keys", "movablekeys", "allow_busy"});
  for (auto name : names_of_bits(flags / flag::no_async_loading, {"no_async_loading", "no_multi"}))
    names.push_back(name);
  return names;
}

bool command_spec::is_in(std::string_view acl_category) const {
  const std::pair<std::string_view, bool> implied[] = {{"read", has(flag::readonly) && !has(flag::runs_script)},
                                                       {"write", has(flag::write)},
                                                       {"pubsub", has(flag::pubsub)},
                                                       {"admin", has(flag::admin)},
                                                       {"blocking", has(flag::blocking)},
                                                       {"fast", has(flag::fast)},
                                                       {"slow", !has(flag::fast)},
                                                       {"dangerous", has(flag::admin | flag::dangerous)}};
  for (auto [implied_name, applies] : implied)
    if (applies && acl_category == implied_name)
      return true;
  auto own = split(category);
  return contains(own, acl_category);
}

std::vector<std::string_view> command_spec::categories() const {
  std::vector<std::string_view> own;
  for (auto x : all_categories())
    if (is_in(x))
      own.push_back(x);
  return own;
}

std::string command_spec::help_line() const {
  auto line = to_upper(name);
  std::replace(line.begin(), line.end(), '|', ' ');
  return line.append(": ").append(summary);
}

unsigned actual_use(unsigned use, const std::vector<std::string_view>& args) {
  if ((use & key_use::variable) == 0)
    return use;
  if ((use & key_use::deletes) != 0)
    return args.size() > 2 ? key_use::delete_from : key_use::remove_key;
  auto compares = false;
  for (size_t i = 3; i < args.size(); ++i) {
    if (iequals(args[i], "get"))
      return key_use::modify;
    compares = compares || value_condition::named(args[i]);
  }
  return compares ? key_use::modify_blindly : key_use::replace_value;
}

std::vector<std::string_view> key_flag_names(unsigned use) {
  return names_of_bits(use,
                       {"RO", "RW", "OW", "RM", "access", "update", "insert", "delete", "variable_flags", "not_key"});
}

const std::vector<std::string_view>& all_categories() {
  static const std::vector<std::string_view> all{
      "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
      "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
      "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};
  return all;
}

} // namespace crema::commands
