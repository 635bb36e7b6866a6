// Tells a cluster that has replaced Redis from what is left of an earlier trial on the same machines.
#pragma once

#include "base/whole_number.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::cli::serving {

/// Milliseconds since 1970 by the founder's clock. Clusters of older releases lack it.
constexpr const char* founded_at_setting = "founded-at";
/// file_state::content of the file that the founder has loaded, if it had data.
constexpr const char* loaded_file_setting = "loaded-file";

/// True if `later` was founded after `earlier`, on other data of Redis. A founder that has only lost its directory
/// loads nothing, or the same data again.
inline bool supersedes(const protocol::ring& later, const protocol::ring& earlier) {
  auto founded_at = [](const protocol::ring& x) {
    return protocol::parse_whole<uint64_t>(x.settings.text_of(founded_at_setting)).value_or(0);
  };
  auto loaded = later.settings.text_of(loaded_file_setting);
  return later.origin != earlier.origin && !loaded.empty() && loaded != earlier.settings.text_of(loaded_file_setting) &&
         founded_at(later) > founded_at(earlier);
}

} // namespace crema::cli::serving
