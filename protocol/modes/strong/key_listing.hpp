// The live keys of a partition in their order, for SCAN, KEYS, RANDOMKEY and FLUSHDB.
#pragma once

#include "base/tunable.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

class execution;

constexpr tunable<size_t> listed_keys_max{1000, 1, 4}; ///< The size of a page, unless all keys are asked for.
constexpr size_t all_keys_max = 100'000, all_key_bytes_max = size_t{16} << 20; ///< The size of a page of all keys.

/// Examines about `count` keys at the beginning of the range, or fewer if they have more than `bytes_max`.
/// @param type if not empty, keys of other types are left out.
listed_page list_keys(execution& run, const listed_range& range, size_t count, std::string_view type = {},
                      size_t bytes_max = all_key_bytes_max);
/// A page that begins at a random key. If it would be empty, the first page.
listed_page list_random_key(execution& run, uint64_t seed);

} // namespace crema::protocol::strong
