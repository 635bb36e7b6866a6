// Where tests find the files of the source tree.
#pragma once

#include <string>

namespace crema {

/// @param path relative to the top of the tree.
std::string source_file(const std::string& path);

} // namespace crema
