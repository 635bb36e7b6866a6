#include "commands/script_call.hpp"

#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "commands/table.hpp"

#include <array>

namespace crema::commands {

namespace {

/// By script_call: two for each reach.
constexpr std::array<std::string_view, 6> script_names{"eval",        "eval_ro", "kv.named",
                                                       "kv.named_ro", "kv.eval", "kv.eval_ro"};

} // namespace

/// The mark, "r" or "-", "w" or "-", and the text in hexadecimal digits.
std::string entry_of_pattern(const script_pattern& x) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string entry{script_call::pattern_mark, x.reads ? 'r' : '-', x.writes ? 'w' : '-'};
  for (auto c : x.text)
    entry += {digits[static_cast<uint8_t>(c) / 16], digits[static_cast<uint8_t>(c) % 16]};
  return entry;
}

std::optional<script_pattern> pattern_in(std::string_view entry) {
  constexpr size_t head = 3;
  if (entry.size() < head || entry[0] != script_call::pattern_mark)
    return std::nullopt;
  script_pattern x{{}, entry[1] == 'r', entry[2] == 'w'};
  for (auto i = head; i < entry.size(); i += 2) {
    auto byte = protocol::parse_whole<uint8_t>(entry.substr(i, 2), 16);
    if (!byte)
      return std::nullopt;
    x.text += static_cast<char>(*byte);
  }
  return x;
}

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
