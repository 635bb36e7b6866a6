#include "commands/script_call.hpp"

#include "base/text.hpp"
#include "commands/table.hpp"

#include <array>

namespace crema::commands {

namespace {

/// By script_call: two for each reach.
constexpr std::array<std::string_view, 6> script_names{"eval",        "eval_ro", "kv.named",
                                                       "kv.named_ro", "kv.eval", "kv.eval_ro"};

} // namespace

std::string name_of(const script_call& x) {
  std::string name{script_names[2 * static_cast<size_t>(x.keys) + (x.read_only ? 1 : 0)]};
  if (x.denied.empty() && x.function.empty())
    return name;
  name += ' ';
  for (const auto& command : x.denied)
    name.append(command).append(",");
  return name + ' ' + x.function;
}

std::optional<script_call> script_call_of(std::string_view name) {
  auto first_word = name.substr(0, name.find(' '));
  for (size_t i = 0; i < script_names.size(); ++i) {
    if (!iequals(first_word, script_names[i]))
      continue;
    auto parts = split(name);
    parts.resize(3);
    auto denied = split(parts[1], ',');
    return script_call{
        static_cast<script_call::reach>(i / 2), i % 2 == 1, {denied.begin(), denied.end()}, std::string{parts[2]}};
  }
  return std::nullopt;
}

result<size_t> script_key_count(std::string_view count, size_t arguments_count) {
  CREMA_TRY(auto keys, parse_integer(count));
  if (keys < 0)
    return fail("ERR Number of keys can't be negative");
  if (static_cast<uint64_t>(keys) > arguments_count - 3)
    return fail("ERR Number of keys can't be greater than number of args");
  return static_cast<size_t>(keys);
}

} // namespace crema::commands
