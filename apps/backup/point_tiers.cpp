#include "apps/backup/point_tiers.hpp"

#include "apps/backup/moment.hpp"
#include "base/containers.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace crema::cli {

namespace {

constexpr uint64_t minute_ms = 60'000, hour_ms = 60 * minute_ms, day_ms = 24 * hour_ms;

uint64_t rank_of(const tiered_point& x) { return x.tier == 0 || x.tier > top_tier ? top_tier : x.tier; }

} // namespace

tier_choice choose_tier(const std::vector<tiered_point>& points) {
  constexpr std::array<uint64_t, top_tier + 1> period_ms{0, 0, minute_ms, hour_ms, day_ms};
  const auto& newest = points.back();
  // A later point must not copy a whole bucket, so it builds on this one.
  for (auto x = points.rbegin(); x != points.rend() && (x == points.rbegin() || !x->is_complete); ++x)
    if (x->has_whole_bucket)
      return {top_tier, 0};
  for (auto tier = top_tier; tier > 1; --tier) {
    auto last = std::find_if(points.rbegin() + 1, points.rend(),
                             [tier](const tiered_point& x) { return x.is_complete && rank_of(x) >= tier; });
    if (last == points.rend())
      return {top_tier, 0};
    if (last->begun_ms / period_ms.at(tier) != newest.begun_ms / period_ms.at(tier))
      return {tier, last->number != newest.base ? last->number : 0};
  }
  return {};
}

result<tier_ages> parse_tier_ages(const std::vector<std::string>& words) {
  tier_ages ages{hour_ms, day_ms, 7 * day_ms, 30 * day_ms};
  auto is_valid = words.empty() || words.size() == ages.size();
  for (size_t i = 0; is_valid && i < words.size(); ++i) {
    auto age = parse_duration_ms(words[i]);
    ages.at(i) = age.value_or(0);
    is_valid = age && (i == 0 || ages.at(i - 1) <= *age);
  }
  if (!is_valid)
    return fail("--keep-for takes four ages that do not decrease: of all points, and of one per minute, hour and day "
                "(for example: 1h,1d,7d,30d)");
  return ages;
}

thinning_plan plan_thinning(const std::vector<tiered_point>& points, const tier_ages& ages, uint64_t now_ms) {
  thinning_plan plan;
  std::map<uint64_t, std::vector<const tiered_point*>> dependents; // Those that stay, by their base.
  auto has_sound_one = false;
  for (auto x = points.rbegin(); x != points.rend(); ++x) {
    auto is_last_sound = x->is_complete && x->lacks_nothing && !std::exchange(has_sound_one, true);
    auto is_old = x->tier != 0 && x->begun_ms + ages.at(rank_of(*x) - 1) < now_ms;
    const auto& needing = dependents[x->number];
    // Only the points of days are worth a whole copy. Others keep their base, which is at most a day older.
    auto is_needed = any_of(needing, [&](const auto* y) { return rank_of(*y) < top_tier || rank_of(*x) < top_tier; });
    if (!is_old || is_last_sound || is_needed || x == points.rbegin()) {
      dependents[x->base].push_back(&*x);
      continue;
    }
    for (const auto* y : needing)
      plan.detached.push_back(y->number);
    plan.removed.push_back(x->number);
  }
  return plan;
}

} // namespace crema::cli
