#include "apps/serve/redis/directive_values.hpp"

#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "config/json_reader.hpp"

#include <fmt/format.h>

namespace crema::cli::serving {

result<std::string> text_value(const directive& x) {
  if (x.values.size() != 1)
    return x.wrong(fmt::format("needs one value, and has {}", x.values.size()));
  return x.values.front();
}

result<bool> yes_or_no(const directive& x) {
  CREMA_TRY(auto word, choice_value(x, {{"yes", "yes"}, {"no", "no"}}));
  return word == "yes";
}

result<int64_t> number_value(const directive& x, int64_t min, int64_t max) {
  CREMA_TRY(auto text, text_value(x));
  auto number = protocol::to_integer(text);
  if (!number || *number < min || *number > max)
    return x.wrong(fmt::format("{} is not a number from {} to {}", config::quoted(text), min, max));
  return *number;
}

result<uint64_t> bytes_value(const directive& x) {
  constexpr std::pair<std::string_view, uint64_t> units[] = {
      {"", 1},         {"b", 1},           {"k", 1000},         {"kb", 1024},
      {"m", 1000'000}, {"mb", 1024 << 10}, {"g", 1000'000'000}, {"gb", 1024 << 20}};
  CREMA_TRY(auto text, text_value(x));
  auto digits = std::min(text.find_first_not_of("0123456789"), text.size());
  auto count = protocol::parse_whole<uint64_t>(text.substr(0, digits));
  for (auto [unit, bytes] : units)
    if (count && iequals(text.substr(digits), unit) && *count <= UINT64_MAX / bytes)
      return *count * bytes;
  return x.wrong(config::quoted(text) +
                 " is not a size (allowed: a whole number, alone or with k, kb, m, mb, g or gb)");
}

result<std::string> choice_value(const directive& x,
                                 std::initializer_list<std::pair<const char*, const char*>> choices) {
  CREMA_TRY(auto text, text_value(x));
  for (auto [word, translation] : choices)
    if (iequals(text, word))
      return translation;
  return x.wrong(fmt::format("{} is unknown (allowed: {})", config::quoted(text),
                             joined(choices, ", ", [](const auto& choice) { return choice.first; })));
}

} // namespace crema::cli::serving
