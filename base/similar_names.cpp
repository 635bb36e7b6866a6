#include "base/similar_names.hpp"

#include "base/printable.hpp"
#include "base/text.hpp"

namespace crema {

namespace {

bool is_small_letter(char c) { return c >= 'a' && c <= 'z'; }
bool is_numeral(char c) { return c >= '0' && c <= '9'; }

/// A separator between two numbers stays, because 10.0.1.11 is not 10.0.11.1.
std::string essence_of(std::string_view name) {
  std::string essence;
  for (size_t i = 0; i < name.size(); ++i)
    if (!std::string_view{"-_.: "}.contains(name[i]))
      essence += to_lower(name[i]);
    else if (i > 0 && i + 1 < name.size() && is_numeral(name[i - 1]) && is_numeral(name[i + 1]))
      essence += '-';
  return essence;
}

/// A slip adds or replaces a letter, or swaps two.
/// @pre Both are in lower case, and `longer` is not the shorter one.
bool differ_by_slip(std::string_view longer, std::string_view other) {
  constexpr size_t letters_min = 4;
  auto first = std::mismatch(other.begin(), other.end(), longer.begin());
  auto at = static_cast<size_t>(first.first - other.begin());
  if (longer.size() - other.size() > 1 || at == longer.size() || !is_small_letter(longer[at]))
    return false;
  auto begin = at, end = at;
  while (begin > 0 && is_small_letter(longer[begin - 1]))
    --begin;
  while (end < longer.size() && is_small_letter(longer[end]))
    ++end;
  if (end - begin < letters_min)
    return false;
  if (longer.size() > other.size())
    return longer.substr(at + 1) == other.substr(at);
  if (at + 1 == end) // The last letter may count a series, as in zonea and zoneb.
    return false;
  auto same_from = at + (longer[at] == other[at + 1] && longer[at + 1] == other[at] ? 2 : 1);
  return longer.substr(same_from) == other.substr(same_from);
}

/// The forms in which a name is compared.
struct compared_name {
  explicit compared_name(std::string_view name) : text(name), lower(to_lower(name)), essence(essence_of(name)) {}

  bool nearly_equals(const compared_name& x) const {
    if (essence == x.essence)
      return text != x.text;
    return lower.size() < x.lower.size() ? differ_by_slip(x.lower, lower) : differ_by_slip(lower, x.lower);
  }

  std::string_view text;
  std::string lower, essence;
};

} // namespace

bool are_nearly_equal(std::string_view a, std::string_view b) {
  return compared_name{a}.nearly_equals(compared_name{b});
}

std::vector<std::string> similar_name_warnings(std::string_view kind, const name_set& before, const name_set& after) {
  constexpr size_t warnings_max = 10;
  std::vector<compared_name> known, added;
  for (const auto& name : after)
    (before.contains(name) ? known : added).emplace_back(name);
  std::vector<std::string> warnings;
  for (auto x = added.begin(); x != added.end() && warnings.size() < warnings_max; ++x) {
    auto other = std::find_if(known.begin(), known.end(), [&x](const auto& y) { return x->nearly_equals(y); });
    if (other != known.end())
      warnings.push_back(std::string{kind} + " \"" + printable(x->text) + "\" nearly equals \"" +
                         printable(other->text) + "\", but they are two " + std::string{kind} +
                         "s: check the spelling");
    known.push_back(std::move(*x));
  }
  return warnings;
}

} // namespace crema
