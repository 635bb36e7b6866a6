#include "commands/numbers.hpp"

#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <limits>

namespace crema::commands {

std::optional<long double> to_float(std::string_view text) {
  constexpr size_t length_max = 5119; // As in Redis: to_text() writes no exponents.
  if (text.empty() || text.size() > length_max || std::isspace(static_cast<unsigned char>(text.front())) != 0)
    return std::nullopt;
  std::string copy{text};
  char* end = nullptr;
  errno = 0;
  auto x = std::strtold(copy.c_str(), &end);
  auto out_of_range = errno == ERANGE && (std::isinf(x) || x == 0);
  if (end != copy.c_str() + copy.size() || out_of_range || std::isnan(x))
    return std::nullopt;
  return x;
}

std::string to_text(long double x) {
  constexpr size_t length_max = std::numeric_limits<long double>::max_exponent10 + 32;
  std::string text(length_max, '\0');
  text.resize(static_cast<size_t>(std::snprintf(text.data(), text.size(), "%.17Lf", x)));
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.')
    text.pop_back();
  return text == "-0" ? "0" : text;
}

} // namespace crema::commands
