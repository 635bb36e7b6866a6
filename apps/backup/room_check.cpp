#include "apps/backup/room_check.hpp"

#include "apps/transfer/wall_clock.hpp"

namespace crema::cli {

result<bool> room_check::admits(const saved_key& x) {
  constexpr uint64_t bytes_per_key = 100, collection_factor = 4; // Generous estimates of the overhead.
  skips_key_ = skips_key_ && !x.begins_key();
  if (skips_key_)
    return false;
  uint64_t bytes = x.key.size() + bytes_per_key + (x.part ? collection_factor * x.part->bytes() : 0);
  uint64_t expires_at = x.part ? x.part->expires_at : 0;
  for (const auto& value : x.values) {
    bytes += value.value.size();
    expires_at = value.expires_at;
  }
  if (expires_at > 0 && expires_at <= ms_since_1970()) // The writer counts and drops it.
    return true;
  CREMA_TRY(auto fits, has_room_for(bytes));
  if (fits)
    return true;
  skips_key_ = expires_at > 0 || !is_policy_volatile_;
  if (skips_key_) {
    ++left_out_;
    return false;
  }
  may_have_evicted_ = true;
  allowance_ = 0;
  return true;
}

result<bool> room_check::has_room_for(uint64_t bytes) {
  if (bytes <= allowance_) {
    allowance_ -= bytes;
    return true;
  }
  if (risk_.may_evict(bytes)) // A full cache is not asked again for each key.
    return false;
  auto told = nodes_.finish() ? nodes_.ask({"INFO", "memory"}) : std::nullopt;
  if (!told || told->is_error())
    return fail("the bucket's budget is unknown: " + (told ? told->text : nodes_.why()));
  risk_ = eviction_risk{told->text};
  is_policy_volatile_ = info_field(told->text, "maxmemory_policy").rfind("volatile-", 0) == 0;
  if (risk_.may_evict(bytes))
    return false;
  allowance_ = risk_.budget != 0 ? risk_.budget / 100 : UINT64_MAX;
  return true;
}

} // namespace crema::cli
