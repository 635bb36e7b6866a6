// Words of commands.
#include "gateway/resp/commands.hpp"

#include <algorithm>

namespace crema::gateway::resp {

bool same_word(std::string_view a, std::string_view lowered) {
  return a.size() == lowered.size() &&
         std::equal(a.begin(), a.end(), lowered.begin(), [](char x, char y) { return lower(x) == y; });
}

std::string to_lower(std::string_view text) {
  std::string result(text);
  std::transform(result.begin(), result.end(), result.begin(), lower);
  return result;
}

std::string to_upper(std::string_view text) {
  std::string result(text);
  for (auto& x : result)
    x = static_cast<char>(x >= 'a' && x <= 'z' ? x - 'a' + 'A' : x);
  return result;
}

} // namespace crema::gateway::resp
