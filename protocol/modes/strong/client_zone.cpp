#include "protocol/modes/strong/client_zone.hpp"

#include "protocol/topology/topology_roles.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

void client_zone::on_time(const request_origins::counts& totals, const ring& known, lease_instant now) {
  constexpr uint64_t sample_requests_min = 4;
  if (now < looked_ + sample_min())
    return;
  looked_ = now;
  if (now >= judged_ + forgotten_after()) {
    name_.reset();
    for_leader_ = {};
  }
  std::map<std::string, uint64_t> sample;
  uint64_t all = 0;
  for (const auto& [node, total] : totals)
    if (const auto* m = known.find(node)) {
      sample[m->zone] += total - judged_totals_[node];
      all += total - judged_totals_[node];
    }
  if (all < sample_requests_min)
    return;
  judged_totals_ = totals;
  judged_ = now;
  judge(std::move(sample), all);
}

void client_zone::judge(std::map<std::string, uint64_t> sample, uint64_t all) {
  constexpr uint64_t lead_min = 16, doubt_min = 32; // Requests. Fewer could be chance.
  auto extend = [](streak& x, bool goes_on, uint64_t requests) {
    x = goes_on ? streak{x.samples + 1, x.requests + requests} : streak{};
    return x.samples >= request_origins::samples_alike ? x.requests : 0;
  };
  if (extend(against_name_, name_ && 2 * sample[*name_] <= all, all) >= doubt_min)
    name_.reset();
  const auto& [zone, most] =
      *std::max_element(sample.begin(), sample.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
  if (std::exchange(leader_, zone) != zone)
    for_leader_ = {};
  // Each request from another zone takes two off the lead.
  if (extend(for_leader_, 4 * most >= 3 * all, most - std::min(most, 2 * (all - most))) >= lead_min) {
    name_ = zone;
    against_name_ = {};
  }
}

void client_zone::on_promotion(const ring& known, vnode_id vnode, node_id former, lease_instant now) {
  const auto& roles = known.roles.at(vnode);
  const auto& here = known.find(roles.primary)->zone;
  auto owners = owners_to_be(known, vnode);
  auto had_to_go = !roles.in_sync.contains(former) || std::count(owners.begin(), owners.end(), former) == 0;
  if (had_to_go || (!here.empty() && here == known.find_bucket(vnode.bucket)->primary_zone))
    return;
  if (here != known.find(owners.front())->zone)
    name_ = here;
  else if (name_ != here) // An outdated verdict would send the role straight back.
    name_.reset();
  judged_ = now;
  for_leader_ = against_name_ = {};
}

} // namespace crema::protocol::strong
