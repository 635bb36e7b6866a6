// Names that are probably one name typed in two ways, such as the zones "east" and "East".
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace crema {

using name_set = std::set<std::string>;

/// True if two names differ only in case and separators, or by one slip in a word of at least four letters. Names of a
/// series, such as n1 and n2, or rack-a and rack-b, are not nearly equal, and neither are equal ones.
bool are_nearly_equal(std::string_view a, std::string_view b);

/// A warning for each name that `after` adds to `before` and that nearly equals another name of `after`. A pair is
/// named once, and beyond ten pairs the search ends. @param kind a noun such as "zone".
std::vector<std::string> similar_name_warnings(std::string_view kind, const name_set& before, const name_set& after);

} // namespace crema
