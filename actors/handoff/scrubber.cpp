#include "actors/handoff/scrubber.hpp"

#include "actors/handoff/stored_numbers.hpp"
#include "config/json_text.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace crema {

/// Stores the time of a finished scrub, and schedules the next one.
void scrubber::note_scrubbed() {
  scrubbed_ms_ = ctx_.env->wall_ms();
  if (scrub_due_)
    scrub_due_ = ctx_.now() + std::chrono::hours{24} * ctx_.env->config.sync.scrub_days;
  ctx_.keep(stored_number::scrubbed_ms, *scrubbed_ms_);
}

void scrubber::end_scrub(bool cancelled) {
  job_.running = job_.paused = false;
  job_.cancelled = cancelled;
  job_.rest = nullptr;
  job_.due.clear();
  if (!job_.by_itself)
    result_kept_until_ = ctx_.now() + scrub_result_kept;
  auto summary =
      fmt::format("scrub {}: {} of {} vnodes compared ({} not with all owners), {} keys, {} differed, {} repaired, "
                  "{} busy",
                  cancelled ? "cancelled" : "finished", job_.vnodes_done, job_.vnodes, job_.partial, job_.keys,
                  job_.differences, job_.repaired, job_.busy);
  if (job_.differences > 0 || job_.whole())
    ctx_.env->record({protocol::event_kind::repair, std::move(summary)});
  else
    ctx_.env->log->info("{}", summary);
  if (job_.whole())
    note_scrubbed();
  if (job_.only_primaries)
    gap_scrub_.ended(ctx_.ring->epoch, cancelled);
  if (job_.only_primaries && !gap_scrub_.due())
    ctx_.keep(stored_number::gaps_scrubbed, 1);
}

void scrubber::begin_scrub(const repair_order& order, bool by_itself, bool only_primaries) {
  auto id = job_.id + 1;
  job_ = {};
  job_.id = id;
  job_.running = true;
  job_.by_itself = by_itself;
  job_.only_primaries = only_primaries;
  job_.bucket = order.bucket;
  job_.partition = order.partition;
  auto add = [&](vnode_id vnode) {
    if (vnode.bucket == order.bucket.value_or(vnode.bucket) &&
        vnode.partition == order.partition.value_or(vnode.partition))
      job_.due.push_back(vnode);
  };
  for (auto vnode : owned_vnodes(ctx_.mirror()))
    if (auto owners = complete_owners(ctx_.mirror(), vnode);
        !only_primaries && !owners.empty() && owners.front() == ctx_.env->self)
      add(vnode);
  for (const auto& [vnode, roles] : ctx_.ring->roles)
    if (roles.primary == ctx_.env->self)
      add(vnode);
  job_.vnodes = job_.due.size();
  ctx_.env->log->info("scrub of {} vnodes begins{}", job_.vnodes,
                      only_primaries ? ", once for this data directory"
                      : by_itself    ? ", it is due"
                                     : "");
  ctx_.soon([this, id] {
    if (job_.running && job_.id == id)
      next_vnode();
  });
}

nlohmann::json scrubber::progress() {
  nlohmann::json result{{"id", job_.id},
                        {"state", job_.paused      ? "paused"
                                  : job_.running   ? "running"
                                  : job_.cancelled ? "cancelled"
                                  : job_.id != 0   ? "finished"
                                                   : "none"},
                        {"by_itself", job_.by_itself},
                        {"vnodes", job_.vnodes},
                        {"vnodes_done", job_.vnodes_done},
                        {"partial", job_.partial},
                        {"keys", job_.keys},
                        {"differences", job_.differences},
                        {"repaired", job_.repaired},
                        {"busy", job_.busy}};
  if (job_.running)
    result["now"] = place(job_.now);
  if (scrubbed_ms_)
    result["last_ms"] = *scrubbed_ms_;
  return result;
}

/// @returns why the order cannot be carried out; empty: it has been.
std::string scrubber::carry_out(const repair_order& order) {
  switch (order.what) {
  case repair_order::kind::status:
    return {};
  case repair_order::kind::start:
    if (order.partition && *order.partition >= ctx_.ring->partitions())
      return fmt::format("there are partitions 0 to {}", ctx_.ring->partitions() - 1);
    if (job_.running && !job_.by_itself && job_.bucket == order.bucket && job_.partition == order.partition) {
      resume(); // Repeating the order continues the same scrub.
      return {};
    }
    if (job_.running && !job_.by_itself)
      return "another repair runs; wait for it, or cancel it (KV.REPAIR CANCEL)";
    begin_scrub(order, false, false);
    return {};
  case repair_order::kind::pause:
    if (!job_.running)
      return "no repair runs";
    job_.paused = true;
    return {};
  case repair_order::kind::resume:
    if (!job_.running)
      return "no repair runs";
    resume();
    return {};
  case repair_order::kind::cancel:
    if (job_.running)
      end_scrub(true);
    return {};
  }
  return "unknown order";
}

bool scrubber::is_upgraded_and_in_sync() {
  const auto& members = ctx_.ring->members;
  return protocol::roles_complete(*ctx_.ring) && all_of(members, [this](const auto& m) {
           auto peer = ctx_.peers.find(m.id);
           return m.id == ctx_.env->self || m.is_vacated() ||
                  (peer != ctx_.peers.end() && peer->second.version >= first_without_log_gaps);
         });
}

void scrubber::answer_repair(const repair_query& query) {
  auto error = carry_out(query.order);
  auto answer = error.empty() ? progress() : nlohmann::json{{"error", error}};
  query.answer(json_text(answer));
}

void scrubber::start(const handoff_memory& memory) {
  scrubbed_ms_ = memory.scrubbed_ms;
  gap_scrub_ = protocol::upgrade_scrub{!memory.gaps_scrubbed && !ctx_.ring->roles.empty()};
  if (!memory.gaps_scrubbed && !gap_scrub_.due())
    ctx_.keep(stored_number::gaps_scrubbed, 1);
  begun_ = ctx_.now();
  auto days = ctx_.env->config.sync.scrub_days;
  if (days == 0)
    return;
  // Even if the wall clock is or was wrong, the next scrub is at most one period away.
  std::chrono::milliseconds between = std::chrono::hours{24} * days;
  auto now_ms = ctx_.env->wall_ms();
  std::chrono::milliseconds ago{now_ms - std::min(now_ms, scrubbed_ms_.value_or(now_ms))};
  scrub_due_ = begun_ + std::max<std::chrono::milliseconds>(between - std::min(ago, between), scrub_first);
}

void scrubber::begin_scrub_if_due() {
  auto now = ctx_.now();
  if (now < result_kept_until_)
    return;
  if (gap_scrub_.due() && !job_.running &&
      gap_scrub_.begins(is_upgraded_and_in_sync(), ctx_.ring->epoch, now.time_since_epoch()))
    begin_scrub({}, true, true);
  if (!scrub_due_)
    return;
  if (!scrubbed_ms_ && now - begun_ > scrub_noted)
    note_scrubbed(); // A new data directory counts as scrubbed.
  if (now < *scrub_due_ || job_.running)
    return;
  const auto& members = ctx_.ring->members;
  auto all_there = incomplete_vnodes(ctx_.mirror()) == 0 && all_of(members, [this](const auto& m) {
                     return m.id == ctx_.env->self || m.is_vacated() || ctx_.mirror().is_linked(m.id);
                   });
  if (all_there || now - *scrub_due_ > scrub_postponed)
    begin_scrub({}, true, false);
}

void scrubber::resume() {
  job_.paused = false;
  if (auto rest = std::exchange(job_.rest, nullptr))
    rest();
}

std::string scrubber::place(vnode_id id) const {
  const auto* bucket = ctx_.ring->find_bucket(id.bucket);
  return fmt::format("bucket {} partition {}", bucket != nullptr ? bucket->name : "?", id.partition);
}

void scrubber::count(std::map<std::string, uint64_t>& counters) const {
  counters.insert({{"scrub_keys", scrub_keys_},
                   {"scrub_ranges", scrub_ranges_},
                   {"scrub_differences", scrub_differences_},
                   {"scrub_repaired", scrub_repaired_},
                   {"scrub_busy", scrub_busy_},
                   {"scrub_errors", scrub_errors_},
                   {"bytes_scrubbed", bytes_scrubbed_}});
}

} // namespace crema
