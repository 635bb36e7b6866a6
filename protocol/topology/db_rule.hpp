// The rules of a user that name a db by its number.
#pragma once

#include "base/whole_number.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace crema::protocol {

/// A word such as "bucket:3", "+select|3", or "+select|3)" at the end of a selector.
struct db_rule {
  std::string_view prefix, suffix;
  uint16_t db = 0;
};

inline std::optional<db_rule> db_rule_in(std::string_view word) {
  auto end = word.find_last_not_of(')') + 1;
  for (std::string_view prefix : {"bucket:", "+select|"})
    if (word.starts_with(prefix))
      if (auto db = parse_whole<uint16_t>(word.substr(prefix.size(), end - prefix.size())))
        return db_rule{prefix, word.substr(end), *db};
  return std::nullopt;
}

} // namespace crema::protocol
