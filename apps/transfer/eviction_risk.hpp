// Tells a tool whether its next writes could make a bucket evict keys.
#pragma once

#include "apps/transfer/info_field.hpp"
#include "base/whole_number.hpp"

namespace crema::cli {

struct eviction_risk {
  /// @param info the reply to INFO memory in the bucket's db.
  explicit eviction_risk(const std::string& info) {
    auto number = [&info](const char* name) {
      return protocol::parse_whole<uint64_t>(info_field(info, name)).value_or(0);
    };
    budget = info_field(info, "maxmemory_policy") == "noeviction" ? 0 : number("maxmemory");
    used = number("used_memory");
  }

  /// Leaves a twentieth of the budget to other writers, and to errors of the estimate.
  bool may_evict(uint64_t added_bytes) const { return budget != 0 && used + added_bytes > budget - budget / 20; }

  uint64_t budget = 0; ///< 0: the bucket evicts nothing.
  uint64_t used = 0;
};

} // namespace crema::cli
