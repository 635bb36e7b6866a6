#include "protocol/topology/sharding_job.hpp"

#include "protocol/planted.hpp"
#include "protocol/topology/topology_epoch.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol {

namespace {

/// The roles of a bucket in one partition. They are empty until the first primary is chosen.
strong::partition_roles roles_of_source(const ring& x, bucket_id source) {
  auto found = x.roles.lower_bound({source, 0});
  return found != x.roles.end() && found->first.bucket == source ? found->second : strong::partition_roles{};
}

/// `own`, with the settings of `model` that operators can change.
bucket with_settings_of(bucket model, const bucket& own) {
  model.id = own.id;
  model.created = own.created;
  model.stage = own.stage;
  model.predecessor = own.predecessor;
  model.shards = own.shards;
  model.in_one_partition = own.in_one_partition;
  model.ordered_pipelines = !own.in_one_partition;
  return model;
}

void add_target(ring& after, uint32_t shards) {
  auto& job = *after.sharding;
  job.target = after.next_bucket++;
  job.term = roles_of_source(after, job.source).term;
  auto& target = after.hidden.emplace_back();
  target.id = job.target;
  target.created = after.epoch;
  target.stage = bucket_stage::filling;
  target.predecessor = job.source;
  target.shards = shards;
}

void restart_sharding(ring& after, std::string why) {
  if (after.next_bucket == UINT16_MAX)
    return after.sharding.reset();
  if (!after.sharding->has_failed) // The operator has yet to remove that cause.
    after.sharding->note = std::move(why);
  auto old = after.sharding->target;
  add_target(after, after.find_bucket(old)->shards);
  for (auto* rows : {&after.kept, &after.kept_beside}) // The new target needs the same room.
    for (auto x = rows->lower_bound({old, 0}); x != rows->end() && x->first.bucket == old; ++x)
      rows->emplace(vnode_id{after.sharding->target, x->first.partition}, x->second);
}

/// Empty if the copy can go on.
std::string reason_to_restart(const ring& now, const ring& after) {
  const auto& job = *after.sharding;
  auto source = roles_of_source(after, job.source);
  if ((source.term != job.term && !planted(bug::switch_ignores_term)) ||
      source.unsure() != roles_of_source(now, job.source).unsure())
    return "the primary of the db has changed";
  for (auto x = after.roles.lower_bound({job.target, 0}); x != after.roles.end() && x->first.bucket == job.target; ++x)
    if (x->second.unsure())
      return "a partition of the copy may have lost data";
  return {};
}

void switch_buckets(ring& after) {
  auto job = *std::exchange(after.sharding, std::nullopt);
  auto source = *after.find_bucket(job.source);
  auto target = with_settings_of(source, *after.find_bucket(job.target));
  source.stage = bucket_stage::retired;
  target.stage = bucket_stage::serving;
  auto replace = [](std::vector<bucket>& all, bucket_id old, bucket next) {
    *std::find_if(all.begin(), all.end(), [old](const bucket& b) { return b.id == old; }) = std::move(next);
    std::sort(all.begin(), all.end(), [](const bucket& a, const bucket& b) { return a.id < b.id; });
  };
  replace(after.buckets, job.source, std::move(target));
  replace(after.hidden, job.target, std::move(source));
  // The first requests would otherwise wait for these formats, and so would the flush of the source.
  after.settings = after.settings.with({{stored_formats[stored_format::transactions].setting, "on"},
                                        {stored_formats[stored_format::flushes].setting, "on"}});
}

} // namespace

void begin_sharding(ring& after, bucket_id source, uint32_t shards) {
  assert(!after.sharding && after.next_bucket < UINT16_MAX);
  after.sharding = sharding_job{after.epoch, source};
  add_target(after, shards);
}

std::optional<ring> take_sharding_step(const ring& now, const sharding_step& step) {
  using kind = sharding_step::kind;
  auto after = now;
  after.epoch = now.epoch + 1;
  if (step.what == kind::drop_source) {
    auto found = std::find_if(after.hidden.begin(), after.hidden.end(), [&](auto& b) { return b.id == step.source; });
    if (found == after.hidden.end())
      return std::nullopt;
    after.hidden.erase(found);
  } else if (!now.sharding || now.sharding->source != step.source) {
    return std::nullopt;
  } else if (step.what == kind::switch_over) {
    if (now.sharding->paused)
      return std::nullopt;
    switch_buckets(after);
  } else {
    restart_sharding(after, step.why);
    if (step.what == kind::fail && after.sharding)
      after.sharding->paused = after.sharding->has_failed = true;
  }
  return as_next_epoch(now, std::move(after));
}

void review_sharding(const ring& now, ring& after) {
  if (after.sharding && after.find_bucket(after.sharding->source) == nullptr)
    after.sharding.reset();
  if (auto why = after.sharding ? reason_to_restart(now, after) : ""; !why.empty())
    restart_sharding(after, std::move(why));
  std::vector<bucket> kept;
  for (const auto& b : after.hidden) {
    auto is_target = after.sharding && after.sharding->target == b.id;
    if (const auto* serving = is_target ? after.find_bucket(after.sharding->source) : after.successor_of(b.id))
      kept.push_back(with_settings_of(*serving, b));
    if (is_target) // A crash of machines must not take a batch that the source has forgotten.
      kept.back().durability = durability::fsync;
  }
  after.hidden = std::move(kept);
}

std::string sharding_step_in_words(const ring& now, const ring& after) {
  if (now.sharding == after.sharding)
    return {};
  const auto& job = after.sharding ? *after.sharding : *now.sharding;
  auto what = "the sharding of bucket " + (after.sharding ? after : now).find_bucket(job.source)->name;
  if (!after.sharding)
    return what + (after.successor_of(job.source) != nullptr ? " is done" : " is cancelled");
  if (!now.sharding || now.sharding->id != job.id)
    return what + " begins";
  if (now.sharding->target != job.target)
    return what + (job.has_failed ? " has failed, and is paused: " : " begins again: ") + job.note;
  return what + (job.paused ? " is paused" : " goes on");
}

std::vector<bucket> listed_buckets(const ring& x) {
  auto all = x.buckets;
  std::stable_sort(all.begin(), all.end(), [](const bucket& a, const bucket& b) {
    return a.predecessor.value_or(a.id) < b.predecessor.value_or(b.id);
  });
  return all;
}

} // namespace crema::protocol
