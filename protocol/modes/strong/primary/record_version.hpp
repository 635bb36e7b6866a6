// The versions by which a backup compares stored keys and pages.
#pragma once

#include <string>
#include <string_view>

namespace crema::protocol::strong {

/// A text that changes with each write of the key or page. Empty for a record that does not decode.
std::string version_of_record(std::string_view name, std::string_view record);

} // namespace crema::protocol::strong
