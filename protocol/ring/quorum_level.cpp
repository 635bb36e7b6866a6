#include "protocol/ring/quorum_level.hpp"

#include <algorithm>
#include <charconv>

namespace crema::protocol {

namespace {

bool iequals(std::string_view text, std::string_view lower_case) {
  auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; };
  return std::equal(text.begin(), text.end(), lower_case.begin(), lower_case.end(),
                    [&](char x, char y) { return lower(x) == y; });
}

} // namespace

std::optional<quorum_level> quorum_level::parse(std::string_view text) {
  if (iequals(text, "one"))
    return quorum_level{kind::one, 0};
  if (iequals(text, "quorum"))
    return quorum_level{kind::quorum, 0};
  if (iequals(text, "all"))
    return quorum_level{kind::all, 0};
  if (iequals(text, "local"))
    return quorum_level{kind::local, 0};
  uint32_t number = 0;
  const auto* end = text.data() + text.size();
  auto [stopped, error] = std::from_chars(text.data(), end, number);                // No sign, no blanks,
  if (error != std::errc{} || stopped != end || number == 0 || text.front() == '0') // no leading zeros.
    return std::nullopt;
  return quorum_level{kind::number, number};
}

std::optional<quorum_level> quorum_level::parse_for_owners(std::string_view text) {
  return text == "0" ? quorum_level{kind::number, 0} : parse(text);
}

std::string quorum_level::text() const {
  constexpr const char* words[] = {"default", "one", "quorum", "all", "", "local"}; // By kind.
  return level == kind::number ? std::to_string(count) : words[static_cast<size_t>(level)];
}

std::optional<uint32_t> quorum_level::resolve(uint32_t n, uint32_t fallback) const {
  switch (level) {
  case kind::bucket_default:
    return fallback;
  case kind::one:
    return 1;
  case kind::quorum:
  case kind::local:
    return n / 2 + 1;
  case kind::all:
    return n;
  case kind::number:
    break;
  }
  return count <= n ? std::optional(count) : std::nullopt;
}

} // namespace crema::protocol
