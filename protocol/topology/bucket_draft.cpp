#include "protocol/topology/bucket_draft.hpp"

#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/setting_table.hpp"

namespace crema::protocol {

namespace {

void apply_bucket_numbers(bucket& b, const bucket_settings& to, const std::vector<member>& members) {
  b.r = b.zones.local_r ? usual_quorum(b.mode, b.n) : b.r;
  b.w = b.zones.local_w ? usual_quorum(b.mode, b.n) : b.w;
  b.zones = {to.n_per_zone.value_or(to.n ? 0 : b.zones.n_per_zone), !to.r && to.local_r.value_or(b.zones.local_r),
             !to.w && to.local_w.value_or(b.zones.local_w)};
  b.set_copies(to.n.value_or(b.n));
  derive_zone_numbers(b, members);
  b.r = to.r.value_or(b.r);
  b.w = to.w.value_or(b.w);
}

/// The name of a setting of this scope that is given, or an empty text.
std::string name_of_given(const bucket_settings& to, unsigned applies_to) {
  std::string name;
  for_each_setting(applies_to, [&](const auto& row) { name = to.*row.given ? row.name : name; });
  return name;
}

constexpr const char* needs_primaries =
    " has no meaning in a bucket without primaries (allowed: only in a strong bucket)";

std::string check_mode_and_zones(const bucket& b, const bucket_settings& to, const std::vector<member>& members) {
  auto is_local = b.zones.local_r || b.zones.local_w;
  if (is_local && b.has_primaries())
    return "\"local\" has no meaning in a strong bucket: every in-sync replica takes part (allowed: primary_zone)";
  if (is_local && b.zones.n_per_zone == 0)
    return std::string{local_needs_copies_per_zone} + " (allowed: n_per_zone in place of n, or numbers for r and w)";
  if (auto name = name_of_given(to, scope::strong); !name.empty() && !b.has_primaries())
    return name + needs_primaries;
  if (to.primary_zone && !b.primary_zone.empty() && !has_zone(members, b.primary_zone))
    return "primary_zone: no node is in zone \"" + b.primary_zone +
           "\" (allowed: the zone of a node, or \"\" for none)";
  return {};
}

} // namespace

std::string apply_bucket_settings(bucket& b, const bucket_settings& to, const std::vector<member>& members) {
  apply_bucket_numbers(b, to, members);
  b.set_min_in_sync(to.min_in_sync.value_or(b.min_in_sync));
  assign_settings(b, to);
  if (auto name = name_of_given(to, scope::sharded); !name.empty() && !b.is_sharded())
    return name + " " + only_sharded_buckets_order + " (allowed: the other fields)";
  if (b.has_eviction_settings() && !b.has_primaries())
    return std::string{only_strong_buckets_evict} + " (allowed: maxmemory and its policy in a strong bucket)";
  if (to.min_in_sync && !b.has_primaries())
    return std::string{"min_in_sync"} + needs_primaries;
  if (auto name = name_of_given(to, scope::owner_quorums); !name.empty() && b.has_primaries())
    return name + " has no meaning in a strong bucket: every in-sync replica takes part (allowed: min_in_sync)";
  if (b.sloppy && b.has_sessions())
    return "sloppy has no meaning in a causal bucket: one owner is enough there (allowed: false)";
  auto why = check_mode_and_zones(b, to, members);
  return why.empty() ? check_bucket_numbers(b, members) : why;
}

std::string check_bucket_numbers(const bucket& b, const std::vector<member>& members) {
  if (auto obstacle = obstacle_in_zones(b.zones.n_per_zone, members))
    return "n_per_zone " + obstacle->what + " (allowed: " + obstacle->allowed + ")";
  if (b.n == whole_group && !b.has_sessions() && !b.has_primaries())
    return std::string{quorums_need_a_number} + " (allowed: a number)";
  if (b.n < 1 || (b.n > copies_max && b.n != whole_group))
    return "n = " + std::to_string(b.n) + " is out of range (allowed: 1 to " + std::to_string(copies_max) + ")";
  for (auto [name, value] :
       {std::pair{"r", b.r}, std::pair{"w", b.w}, std::pair{"min_in_sync", std::max(b.min_in_sync, 1U)}})
    if (value < 1 || value > b.n)
      return std::string{name} + " = " + std::to_string(value) + " does not fit n = " + std::to_string(b.n) +
             " (allowed: 1 to " + std::to_string(b.n) + ")";
  for (auto [name, of_owners, all] : {std::tuple{"r", b.pr, b.r}, std::tuple{"w", b.pw, b.w}})
    if (of_owners > all)
      return std::string{"p"} + name + " = " + std::to_string(of_owners) + " does not fit " + name + " = " +
             std::to_string(all) + " (allowed: 0 to " + std::to_string(all) + ", or a larger " + name + ")";
  return {};
}

} // namespace crema::protocol
