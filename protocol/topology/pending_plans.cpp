#include "protocol/topology/pending_plans.hpp"

#include "base/text.hpp"
#include "protocol/ring/ring_encoding.hpp"
#include "protocol/topology/topology_epoch.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <xxhash.h>

#include <algorithm>

namespace crema::protocol {

std::string pending_plans::add(const std::vector<topology_change>& changes, std::optional<topology_plan> plan,
                               monotonic now) {
  auto words = joined(changes, " + ", [](const topology_change& change) { return to_words(change); });
  auto bytes = plan ? encode_ring(plan->after) : "";
  auto id = std::to_string(100'000'000 + XXH3_64bits(bytes.data(), bytes.size()) % 900'000'000);
  std::erase_if(plans_, [&id](const pending& x) { return x.id == id; });
  if (plans_.size() == kept_max)
    plans_.pop_front();
  plans_.push_back({id, std::move(words), changes, std::move(plan), now});
  return id;
}

or_refused<pending_plans::proposal> pending_plans::find(std::string_view id, monotonic now) {
  auto named = !id.empty() && id != newest;
  auto meant = std::find_if(plans_.rbegin(), plans_.rend(), [&](const pending& x) { return !named || x.id == id; });
  std::string candidates;
  auto is_ambiguous = false;
  for (const auto& x : plans_)
    if (id.empty() && x.plan && !x.commit_tried && now - x.made < remembered_for) {
      candidates += (candidates.empty() ? "" : "; ") + x.id + ": " + x.words;
      is_ambiguous = is_ambiguous || x.words != meant->words;
    }
  if (is_ambiguous)
    return refused{"nothing was changed: different changes were planned at this node, so name the plan: `crema ctl "
                   "commit PLAN` (allowed: " +
                   candidates + ")"};
  if (meant == plans_.rend() || !meant->plan)
    return refused{
        "there is nothing to commit: plan first (`crema ctl plan --help`); a plan is void as soon as members "
        "or buckets change, and only the node that made it knows it"};
  meant->commit_tried = true;
  return proposal{&meant->plan->after, meant->changes, meant->id, meant->plan->buckets_at_risk};
}

void pending_plans::on_epoch(const ring& before, const ring& now) {
  if (plans_.empty() || !same_topology(before, now))
    return plans_.clear();
  for (auto& x : plans_) {
    if (!x.plan)
      continue;
    auto& after = x.plan->after;
    auto planned_for = after.epoch;
    after.roles = now.roles;
    after.users = now.users;
    after.settings = now.settings;
    after = as_next_epoch(now, std::move(after));
    if (after.job && after.job->id == planned_for)
      after.job->id = after.epoch;
    if (after.sharding && after.sharding->id == planned_for)
      after.sharding->id = after.epoch;
    for (auto& b : after.buckets)
      if (b.created == planned_for)
        b.created = after.epoch;
  }
}

} // namespace crema::protocol
