#include "apps/backup/member_patch.hpp"

#include "config/loose_json.hpp"
#include "gateway/http/body_text.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <xxhash.h>

#include <algorithm>
#include <array>

namespace crema::cli {

namespace {

constexpr std::array<std::string_view, 3> patched_types{"hash", "set", "zset"};

} // namespace

member_patch member_patch::take_some() {
  constexpr size_t member_overhead_bytes = 80;
  member_patch some{type, expires_at};
  for (size_t weight = 0; !members.empty() && weight < transaction_weight_max;) {
    auto one = members.extract(members.begin());
    weight += member_overhead_bytes + one.key().size() + one.mapped().value_or("").size();
    some.members.insert(some.members.end(), std::move(one));
  }
  return some;
}

void member_patch::remove_from(collection_part& base) const {
  size_t width = type == "set" ? 1 : 2, name_at = type == "zset" ? 1 : 0;
  for (auto& words : base.commands) {
    command_words kept{std::move(words.front())};
    for (size_t first = 1; first + width <= words.size(); first += width)
      for (size_t i = 0, count = members.contains(words[first + name_at]) ? 0 : width; i < count; ++i)
        kept.push_back(std::move(words[first + i]));
    words = std::move(kept);
  }
  std::erase_if(base.commands, [](const command_words& words) { return words.size() == 1; });
}

command_words member_patch::command() const {
  command_words words{type == "hash" ? "hset" : type == "zset" ? "zadd" : "sadd"};
  for (const auto& [name, value] : members) {
    if (value && type == "zset")
      words.push_back(*value);
    if (value)
      words.push_back(name);
    if (value && type == "hash")
      words.push_back(*value);
  }
  return words.size() > 1 ? words : command_words{};
}

void put_patch(nlohmann::ordered_json& line, const member_patch& x) {
  line["type"] = x.type;
  if (x.expires_at > 0)
    line["expires_at"] = x.expires_at;
  auto& members = line["members"] = nlohmann::ordered_json::array();
  for (const auto& [name, value] : x.members) {
    auto& words = members.emplace_back();
    words.push_back(gateway::http::json_of_word(name));
    if (value)
      words.push_back(gateway::http::json_of_word(*value));
  }
}

std::optional<member_patch> patch_in(const nlohmann::json& line) {
  member_patch x{config::text_in(line, "type"), config::number_in(line, "expires_at")};
  const auto& members = config::field_in(line, "members");
  if (!members.is_array() || !std::ranges::contains(patched_types, x.type))
    return std::nullopt;
  for (const auto& member : members) {
    auto words = words_in(member);
    if (!words || words->size() > 2)
      return std::nullopt;
    x.members[words->front()] = words->size() == 2 ? std::optional{words->back()} : std::nullopt;
  }
  return x;
}

std::string patch_bases::id_of(std::string_view key, std::string_view type) {
  auto seed = XXH3_64bits(type.data(), type.size());
  return fmt::format("{:016x}", XXH3_64bits_withSeed(key.data(), key.size(), seed));
}

void patch_bases::add(std::string_view key, std::string_view type, uint64_t size) {
  bytes[id_of(key, type)] = size;
  if (bytes.size() > count_max)
    bytes.erase(std::ranges::min_element(bytes, {}, [](const auto& x) { return x.second; }));
}

void patch_bases::remove(std::string_view key) {
  for (size_t i = 0; i < patched_types.size() && !bytes.empty(); ++i)
    bytes.erase(id_of(key, patched_types.at(i)));
}

} // namespace crema::cli
