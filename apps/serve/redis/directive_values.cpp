#include "apps/serve/redis/directive_values.hpp"

#include "base/byte_size.hpp"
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
  CREMA_TRY(auto text, text_value(x));
  if (auto bytes = parse_byte_size(text))
    return *bytes;
  return x.wrong(fmt::format("{} is not a size (allowed: {})", config::quoted(text), byte_size_allowed));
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
