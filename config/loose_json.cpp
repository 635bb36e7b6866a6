#include "config/loose_json.hpp"

#include "config/json_text.hpp"

#include <algorithm>
#include <iterator>

namespace crema::config {

const nlohmann::json& field_in(const nlohmann::json& tree, const char* name) {
  static const nlohmann::json nothing;
  auto found = tree.find(name); // Finds nothing in a value that is not an object.
  return found != tree.end() ? *found : nothing;
}

std::string text_of(const nlohmann::json& value) {
  return value.is_string() ? value.get<std::string>() : json_text(value);
}

std::vector<nlohmann::json> list_in(const nlohmann::json& tree, const char* name) {
  std::vector<nlohmann::json> objects;
  if (const auto& found = field_in(tree, name); found.is_array())
    std::copy_if(found.begin(), found.end(), std::back_inserter(objects), [](const auto& x) { return x.is_object(); });
  return objects;
}

std::string text_in(const nlohmann::json& tree, const char* name) {
  const auto& found = field_in(tree, name);
  return found.is_null() ? "" : text_of(found);
}

std::vector<std::string> texts_in(const nlohmann::json& tree, const char* name) {
  std::vector<std::string> texts;
  if (const auto& found = field_in(tree, name); found.is_array())
    std::transform(found.begin(), found.end(), std::back_inserter(texts), text_of);
  return texts;
}

size_t size_in(const nlohmann::json& tree, const char* name) {
  const auto& found = field_in(tree, name);
  return found.is_array() ? found.size() : 0;
}

uint64_t number_in(const nlohmann::json& tree, const char* name) {
  const auto& found = field_in(tree, name);
  auto is_whole = found.is_number_unsigned() || (found.is_number_integer() && found.get<int64_t>() >= 0);
  return is_whole ? found.get<uint64_t>() : 0;
}

} // namespace crema::config
