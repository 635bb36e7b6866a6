// Keys and values in JSON: as text if they are UTF-8, else in base64 under another name. {"key": "a"}, {"key_base64":
// "/w=="}
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace crema::gateway::http {

void put_bytes(nlohmann::ordered_json& object, const std::string& name, std::string_view bytes);
/// @returns nothing if there is neither, or both, or if it is malformed.
std::optional<std::string> get_bytes(const nlohmann::json& object, const std::string& name);
/// A word of a command: text, or {"base64": "..."}.
nlohmann::ordered_json json_of_word(const std::string& word);

std::string to_base64(std::string_view bytes);
std::optional<std::string> from_base64(const std::string& text);

} // namespace crema::gateway::http
