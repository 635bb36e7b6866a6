#include "apps/backup/target/s3_text.hpp"

#include "base/whole_number.hpp"

#include <fmt/format.h>

#include <cctype>
#include <ctime>

namespace crema::cli {

namespace {

constexpr std::pair<std::string_view, char> xml_entities[] = {
    {"amp", '&'}, {"lt", '<'}, {"gt", '>'}, {"quot", '"'}, {"apos", '\''}};

/// @param name what stands between & and ;
std::optional<std::string> decode_entity(std::string_view name) {
  for (const auto& [known, character] : xml_entities)
    if (name == known)
      return std::string{character};
  auto code = name.starts_with("#x")  ? protocol::parse_whole<uint32_t>(name.substr(2), 16)
              : name.starts_with("#") ? protocol::parse_whole<uint32_t>(name.substr(1))
                                      : std::nullopt;
  if (!code || *code > 0x10ffff)
    return std::nullopt;
  constexpr uint32_t first_bytes[] = {0, 0xc0, 0xe0, 0xf0}; // UTF-8, by the number of bytes that follow.
  auto following = *code < 0x80 ? 0 : *code < 0x800 ? 1 : *code < 0x10000 ? 2 : 3;
  std::string bytes{static_cast<char>(first_bytes[following] | *code >> 6 * following)};
  while (following-- > 0)
    bytes += static_cast<char>(0x80 | (*code >> 6 * following & 0x3f));
  return bytes;
}

} // namespace

std::string percent_encoded(std::string_view text, std::string_view kept) {
  std::string encoded;
  for (auto c : text)
    if (auto byte = static_cast<unsigned char>(c);
        std::isalnum(byte) != 0 || c == '-' || c == '.' || c == '_' || c == '~' || kept.contains(c))
      encoded += c;
    else
      encoded += fmt::format("%{:02X}", byte);
  return encoded;
}

std::vector<std::string_view> xml_elements(std::string_view xml, const std::string& name) {
  std::vector<std::string_view> found;
  auto opening = "<" + name + ">", closing = "</" + name + ">";
  for (auto begin = xml.find(opening); begin != std::string_view::npos;) {
    begin += opening.size();
    auto end = xml.find(closing, begin);
    if (end == std::string_view::npos)
      break;
    found.push_back(xml.substr(begin, end - begin));
    begin = xml.find(opening, end);
  }
  return found;
}

std::string xml_text(std::string_view xml, const std::string& name) {
  constexpr size_t entity_bytes_max = 10;
  auto found = xml_elements(xml, name);
  std::string text;
  for (auto rest = found.empty() ? "" : found.front(); !rest.empty();) {
    auto end = rest.front() == '&' ? rest.substr(0, entity_bytes_max).find(';') : std::string_view::npos;
    auto decoded = end != std::string_view::npos ? decode_entity(rest.substr(1, end - 1)) : std::nullopt;
    text += decoded.value_or(std::string{rest.front()});
    rest.remove_prefix(decoded ? end + 1 : 1);
  }
  return text;
}

std::string xml_escaped(std::string_view text) {
  std::string escaped;
  for (auto c : text)
    escaped += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string{c};
  return escaped;
}

std::optional<int64_t> seconds_of_timestamp(const std::string& text) {
  std::tm fields{};
  if (::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &fields) == nullptr)
    return std::nullopt;
  return ::timegm(&fields);
}

} // namespace crema::cli
