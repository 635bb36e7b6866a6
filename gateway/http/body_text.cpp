#include "gateway/http/body_text.hpp"

#include <nlohmann/json.hpp>
#include <openssl/evp.h>

#include <algorithm>

namespace crema::gateway::http {

namespace {

constexpr const char* suffix = "_base64";

/// As RFC 3629 has it: shortest forms, no surrogates.
bool is_utf8(std::string_view text) {
  for (size_t i = 0; i < text.size();) {
    auto first = static_cast<unsigned char>(text[i++]);
    if (first < 0x80)
      continue;
    auto more = first >= 0xF0 ? 3U : first >= 0xE0 ? 2U : 1U;
    if (first < 0xC2 || first > 0xF4 || text.size() - i < more)
      return false;
    auto second = static_cast<unsigned char>(text[i]);
    auto low = first == 0xE0 ? 0xA0U : first == 0xF0 ? 0x90U : 0x80U;
    auto high = first == 0xED ? 0x9FU : first == 0xF4 ? 0x8FU : 0xBFU;
    if (second < low || second > high)
      return false;
    for (++i; --more > 0; ++i)
      if ((static_cast<unsigned char>(text[i]) & 0xC0U) != 0x80U)
        return false;
  }
  return true;
}

} // namespace

nlohmann::ordered_json json_of_word(const std::string& word) {
  return is_utf8(word) ? nlohmann::ordered_json(word) : nlohmann::ordered_json{{"base64", to_base64(word)}};
}

std::optional<std::string> from_base64(const std::string& text) {
  auto padding = static_cast<size_t>(
      std::count(text.end() - std::min<std::ptrdiff_t>(2, std::distance(text.begin(), text.end())), text.end(), '='));
  std::string bytes(text.size() / 4 * 3, '\0');
  auto size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                              reinterpret_cast<const unsigned char*>(text.data()), static_cast<int>(text.size()));
  if (size < static_cast<int>(padding))
    return std::nullopt;
  bytes.resize(static_cast<size_t>(size) - padding);
  return to_base64(bytes) == text ? std::optional{std::move(bytes)} : std::nullopt; // OpenSSL skips some mistakes.
}

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0'); // OpenSSL ends it with a NUL.
  auto size = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                              reinterpret_cast<const unsigned char*>(bytes.data()), static_cast<int>(bytes.size()));
  text.resize(static_cast<size_t>(size));
  return text;
}

void put_bytes(nlohmann::ordered_json& object, const std::string& name, std::string_view bytes) {
  if (is_utf8(bytes))
    object[name] = bytes;
  else
    object[name + suffix] = to_base64(bytes);
}

std::optional<std::string> get_bytes(const nlohmann::json& object, const std::string& name) {
  auto plain = object.find(name), encoded = object.find(name + suffix);
  if ((plain == object.end()) == (encoded == object.end()))
    return std::nullopt;
  const auto& found = plain != object.end() ? *plain : *encoded;
  if (!found.is_string())
    return std::nullopt;
  return plain != object.end() ? found.get<std::string>() : from_base64(found.get_ref<const std::string&>());
}

} // namespace crema::gateway::http
