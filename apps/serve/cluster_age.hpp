// Tells a cluster that has replaced Redis from what is left of an earlier trial on the same machines.
#pragma once

#include "apps/serve/settings_merge.hpp"
#include "base/whole_number.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::cli::serving {

/// Milliseconds since 1970 by the founder's clock. Clusters of older releases lack it.
constexpr const char* founded_at_setting = "founded-at";

/// True if `later` was founded after `earlier`, on other data of Redis. A founder that has only lost its directory
/// loads nothing, or the same data again.
inline bool supersedes(const protocol::ring& later, const protocol::ring& earlier) {
  auto number = [](const protocol::ring& x, const char* name) {
    return protocol::parse_whole<uint64_t>(x.settings.text_of(name)).value_or(0);
  };
  auto loaded = number(later, loaded_bytes_setting);
  return later.origin != earlier.origin && loaded != 0 && loaded != number(earlier, loaded_bytes_setting) &&
         number(later, founded_at_setting) > number(earlier, founded_at_setting);
}

} // namespace crema::cli::serving
