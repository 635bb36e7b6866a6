#include "protocol/data/vnode_losses.hpp"

#include "base/printable.hpp"
#include "base/text.hpp"

namespace crema::protocol {

std::string keys_in_words(const key_ranges& lost, const key_remnants& remnants) {
  constexpr size_t named_max = 3, key_bytes = 60;
  auto shown = [](const std::string& point) { // The bounds come from halving, which leaves a tail of these bytes.
    auto key = point.substr(1, key_bytes);
    return '"' + printable(key.substr(0, key.find_last_not_of(std::string_view{"\0\xff", 2}) + 1)) + '"';
  };
  auto in_words = [&](const std::string& first, const std::string& end) {
    if (end == first + '\0')
      return (remnants.contains(first.substr(1)) ? "some members of the key " : "the key ") + shown(first);
    return "the keys from " + shown(first) + (end.front() == key_tag ? " to " + shown(end) : " on");
  };
  auto keys = lost.common_with(all_points(key_tag));
  std::vector<std::string> parts;
  for (auto x = keys.begin(); x != keys.end() && parts.size() < named_max; ++x)
    parts.push_back(in_words(x->first, x->second));
  if (keys.size() > named_max) // The report must bound all ranges, or the operator would not know where to look.
    parts.push_back(std::to_string(keys.size() - named_max) + " more ranges within " +
                    in_words(std::next(keys.begin(), named_max)->first, std::prev(keys.end())->second));
  if (!(keys == lost))
    parts.emplace_back("pages of collections");
  return joined(parts);
}

} // namespace crema::protocol
