#include "protocol/sizes/bucket_budget.hpp"

#include "base/whole_number.hpp"
#include "protocol/topology/topology_growth.hpp"

namespace crema::protocol {

namespace {

constexpr std::string_view bucket_setting_prefix = "bucket/";

} // namespace

bucket_budget budget_of(const bucket& b, const ring_settings& settings) {
  if (b.has_eviction_settings() || !is_db_of_redis(b, settings) || !settings.contains(setting::served))
    return {b.maxmemory, b.maxmemory_policy, false};
  bucket_budget shared;
  shared.is_shared = true;
  shared.bytes = parse_whole<uint64_t>(settings.text_of(setting::maxmemory)).value_or(0);
  shared.policy = policy_named(settings.text_of(setting::maxmemory_policy)).value_or(shared.policy);
  return shared;
}

std::vector<bucket_id> buckets_in_budget(const bucket& b, const std::vector<bucket>& all,
                                         const ring_settings& settings) {
  if (!budget_of(b, settings).is_shared)
    return {b.id};
  std::vector<bucket_id> ids;
  for (const auto& other : all)
    if (budget_of(other, settings).is_shared)
      ids.push_back(other.id);
  return ids;
}

std::string bucket_setting(bucket_id id, std::string_view name) {
  return std::string{bucket_setting_prefix}.append(std::to_string(id)).append("/").append(name);
}

bool is_bucket_setting(std::string_view name) { return name.starts_with(bucket_setting_prefix); }

bool set_bucket_setting(ring& x, std::string_view name, std::string_view value) {
  auto bytes = parse_whole<uint64_t>(value);
  auto policy = policy_named(value);
  for (auto& b : x.buckets) {
    if (b.has_primaries() && bytes && name == bucket_setting(b.id, setting::maxmemory)) {
      b.maxmemory = *bytes;
      return true;
    }
    if (b.has_primaries() && policy && name == bucket_setting(b.id, setting::maxmemory_policy)) {
      b.maxmemory_policy = *policy;
      return true;
    }
  }
  return false;
}

} // namespace crema::protocol
