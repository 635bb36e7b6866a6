#include "actors/coordinator/exchange_log.hpp"
#include "actors/node/node_state.hpp"
#include "actors/node/node_waits.hpp"
#include "actors/ring_manager/ring_manager.hpp"
#include "base/text.hpp"
#include "config/bucket_settings.hpp"
#include "config/json_text.hpp"
#include "protocol/health/stop_check.hpp"
#include "protocol/link/reach.hpp"
#include "protocol/partition_ranges.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "protocol/ring/copysets.hpp"
#include "protocol/ring/vacated_owners.hpp"
#include "protocol/sizes/bucket_budget.hpp"
#include "protocol/sizes/cluster_sizes.hpp"
#include "protocol/sizes/uneven_load.hpp"
#include "protocol/topology/change_wait.hpp"
#include "protocol/topology/sharding_job.hpp"
#include "protocol/topology/split_guards.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "protocol/topology/zone_risks.hpp"

#include <nlohmann/json.hpp>

#include <cmath>

namespace crema {

namespace {

int64_t in_ms(protocol::monotonic time) { return std::chrono::duration_cast<std::chrono::milliseconds>(time).count(); }

/// Of each strong bucket what is not as it should be, as this node sees it.
/// @param counters get the numbers of such partitions in all of them.
nlohmann::json strong_json(const node_state& st, std::map<std::string, uint64_t>& counters) {
  auto& without_quorum = counters["strong_partitions_without_quorum"];
  auto& read_only = counters["strong_partitions_read_only"];
  counters["strong_keys_evicted"] = st.env->shared->removals.evicted.own;
  counters["time_unconfirmed"] = st.env->time_is_confirmed() ? 0 : 1;
  counters["disk_sync_ms"] = static_cast<uint64_t>(in_ms(st.env->shared->leases.sync_times_of(st.env->self).recent));
  auto is_up = who_takes_requests(st);
  auto able = st.facts.able(*st.ring);
  auto sound = able;
  std::erase_if(sound, [&st](node_id x) { return st.facts.damaged.contains(x); });
  auto list = nlohmann::json::array();
  for (const auto& b : st.ring->buckets) {
    if (!b.has_primaries())
      continue;
    auto found = protocol::condition_of(*st.ring, b, [&able](node_id x) { return able.contains(x); });
    without_quorum += found.without_quorum.size();
    read_only += found.read_only.size();
    std::string lagging;
    for (const auto& [node, count] : found.lagging)
      lagging += fmt::format("{}{}: {}", lagging.empty() ? "" : ", ", st.env->name_of(node), count);
    auto cure = with_rejections(st, protocol::cure_of_bucket(*st.ring, b, st.facts));
    for (const auto& [node, count] : found.lagging)
      if (auto x = obstacle_of(st, node); is_up(node) && !x.empty() && !cure.contains(x))
        cure += (cure.empty() ? "" : "; ") + x;
    if (cure.empty() && !st.env->time_is_confirmed())
      cure = "most members' clocks to agree, before keys with an expiry are served: set the clocks (NTP), or start the "
             "members that are down";
    list.push_back({{"bucket", b.name},
                    {"partitions", protocol::strong_vnodes(*st.ring, b).size()},
                    {"without_quorum", protocol::ranges(found.without_quorum)},
                    {"not_in_sync", lagging},
                    {"read_only", protocol::ranges(found.read_only)},
                    {"waits_for", cure}});
    if (!found.without_quorum.empty() && protocol::serves_all_after_failover(*st.ring, b, sound))
      list.back()["fails_over"] = true;
  }
  return list;
}

/// The settings of a bucket, and the number of its partitions that each member is the primary of.
nlohmann::json bucket_json(const node_state& st, const protocol::bucket& b) {
  const auto& ring = *st.ring;
  auto entry = to_json(b, ring.joint());
  if (auto budget = protocol::budget_of(b, ring.settings); budget.is_shared && budget.bytes != 0) {
    entry.update(config::budget_json(budget.bytes, budget.policy));
    entry["maxmemory_shared"] = true;
  }
  std::map<std::string, size_t> primaries;
  for (auto x = ring.roles.lower_bound({b.id, 0}); x != ring.roles.end() && x->first.bucket == b.id; ++x)
    ++primaries[st.env->name_of(x->second.primary)];
  if (b.has_primaries())
    entry["primaries"] = primaries;
  if (primaries.size() == 1)
    entry["primary"] = primaries.begin()->first;
  if (st.condition.unserved.contains(b.id))
    entry["unserved"] = true;
  if (b.in_one_partition)
    entry["partition"] = b.partition_of({}, ring.partitions());
  return entry;
}

/// @param ring the ring from which `status` was made.
void add_cluster_sizes(nlohmann::json& status, const node_env& env, const protocol::ring& ring,
                       const protocol::cluster_sizes& sizes) {
  size_t index = 0;
  for (const auto& b : protocol::listed_buckets(ring)) {
    auto& entry = status["buckets"][index++];
    auto rate = sizes.requests_per_second.find(b.id);
    entry["requests_per_second"] = rate != sizes.requests_per_second.end() ? std::round(rate->second * 10) / 10 : 0;
    if (auto size = sizes.buckets.find(b.id); size != sizes.buckets.end())
      entry.update({{"keys", size->second.keys}, {"bytes", size->second.bytes}, {"exact", size->second.is_exact}});
    if (protocol::is_unused_db(b, sizes))
      entry["unused"] = true;
  }
  auto owned = protocol::bytes_owned(ring, sizes.bytes);
  for (size_t i = 0; i < ring.members.size() && !owned.empty(); ++i)
    status["members"][i]["bytes"] = owned[ring.members[i].id];
  auto by_owner = protocol::has_slots_by_owner(ring.settings, env.config.slots_by_owner);
  if (auto notes = protocol::uneven_load(ring, sizes, by_owner); !notes.empty())
    status["uneven_load"] = std::move(notes);
  if (auto notes = protocol::uneven_data(ring, sizes); !notes.empty())
    status["uneven_data"] = std::move(notes);
  if (by_owner && protocol::lacks_copysets(ring))
    status["placement"] =
        "each node replicates to many peers, which costs throughput: `crema ctl plan rebalance` forms copysets";
}

nlohmann::json status_json(node_self self) {
  const auto& st = self->state;
  const auto& ring = *st.ring;
  nlohmann::json members = nlohmann::json::array();
  std::map<node_id, size_t> owned, led;
  auto used = protocol::partitions_in_use(ring);
  auto owners = protocol::owners_in_use(ring);
  for (auto p : used)
    for (auto o : owners[p])
      ++owned[o];
  for (const auto& b : protocol::listed_buckets(ring)) // The two copies of a sharding count once.
    for (auto x = ring.roles.lower_bound({b.id, 0}); x != ring.roles.end() && x->first.bucket == b.id; ++x)
      ++led[x->second.primary];
  protocol::monotonic now = self->clock().now().time_since_epoch();
  for (const auto& m : ring.members) {
    auto found = st.peers.find(m.id);
    auto here = m.id == st.env->self;
    auto p = found != st.peers.end() ? found->second : node_state::peer{};
    if (here)
      p = {true, true, "this node", ring.epoch, st.drained, st.env->release, st.env->speaks.newest};
    members.push_back({{"name", m.name},
                       {"state", p.up ? "up" : "down"},
                       {"why", p.via ? p.why + "; requests go through " + st.env->name_of(*p.via) : p.why},
                       {"host", m.host},
                       {"peer_port", m.peer_port},
                       {"resp_port", m.resp_port},
                       {"zone", m.zone},
                       {"drained", p.drained},
                       {"epoch", p.epoch},
                       {"release", p.release},
                       {"message_version", p.version},
                       {"weight", m.weight},
                       {"partitions", owned[m.id]},
                       {"primaries", led[m.id]}});
    if (auto fault = st.facts.fault_of(m.id); !fault.empty())
      members.back()["unfit"] = std::move(fault);
    if (const auto* since = find_value(st.unfit_since, m.id))
      members.back()["unfit_ms"] = in_ms(now - *since);
    auto disk = st.env->shared->leases.sync_times_of(m.id);
    if (const auto* since = find_value(st.limping_since, m.id); since != nullptr && p.up && disk.is_limping())
      members.back().update({{"slow_sync_ms", in_ms(disk.held)},
                             {"slow_disk_ms", in_ms(now - *since)},
                             {"disk_on_probation", !disk.is_slow_now()}});
    if (p.via)
      members.back()["via"] = st.env->name_of(*p.via);
    if (m.is_vacated())
      members.back()["vacated"] = true;
    if (!p.up)
      members.back()["down_ms"] = in_ms(now - p.down_since);
    if (is_being_dialled(p, now))
      members.back()["awaited"] = true;
  }
  nlohmann::json buckets = nlohmann::json::array();
  for (const auto& b : protocol::listed_buckets(ring))
    buckets.push_back(bucket_json(st, b));
  const auto& storage = st.env->config.storage;
  auto& clock = st.env->shared.write().clock; // look() also renews the correction.
  return {{"cluster", st.env->config.cluster},
          {"cluster_id", protocol::cluster_id_of(st.env->origin)},
          {"founding_id", st.env->shared->founding != 0 ? protocol::cluster_id_of(st.env->shared->founding) : ""},
          {"node", st.env->name},
          {"epoch", ring.epoch},
          {"partitions", ring.partitions()},
          {"partitions_in_use", used.size()},
          {"incarnation", fmt::format("{:016x}", st.env->incarnation)},
          {"uptime_ms", in_ms(now - st.started)},
          {"clock_ahead_ms", clock ? clock->look().host_ahead / 1000 : 0},
          {"caches_mb", storage.cache_mb.value_or(0) + storage.object_cache_mb.value_or(0)},
          {"lanes", st.options.lanes.size()},
          {"transport", st.env->config.peers.transport == config::transport::direct ? "direct" : "caf"},
          {"lane_links", st.lane_links},
          {"members", std::move(members)},
          {"buckets", std::move(buckets)}};
}

/// Adds the level of each member's disk, a warning that names those which are short of space, and this node's numbers.
void add_disks(const node_state& st, nlohmann::json& status, std::map<std::string, uint64_t>& counters) {
  std::vector<std::string> warnings;
  auto entry = status["members"].begin();
  for (const auto& m : st.ring->members) {
    auto level = st.env->shared->disks.level_of(m.id);
    (*entry++)["disk"] = to_string(level);
    if (level != protocol::disk_level::ample)
      warnings.push_back(fmt::format("the disk of {} {}", m.name, in_words(level)));
  }
  if (!warnings.empty())
    status["disks"] =
        fmt::format("{}: delete keys, or add disk space. A repair or a rebuild leaves old files in damaged/",
                    fmt::join(warnings, "; "));
  auto own = st.env->shared->disks.own_state();
  counters["disk_level"] = static_cast<uint64_t>(own.level);
  counters["disk_room_bytes"] = own.room;
  counters["disk_reserve_bytes"] = own.reserve;
}

void add_tombstones(const protocol::tombstone_outlook& x, nlohmann::json& status,
                    std::map<std::string, uint64_t>& counters) {
  if (!x.warning.empty())
    status["tombstones"] = x.warning;
  counters["tombstone_bytes"] = x.load.bytes;
  counters["tombstone_bytes_max"] = x.bytes_max;
  counters["tombstone_level"] = static_cast<uint64_t>(x.level);
}

/// Adds the slow members with the cause, and the advice for links that are too slow for the leases.
void add_slow_members(node_self self, nlohmann::json& status, std::map<std::string, uint64_t>& counters) {
  const auto& st = self->state;
  auto report = st.env->shared->condition.get().slow;
  counters["members_slow"] = report.members.size();
  counters["links_too_slow"] = report.links.empty() ? 0 : 1;
  for (size_t i = 0; i < st.ring->members.size(); ++i) {
    auto& member = status["members"][i];
    auto cause = report.members.find(st.ring->members[i].id);
    if (cause != report.members.end()) {
      member["slow"] = cause->second;
      member["slow_ms"] = in_ms(self->clock().now().time_since_epoch() - report.since[cause->first]);
    }
    if (member["why"].get<std::string>().starts_with("too slow: ")) // It has the cause of its first moment.
      member["why"] = cause != report.members.end() ? "too slow: " + cause->second : "too slow at first, then silent";
    if (report.avoided_by.contains(st.ring->members[i].id))
      member["avoids_this_node"] = true;
  }
  if (!report.links.empty())
    status["slow_links"] = report.links;
  auto summary = report.summary(*st.ring);
  if (!summary.empty())
    status["slow"] = summary;
  if (status.contains("safety") && (!report.links.empty() || !report.avoided_by.empty()))
    status["safety"] = summary;
}

/// Adds a row for each member that is damaged, was repaired lately, keeps restarting, or has differing settings.
void add_incidents(const node_state& st, nlohmann::json& status) {
  auto entry = status["members"].begin();
  for (const auto& m : st.ring->members) {
    auto& member = *entry++;
    auto x = st.env->shared->condition.incidents_of(m.id);
    if (!x.damage.empty() && member["state"] == "down")
      member["why"] = "its data is damaged";
    else if (!x.damage.empty() && status.contains("safety"))
      status["safety"] = m.name + " has damaged data: see incidents";
    if (!x.differing_settings.empty())
      status["settings"].push_back(
          {{"name", m.name}, {"warning", "its configuration differs from the cluster in " + x.differing_settings}});
    if (x.is_notable())
      status["incidents"].push_back(
          {{"name", m.name}, {"repairs_24h", x.repairs}, {"restarts_1h", x.restarts}, {"damage", x.damage}});
  }
}

/// Adds how far each zone is behind, and what the loss of a zone would stop. @param s from the handoff actor.
void add_zones(node_self self, nlohmann::json& status, const stats& s) {
  const auto& st = self->state;
  for (const auto& [name, x] : st.zones.by_zone(*st.ring, st.facts.up, s.lags, self->clock().now().time_since_epoch()))
    status["zones"].push_back({{"name", name},
                               {"members", x.members},
                               {"members_up", x.up},
                               {"strong_primaries", x.primaries},
                               {"not_in_sync", x.not_in_sync},
                               {"lag_ms", in_ms(x.lag)}});
  if (auto risks = protocol::zone_risks(*st.ring); !risks.empty())
    status["zone_risks"] = std::move(risks);
}

/// Adds the time left, or the guard that holds, to each absent or vacated member.
void add_vacating(nlohmann::json& status, const protocol::ring& ring, const stats& s) {
  for (size_t i = 0; i < ring.members.size(); ++i)
    if (auto note = s.vacating.find(ring.members[i].id); note != s.vacating.end())
      status["members"][i]["vacating"] = note->second;
}

std::string names_of(const node_env& env, const std::vector<node_id>& nodes) {
  return joined(nodes, ", ", [&](node_id id) { return env.name_of(id); });
}

/// What operators want to know of sync; of hints the oldest.
void add_sync(nlohmann::json& status, const node_env& env, const protocol::ring& ring, const stats& s) {
  constexpr size_t hints_max = 1000;
  auto hints = nlohmann::json::array();
  auto now_ms = env.wall_ms();
  for (const auto& h : s.hints) {
    if (hints.size() == hints_max)
      break;
    const auto* bucket = ring.find_bucket(h.vnode.bucket);
    hints.push_back({{"bucket", bucket != nullptr ? bucket->name : ""},
                     {"partition", h.vnode.partition},
                     {"for", names_of(env, h.waits_for)},
                     {"writes", h.writes},
                     {"keys", h.keys},
                     {"bytes", h.bytes},
                     {"age_ms", now_ms - std::min(now_ms, h.since_ms)}});
  }
  auto peers = nlohmann::json::array();
  for (const auto& p : s.peers)
    peers.push_back({{"peer", env.name_of(p.id)},
                     {"heard_ms_ago", p.heard ? nlohmann::json(p.heard->count()) : nlohmann::json(nullptr)},
                     {"we_lack", p.behind},
                     {"it_lacks", p.ahead}});
  status["hints"] = std::move(hints);
  status["sync"] = std::move(peers);
  if (none_of(ring.buckets, [](const auto& b) { return b.has_sessions(); }))
    return;
  status["sessions"] = {{"oldest_unsettled_ms", 0}, {"lacking", ""}};
  if (const auto* bucket = s.unsettled ? ring.find_bucket(s.unsettled->vnode.bucket) : nullptr) {
    protocol::dot_clock write;
    write.add(s.unsettled->write);
    status["sessions"] = {{"oldest_unsettled_ms", s.unsettled->age / std::chrono::milliseconds{1}},
                          {"bucket", bucket->name},
                          {"partition", s.unsettled->vnode.partition},
                          {"write", in_words(write)},
                          {"lacking", names_of(env, s.unsettled->lacking)}};
  }
}

void add_waiting_requests(nlohmann::json& status, const protocol::ring& ring, const stats& s) {
  for (const auto& x : s.waiting)
    if (const auto* bucket = ring.find_bucket(x.where.bucket))
      status["waiting_requests"].push_back({{"bucket", bucket->name},
                                            {"partition", x.where.partition},
                                            {"waited_ms", in_ms(x.age)},
                                            {"waits_for", x.waits_for}});
}

nlohmann::json stop_check_json(const node_state& st, const protocol::backlog_report& backlog) {
  std::map<node_id, uint64_t> epochs;
  for (const auto& [node, peer] : st.peers)
    if (peer.up)
      epochs[node] = peer.epoch;
  auto found = protocol::check_stop(*st.ring, st.facts, st.condition, epochs, backlog, st.env->shared->disks);
  return {{"node", found.node}, {"cluster", found.cluster}, {"warning", found.warning}};
}

/// Asks every child for its counters, adds them up by name, and answers when all have answered.
struct gathering {
  nlohmann::json status;
  protocol::ring_ptr ring; ///< The ring from which `status` was made.
  protocol::node_facts facts;
  std::map<vnode_id, std::set<node_id>> incomplete;
  std::map<std::string, uint64_t> sums;
  size_t waiting = 0;
  std::function<void(std::string)> answer;

  void done() {
    if (--waiting > 0)
      return;
    size_t index = 0;
    for (const auto& b : protocol::listed_buckets(*ring)) {
      auto copies = protocol::count_copies(*ring, b, facts, incomplete);
      auto& entry = status["buckets"][index++];
      entry.update({{"id", b.id}, {"copies_live", copies.live}, {"copies_wanted", copies.wanted}});
      if (b.predecessor)
        entry["former_id"] = *b.predecessor;
      if (auto zones = protocol::zones_without_quorum(*ring, b, facts, incomplete); !zones.empty())
        entry["zones_without_quorum"] = zones;
      for (const auto& m : ring->members)
        if (protocol::may_hold_last_copy(*ring, m.id, b, ring->owners_of(0, b).size()))
          entry["last_copies_may_be_at"].push_back(m.name);
    }
    std::map<node_id, size_t> to_fill;
    for (const auto& [vnode, owners] : incomplete)
      for (auto owner : owners)
        ++to_fill[owner];
    for (size_t i = 0; i < ring->members.size(); ++i)
      if (const auto* count = find_value(to_fill, ring->members[i].id))
        status["members"][i]["copies_to_fill"] = *count;
    if (sums["agreement_blocked"] > 0)
      status["blocked"] = cure_of_new_directories;
    sums["agreement_blocked"] = status.contains("blocked") ? 1 : 0;
    status["counters"] = sums;
    answer(json_text(status));
  }
};

} // namespace

void on_status(node_self self, const status_query& query) {
  auto& st = self->state;
  auto all = std::make_shared<gathering>();
  all->status = status_json(self);
  all->ring = st.ring;
  all->facts = st.facts;
  all->sums["unfit"] = st.condition.fault.why.empty() ? 0 : 1;
  if (!st.condition.fault.why.empty())
    all->status["unfit"] = st.condition.fault.why;
  if (st.condition.fault.steps_aside)
    all->status["steps_aside"] = true;
  if (!st.out_of_memory.empty())
    all->status["out_of_memory"] = st.out_of_memory;
  if (auto strong = strong_json(st, all->sums); !strong.empty())
    all->status["strong"] = std::move(strong);
  if (auto cause = protocol::cause_of_outage(*st.ring, st.facts); !cause.empty())
    all->status["cause"] = with_rejections(st, std::move(cause));
  auto stall = cure_of_stall(st, self->clock().now().time_since_epoch());
  if (auto why = cause_of_block(st, stall); !why.empty())
    all->status["blocked"] = with_rejections(st, std::move(why));
  if (const auto& job = st.ring->sharding; job && job->paused)
    all->status["paused"] = fmt::format("the sharding of bucket {} {}", st.ring->find_bucket(job->source)->name,
                                        job->has_failed ? "has stopped: " + job->note : "is paused");
  else if (st.ring->job && st.ring->job->paused)
    all->status["paused"] = "the change of the members is paused";
  if (auto board = st.env->shared->condition.get(); protocol::is_served(*st.ring))
    all->status["safety"] = with_rejections(
        st, protocol::safety_of(*st.ring, who_takes_requests(st), board.directories, stall, board.filling));
  add_slow_members(self, all->status, all->sums);
  add_disks(st, all->status, all->sums);
  add_tombstones(st.tombstones, all->status, all->sums);
  add_incidents(st, all->status);
  all->answer = query.answer;
  auto children = st.coordinators;
  children.insert(children.end(), st.replicas.begin(), st.replicas.end());
  children.push_back(st.handoff);
  children.push_back(st.ring_manager);
  all->waiting = children.size();
  for (const auto& child : children)
    self->request(child, node_state::status_timeout, stats_request{})
        .then(
            [self, all](const stats& s) {
              for (const auto& [name, value] : s.counters)
                all->sums[name] += value;
              add_waiting_requests(all->status, *all->ring, s);
              add_vacating(all->status, *all->ring, s);
              if (s.sizes)
                add_cluster_sizes(all->status, *self->state.env, *all->ring, *s.sizes);
              if (s.backlog) {
                all->status["stop_check"] = stop_check_json(self->state, *s.backlog);
                add_zones(self, all->status, s);
              }
              all->incomplete.insert(s.incomplete.begin(), s.incomplete.end());
              if (!s.peers.empty())
                add_sync(all->status, *self->state.env, *self->state.ring, s);
              all->done();
            },
            [all](const caf::error&) {
              ++all->sums["status_unanswered"]; // Said rather than hidden: an actor is stuck or stopping.
              all->done();
            });
}

} // namespace crema
