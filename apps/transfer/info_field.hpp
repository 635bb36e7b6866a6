// Reads the reply to INFO.
#pragma once

#include <string>

namespace crema::cli {

/// The value of a field in the reply to INFO; empty if there is none.
inline std::string info_field(const std::string& info, const std::string& name) {
  auto at = info.find("\n" + name + ":");
  if (at == std::string::npos)
    return {};
  at += name.size() + 2;
  return info.substr(at, info.find_first_of("\r\n", at) - at);
}

} // namespace crema::cli
