// The text formats of the S3 API: percent-encoding, times, and as much of XML as its replies use. Their elements have
// no attributes below the root, and none contains an element of its own name.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::cli {

/// As Signature Version 4 wants it: everything is encoded but letters, digits, "-._~" and the characters of `kept`.
std::string percent_encoded(std::string_view text, std::string_view kept = "");

/// The raw contents of all elements with this name.
std::vector<std::string_view> xml_elements(std::string_view xml, const std::string& name);
/// The decoded text of the first such element; empty if there is none.
std::string xml_text(std::string_view xml, const std::string& name);
std::string xml_escaped(std::string_view text);

/// The seconds since 1970 of "2026-12-21T05:20:11.000Z".
std::optional<int64_t> seconds_of_timestamp(const std::string& text);

} // namespace crema::cli
