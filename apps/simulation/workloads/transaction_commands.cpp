#include "apps/simulation/workloads/transaction_commands.hpp"

#include "base/whole_number.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

constexpr size_t appended_bytes = 10; // Nine digits and a comma.

bool is_checked_key(const std::string& key) { return checked_letters.contains(key.back()); }

bool is_checked_append(const commands::arguments& command) {
  return (command[0] == "APPEND" || command[0] == "RPUSH") && is_checked_key(command[1]);
}

} // namespace

transaction_commands::transaction_commands(random_stream& random, std::string group, size_t number)
    : random_(random), group_(std::move(group)), element_(fmt::format("{:09},", number)) {}

transaction_commands::command transaction_commands::read(char letter) const {
  return letter == 'd' ? command{"LRANGE", group_ + letter, "0", "-1"} : command{"GET", group_ + letter};
}

transaction_commands::command transaction_commands::append(char letter) const {
  return {letter == 'd' ? "RPUSH" : "APPEND", group_ + letter, element_};
}

transaction_commands::command transaction_commands::read_undeclared() const {
  return {"SORT_RO", group_ + 'i', "BY", "nosort", "GET", "#", "GET", "*"};
}

std::string transaction_commands::some_of(std::string_view letters, size_t least) {
  std::string some;
  for (auto letter : letters)
    some.insert(random_.below(some.size() + 1), 1, letter);
  return some.substr(0, random_.one_in(2) ? least : random_.between(least, some.size()));
}

std::vector<transaction_commands::command> transaction_commands::wide_read() {
  std::vector<command> all;
  if (random_.one_in(3)) // Its value is omitted, unless another command needs it.
    all.push_back({"STRLEN", group_ + some_of(string_letters, 1).front()});
  if (random_.one_in(3)) {
    all.insert(random_.one_in(2) ? all.begin() : all.end(), read_undeclared());
    return all;
  }
  if (random_.one_in(2)) {
    auto& mget = all.emplace_back(1, "MGET");
    for (auto letter : some_of(string_letters, 2))
      mget.push_back(group_ + letter);
    return all;
  }
  all.insert(all.begin(), {"EXISTS", element_}); // The home is then any partition.
  for (auto letter : some_of(checked_letters, 2))
    all.push_back(read(letter));
  if (random_.one_in(8))
    all.push_back({"KEYS", group_ + '*'});
  return all;
}

std::vector<transaction_commands::command> transaction_commands::wide_write() {
  auto all = random_.one_in(2) ? wide_read() : std::vector<command>{};
  auto written = some_of(checked_letters, all.empty() ? 2 : 1);
  if (!all.empty() && !random_.one_in(3)) // A written key at home stays readable until the decision.
    all.insert(all.begin(), read(written.front()));
  for (auto letter : written)
    all.push_back(append(letter));
  if (random_.one_in(6)) {
    for (auto& x : change_index())
      all.push_back(std::move(x));
  } else if (random_.one_in(2)) {
    auto name = std::string{random_.one_in(4) ? "y" : "x"};
    auto& push = all.emplace_back(command{"RPUSH", name});
    push.resize(random_.between(3, 8), std::string(200, '.'));
    all.push_back({"PEXPIRE", name, std::to_string(random_.between(1, 4000))});
    if (random_.one_in(3))
      all.push_back({"RENAME", name, name == "x" ? "y" : "x"});
  }
  return all;
}

std::vector<transaction_commands::command> transaction_commands::change_index() {
  auto letters = some_of(string_letters, 2);
  return {{"LPUSH", group_ + 'i', group_ + letters[0], group_ + letters[1]}, {"LTRIM", group_ + 'i', "0", "1"}};
}

commands::arguments as_script(const std::vector<commands::arguments>& all, bool is_long) {
  constexpr const char* script = "local replies, i = {}, 1 while i <= #ARGV do local last = i + ARGV[i] "
                                 "replies[#replies + 1] = redis.call(unpack(ARGV, i + 1, last)) i = last + 1 end "
                                 "return replies";
  commands::arguments args{"eval", std::string{is_long ? "for _ = 1, 12000 do end " : ""} + script, "1",
                           all.front().at(1)};
  for (const auto& command : all) {
    args.push_back(std::to_string(command.size()));
    args.insert(args.end(), command.begin(), command.end());
  }
  return args;
}

std::vector<std::string> appended_keys(const std::vector<commands::arguments>& all) {
  std::vector<std::string> names;
  for (const auto& command : all)
    if (is_checked_append(command))
      names.push_back(command[1]);
  return names;
}

key_view view_of_value(const std::string& key, const commands::reply& value) {
  auto text = value.text;
  for (const auto& item : value.items)
    text += item.text;
  std::vector<size_t> writers;
  for (size_t at = 0; at < text.size(); at += appended_bytes)
    writers.push_back(protocol::parse_whole<size_t>(text.substr(at, appended_bytes - 1)).value_or(SIZE_MAX));
  return key_view::of_value(key, writers);
}

std::vector<key_view> views_in(const commands::arguments& command, const commands::reply& told) {
  const auto& name = command[0];
  const auto& items = told.items;
  if (name == "GET" || name == "LRANGE")
    return {view_of_value(command[1], told)};
  if (name == "STRLEN") {
    auto length = static_cast<size_t>(told.number) / appended_bytes;
    return {key_view{command[1], length, length}};
  }
  if (is_checked_append(command)) {
    auto before = static_cast<size_t>(told.number) / (name == "APPEND" ? appended_bytes : 1) - 1;
    return {key_view{command[1], before, before}};
  }
  std::vector<key_view> views;
  for (size_t i = 1; name == "MGET" && i < command.size(); ++i)
    views.push_back(view_of_value(command[i], items.at(i - 1)));
  for (size_t i = 0; name == "SORT_RO" && i < items.size(); i += 2)
    views.push_back(view_of_value(items[i].text, items.at(i + 1)));
  for (auto letter : name == "KEYS" ? checked_letters : "") {
    auto wanted = command[1];
    wanted.back() = letter;
    auto is_listed = any_of(items, [&wanted](const auto& x) { return x.text == wanted; });
    views.push_back(key_view::of_presence(wanted, is_listed));
  }
  return views;
}

} // namespace crema::simulation
