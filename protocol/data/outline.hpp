// An outline is an object in which each value is replaced by its size. It serves requests that need only a key's
// existence, length or expiry, and writes that read first. Dots, times and `seen` are unchanged, so outlines can be
// joined like objects, and have the digest of the full object.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol {

/// @returns nothing if `object` is empty or malformed.
std::optional<std::string> outline(std::string_view object);
/// Decodes the size that replaces a value in an outline. @returns nothing if it is malformed.
std::optional<uint64_t> size_in_outline(std::string_view value);

} // namespace crema::protocol
