// Draws requests across partitions, and reads their replies for a serial_history. A group's keys have one prefix and no
// hash tag, and end in a letter:
//
//   a, b, c   strings to which requests append their numbers
//   d         a list with such elements
//   i         a list of names of those strings, through which SORT reads keys that are not declared
//
// All groups share the lists x and y, which are renamed and expire amid the locks. Only the page audit checks them.
#pragma once

#include "apps/simulation/checkers/serial_history.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::simulation {

constexpr std::string_view checked_letters = "abcd", string_letters = "abc";

class transaction_commands {
public:
  using command = commands::arguments;

  /// @param number of the request in the history.
  transaction_commands(random_stream& random, std::string group, size_t number);

  command read(char letter) const;
  command append(char letter) const;
  std::vector<command> wide_read();
  /// All reads come before the appends.
  std::vector<command> wide_write();
  /// Lets the list i name two of the strings.
  std::vector<command> change_index();
  /// At least `least` of the letters, in random order.
  std::string some_of(std::string_view letters, size_t least);

private:
  command read_undeclared() const;

  random_stream& random_;
  std::string group_, element_;
};

/// A script that runs the commands and returns their replies. It declares only the first key of the first one.
/// @param is_long it has too many instructions to run inline.
commands::arguments as_script(const std::vector<commands::arguments>& all, bool is_long);
/// The checked keys that these commands append to.
std::vector<std::string> appended_keys(const std::vector<commands::arguments>& all);
/// The observations of checked keys in a command's reply.
std::vector<key_view> views_in(const commands::arguments& command, const commands::reply& told);
/// @param value a string, a list of elements, or nil.
key_view view_of_value(const std::string& key, const commands::reply& value);

} // namespace crema::simulation
