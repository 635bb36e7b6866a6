#include "apps/backup/room_check.hpp"

#include "apps/transfer/eviction_risk.hpp"

#include <fmt/format.h>

namespace crema::cli {

result<void> room_check::admit(const saved_key& x) {
  constexpr uint64_t bytes_per_key = 100, collection_factor = 4; // Generous estimates of the overhead.
  uint64_t bytes = x.key.size() + bytes_per_key + (x.part ? collection_factor * x.part->bytes() : 0);
  for (const auto& value : x.values)
    bytes += value.value.size();
  if (bytes <= allowance_) {
    allowance_ -= bytes;
    return {};
  }
  auto told = nodes_.finish() ? nodes_.ask({"INFO", "memory"}) : std::nullopt;
  if (!told || told->is_error())
    return fail("the bucket's budget is unknown: " + (told ? told->text : nodes_.why()));
  const eviction_risk risk{told->text};
  if (risk.may_evict(bytes))
    return fail(fmt::format(
        "more keys would evict existing ones, because maxmemory is {}. Raise it to restore the rest", risk.budget));
  allowance_ = risk.budget != 0 ? risk.budget / 100 : UINT64_MAX;
  return {};
}

} // namespace crema::cli
