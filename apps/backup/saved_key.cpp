#include "apps/backup/saved_key.hpp"

#include "config/json_size.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "gateway/http/body_text.hpp"

#include <nlohmann/json.hpp>

namespace crema::cli {

namespace {

void put_saved(nlohmann::ordered_json& object, const saved_value& x) {
  gateway::http::put_bytes(object, "value", x.value);
  if (x.expires_at > 0)
    object["expires_at"] = x.expires_at;
}

bool get_saved(const nlohmann::json& object, std::vector<saved_value>& values) {
  auto value = object.is_object() ? gateway::http::get_bytes(object, "value") : std::nullopt;
  if (value)
    values.push_back({std::move(*value), config::number_in(object, "expires_at")});
  return value.has_value();
}

} // namespace

bool saved_key::has_expired_by(uint64_t ms) const {
  auto is_over = [ms](uint64_t expires_at) { return expires_at != 0 && expires_at <= ms; };
  return part ? begins_key() && ends_key() && is_over(part->expires_at)
              : !values.empty() && std::ranges::all_of(values, is_over, &saved_value::expires_at);
}

std::string to_line(const saved_key& x) {
  nlohmann::ordered_json line;
  gateway::http::put_bytes(line, "key", x.key);
  if (x.gone())
    line["gone"] = true;
  else
    line["version"] = x.version;
  if (x.part)
    put_part(line, *x.part);
  else if (x.patch)
    put_patch(line, *x.patch);
  else if (!x.record.empty())
    line["record_base64"] = gateway::http::to_base64(x.record);
  else if (x.values.size() == 1)
    put_saved(line, x.values.front());
  else
    for (const auto& value : x.values)
      put_saved(line["siblings"].emplace_back(), value);
  return exact_json_text(line) + "\n";
}

std::optional<std::string> key_at_start_of(std::string_view line) {
  auto end = line.find(R"(,"version":)"); // Within the key, a quote would be escaped.
  auto tree = end != std::string_view::npos ? parse_json(std::string{line.substr(0, end)} + "}") : nlohmann::json{};
  return tree.is_object() ? gateway::http::get_bytes(tree, "key") : std::nullopt;
}

std::optional<saved_key> saved_key_in(std::string_view line) {
  // One stream entry can have a million words, and a word in base64 is two JSON values.
  constexpr size_t depth_max = 8, values_max = 3'000'000;
  if (!json_fits(line, depth_max, values_max))
    return std::nullopt;
  auto tree = parse_json(line);
  auto key = tree.is_object() ? gateway::http::get_bytes(tree, "key") : std::nullopt;
  if (!key)
    return std::nullopt;
  saved_key x{std::move(*key), config::text_in(tree, "version"), {}};
  auto whole = x.gone() == tree.contains("gone");
  if (tree.contains("commands")) {
    auto part = part_in(tree);
    if (!part)
      return std::nullopt;
    x.part = std::move(*part);
  }
  if (tree.contains("members")) {
    x.patch = patch_in(tree);
    whole = whole && x.patch;
  }
  if (tree.contains("record_base64")) {
    x.record = gateway::http::get_bytes(tree, "record").value_or("");
    whole = whole && !x.record.empty();
  }
  if (auto siblings = tree.find("siblings"); siblings != tree.end())
    for (const auto& each : *siblings)
      whole = get_saved(each, x.values) && whole;
  else if (tree.contains("value") || tree.contains("value_base64"))
    whole = get_saved(tree, x.values) && whole;
  return whole ? std::optional{std::move(x)} : std::nullopt;
}

} // namespace crema::cli
