// Numbers in values and arguments, read and written as Redis does.
#pragma once

#include "base/whole_number.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol::strong {

using protocol::to_integer;
std::optional<long double> to_float(std::string_view text);
/// With 17 digits after the point at most, and without an exponent.
std::string to_text(long double x);

} // namespace crema::protocol::strong
