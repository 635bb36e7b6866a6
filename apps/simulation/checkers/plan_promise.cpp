#include "apps/simulation/checkers/plan_promise.hpp"

#include "apps/simulation/checkers/stored_vnodes.hpp"

#include <nlohmann/json.hpp>

namespace crema::simulation {

namespace {

bool some_disk_has(const store_list& stores, const lasting_write& x) {
  return any_of(stores, [&x](const auto& store) {
    auto vnodes = vnodes_of(*store);
    return any_of(vnodes, [&](const stored_vnode& v) {
      return v.id.bucket == x.bucket && store->get(v.place, x.key).object.has_value();
    });
  });
}

bool warns_of(const nlohmann::json& plan, const std::string& bucket) {
  const auto& named = plan.at("buckets_at_risk");
  return plan.at("lost").get<uint64_t>() + plan.at("at_risk").get<uint64_t>() > 0 && contains(named, bucket);
}

} // namespace

std::string broken_promise(const std::string& plan, const std::vector<lasting_write>& writes, const store_list& removed,
                           const store_list& remaining) {
  auto shown = nlohmann::json::parse(plan);
  for (const auto& x : writes)
    if (!warns_of(shown, x.bucket_name) && some_disk_has(removed, x) && !some_disk_has(remaining, x))
      return "only removed nodes had the acknowledged write of " + x.bucket_name + "/" + x.key +
             ", and the plan showed no risk for that bucket";
  return {};
}

} // namespace crema::simulation
