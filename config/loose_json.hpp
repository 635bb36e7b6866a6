// Reading JSON of unchecked origin, in which nothing may be as expected: what is not there, or of another kind, is
// empty.
#pragma once

#include <nlohmann/json.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace crema::config {

/// Null if there is no such field.
const nlohmann::json& field_in(const nlohmann::json& tree, const char* name);
/// The objects of a list.
std::vector<nlohmann::json> list_in(const nlohmann::json& tree, const char* name);
/// A string as it is, anything else as JSON.
std::string text_of(const nlohmann::json& value);
std::string text_in(const nlohmann::json& tree, const char* name);
std::vector<std::string> texts_in(const nlohmann::json& tree, const char* name);
/// Of a list, whatever is in it.
size_t size_in(const nlohmann::json& tree, const char* name);
/// 0 if there is no such number.
uint64_t number_in(const nlohmann::json& tree, const char* name);

} // namespace crema::config
