#include "gateway/resp/command_keys.hpp"

#include "base/whole_number.hpp"
#include "gateway/resp/command_facts.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

std::vector<key_places> read_facts(const command& x) {
  std::vector<key_places> result;
  for (const auto& one : key_specifications(facts_of(x))) {
    auto has = [&one](std::string_view flag) {
      return std::find(one.flags.begin(), one.flags.end(), flag) != one.flags.end();
    };
    result.push_back({static_cast<size_t>(one.first), one.last, static_cast<size_t>(one.step), one.counted,
                      has("access"), has("update") || has("insert") || has("delete"), has("variable_flags")});
  }
  return result;
}

} // namespace

const std::vector<key_places>& places_of_keys(const command& x) {
  static const auto by_number = [] {
    std::vector<std::vector<key_places>> result;
    for (const auto& one : every_command())
      result.push_back(read_facts(one));
    return result;
  }();
  return by_number[number_of(x)];
}

std::pair<size_t, size_t> range_of(const key_places& x, const std::vector<std::string_view>& args) {
  if (!x.counted)
    return {x.first, x.last < 0 ? args.size() : std::min(args.size(), x.first + static_cast<size_t>(x.last) + 1)};
  auto count = protocol::to_integer(args[x.first]);
  auto fits = count && *count >= 0 && static_cast<uint64_t>(*count) <= args.size() - x.first - 1;
  return {x.first + 1, x.first + 1 + (fits ? static_cast<size_t>(*count) : 0)};
}

bool has_option_get(const std::vector<std::string_view>& args) {
  return std::any_of(args.begin() + 3, args.end(), [](auto word) { return same_word(word, "get"); });
}

} // namespace crema::gateway::resp
