#include "commands/script_call.hpp"

#include "base/hex.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "commands/table.hpp"

#include <array>

namespace crema::commands {

namespace {

/// By script_call: two for each reach.
constexpr std::array<std::string_view, 6> script_names{"eval",        "eval_ro", "kv.named",
                                                       "kv.named_ro", "kv.eval", "kv.eval_ro"};

std::optional<std::string> from_hex(std::string_view digits) {
  constexpr int base = 16;
  std::string text;
  for (size_t i = 0; i < digits.size(); i += 2) {
    auto byte = protocol::parse_whole<uint8_t>(digits.substr(i, 2), base);
    if (!byte)
      return std::nullopt;
    text += static_cast<char>(*byte);
  }
  return text;
}

} // namespace

bool key_pattern::grants(unsigned use) const {
  using namespace key_use;
  return (reads || (use & accesses) == 0) && (writes || (use & (updates | inserts | deletes)) == 0);
}

/// The mark, "r" or "-", "w" or "-", and the text in hexadecimal digits.
std::string entry_of_pattern(const key_pattern& x) {
  return std::string{script_call::pattern_mark, x.reads ? 'r' : '-', x.writes ? 'w' : '-'} + hex_of(x.text);
}

std::optional<key_pattern> pattern_in(std::string_view entry) {
  constexpr size_t head = 3;
  if (entry.size() < head || entry[0] != script_call::pattern_mark)
    return std::nullopt;
  return from_hex(entry.substr(head)).transform([entry](std::string text) {
    return key_pattern{std::move(text), entry[1] == 'r', entry[2] == 'w'};
  });
}

std::string entry_of_channel(std::string_view pattern) { return script_call::channel_mark + hex_of(pattern); }

std::optional<std::string> channel_in(std::string_view entry) {
  return entry.starts_with(script_call::channel_mark) ? from_hex(entry.substr(1)) : std::nullopt;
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
