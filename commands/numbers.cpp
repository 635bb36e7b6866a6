#include "commands/numbers.hpp"

#include <cctype>
#include <cerrno>
#include <charconv>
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

std::optional<double> to_double(std::string_view text) {
  if (text.empty() || std::isspace(static_cast<unsigned char>(text.front())) != 0)
    return std::nullopt;
  std::string copy{text};
  char* end = nullptr;
  errno = 0;
  auto x = std::strtod(copy.c_str(), &end);
  auto out_of_range = errno == ERANGE && (std::isinf(x) || x == 0);
  return end != copy.c_str() + copy.size() || out_of_range || std::isnan(x) ? std::nullopt : std::optional{x};
}

result<double> parse_double(std::string_view text, std::string_view error) {
  if (auto x = to_double(text))
    return *x;
  return fail("ERR " + std::string{error});
}

std::string double_text(double x) {
  char digits[32];
  return {digits, std::to_chars(digits, digits + sizeof digits, x, std::chars_format::general, 17).ptr};
}

rank_range ranks_between(int64_t first, int64_t last, uint64_t size) {
  auto count = static_cast<int64_t>(size);
  first = std::max<int64_t>(first < 0 ? first + count : first, 0);
  last = std::min(last < 0 ? last + count : last, count - 1);
  return first > last ? rank_range{} : rank_range{static_cast<uint64_t>(first), static_cast<uint64_t>(last) + 1};
}

} // namespace crema::commands
