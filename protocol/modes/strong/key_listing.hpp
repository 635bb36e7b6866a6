// The live keys of a partition in their order, for SCAN, KEYS, RANDOMKEY and FLUSHDB.
#pragma once

#include "base/tunable.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

class execution;

constexpr tunable<size_t> listed_keys_max{1000, 1, 4}; ///< The size of a page, unless all keys are asked for.

struct listed_page {
  std::vector<std::string> keys;
  std::optional<std::string> ended; ///< The last key that was looked at. Nothing: there are no more.
};

/// Looks at about `count` keys after `after`. @param type if not empty, keys of other types are left out.
listed_page list_keys(execution& run, const std::string& after, size_t count, std::string_view type = {});
/// Nothing: there are too many.
std::optional<key_names> list_all_keys(execution& run);

} // namespace crema::protocol::strong
