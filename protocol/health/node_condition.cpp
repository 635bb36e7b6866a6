#include "protocol/health/node_condition.hpp"

#include "base/text.hpp"
#include "protocol/link/reach.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_force.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

std::function<bool(node_id)> is_one_of(const std::set<node_id>& nodes) {
  return [&nodes](node_id x) { return nodes.contains(x); };
}

void append_part(std::string& text, const char* separator, const std::string& part) {
  if (!part.empty())
    text += (text.empty() ? "" : separator) + part;
}

std::set<node_id> fit_members(const node_facts& facts) {
  std::set<node_id> fit;
  for (auto node : facts.up)
    if (facts.fault_of(node).empty())
      fit.insert(node);
  return fit;
}

std::set<node_id> without_avoiding(std::set<node_id> nodes, const node_facts& facts) {
  for (auto node : facts.avoided_by)
    nodes.erase(node);
  return nodes;
}

/// An exhausted owner has no room to catch up, so it counts for a strong bucket only if it is in sync already.
std::set<node_id> able_in(const ring& ring, const bucket& bucket, const node_facts& facts, std::set<node_id> able) {
  for (auto node : facts.exhausted) {
    auto is_in_sync = [&](const auto& x) {
      const auto& in_sync = x.second.in_sync;
      return x.first.bucket == bucket.id && std::count(in_sync.begin(), in_sync.end(), node) > 0;
    };
    if (none_of(ring.roles, is_in_sync))
      able.erase(node);
  }
  return able;
}

node_standing standing_among(const ring& ring, const std::set<node_id>& up) {
  if (cure_of_minority(ring, is_one_of(up)).empty())
    return node_standing::majority;
  auto is_served = [&](const bucket& x) { return serves_bucket(ring, x, up); };
  return all_of(ring.buckets, is_served) ? node_standing::minority : node_standing::cut_off;
}

/// A vacated member that is back votes again at once. A node whose disk hangs cannot store the epoch that says so.
bool serve_by_themselves(const ring& ring, const node_facts& facts, const std::set<node_id>& peers) {
  auto is_back = [&peers](const member& m) { return m.state == member_state::vacated && peers.contains(m.id); };
  if (facts.fault.why.empty() || none_of(ring.members, is_back))
    return standing_among(ring, peers) != node_standing::cut_off;
  auto later = ring;
  for (auto& m : later.members)
    m.state = is_back(m) ? member_state::returned : m.state;
  return standing_among(later, peers) != node_standing::cut_off;
}

/// True if this node lacks a local quorum, and a peer that could be Sentinel's master lacks none.
bool another_zone_serves_better(const ring& ring, const node_facts& facts) {
  auto has_local_quorums = [&](node_id node) {
    return all_of(ring.buckets, [&](const bucket& b) {
      return !(b.zones.local_r || b.zones.local_w) || serves_bucket(ring, b, facts.up, node);
    });
  };
  return !has_local_quorums(facts.self) && any_of(ring.members, [&](const member& m) {
    return m.votes() && facts.up.contains(m.id) && !facts.drained.contains(m.id) && facts.fault_of(m.id).empty() &&
           has_local_quorums(m.id);
  });
}

std::string addresses_for_clients(const ring& ring, const node_facts& facts, const std::set<node_id>& peers) {
  std::string text;
  for (const auto& m : ring.members) {
    if (!peers.contains(m.id) || facts.drained.contains(m.id) || m.state == member_state::joining ||
        m.state == member_state::gone)
      continue;
    append_part(text, ", ", m.name + " at " + address_text(m.host, m.resp_port));
  }
  return text;
}

std::string cure_of_faults(const ring& ring, const node_facts& facts) {
  std::string text;
  for (const auto& m : ring.members)
    if (auto why = facts.fault_of(m.id); !why.empty() && !m.is_vacated())
      append_part(text, "; ", m.name + " to recover or to be replaced (" + why + ")");
  return text;
}

std::string why_no_quorum(const ring& ring, const node_facts& facts, const std::string& strong_outage) {
  std::string missing;
  for (const auto& m : ring.members)
    if (auto down = facts.down.find(m.id); down != facts.down.end() && !m.is_vacated())
      append_part(missing, ", ",
                  m.name + " (" + (facts.damaged.contains(m.id) ? "its data is damaged" : down->second) + ")");
  if (!missing.empty())
    return "no quorum: cannot reach " + missing;
  if (!strong_outage.empty())
    return strong_outage;
  auto faults = cure_of_faults(ring, facts);
  return faults.empty() ? "no partition has a primary" : "no quorum: requests wait for " + faults;
}

/// A replica that has lost keys of a partition stays in sync only if it is the last one. Members do not tell which of
/// their partitions lack keys, so this may also name one that is served.
bool depends_on_damaged_nodes(const ring& ring, const bucket& bucket, const node_facts& facts) {
  return !facts.damaged.empty() && any_of(ring.roles, [&](const auto& x) {
    return x.first.bucket == bucket.id && x.second.in_sync.size() == 1 && facts.damaged.contains(x.second.primary);
  });
}

/// The primaries that are down while all their backups in sync are down or damaged. Such a backup may be unable to
/// lead.
std::vector<std::string> primaries_without_sound_backup(const ring& ring, const bucket& bucket,
                                                        const node_facts& facts) {
  auto is_sound = [&facts](node_id x) { return facts.up.contains(x) && !facts.damaged.contains(x); };
  std::set<std::string> names;
  for (const auto& [vnode, x] : ring.roles)
    if (vnode.bucket == bucket.id && !facts.up.contains(x.primary) && none_of(x.in_sync, is_sound))
      names.insert(ring.find(x.primary)->name);
  return {names.begin(), names.end()};
}

std::string outage_by_damage(const ring& ring, const node_facts& facts) {
  for (const auto& b : ring.buckets)
    if (depends_on_damaged_nodes(ring, b, facts))
      return "bucket " + b.name +
             " has a partition whose replicas in sync are all on damaged nodes: see `crema ctl status`";
  return {};
}

/// Extends a `cure` that advises starting members: one that stays out because of damage runs already.
std::string with_damaged_absentees(const ring& ring, const node_facts& facts, const std::string& cure) {
  std::vector<std::string> names;
  for (const auto& m : ring.members)
    if (facts.damaged.contains(m.id) && !facts.up.contains(m.id) && !m.is_vacated())
      names.push_back(m.name);
  return names.empty() || cure.empty() ? cure : cure_of_damage(names) + ", or else " + cure;
}

} // namespace

std::string node_facts::fault_of(node_id node) const {
  if (node == self)
    return fault.why;
  auto found = unfit_peers.find(node);
  return found != unfit_peers.end() && up.contains(node) ? found->second : "";
}

std::set<node_id> node_facts::able(const ring& ring) const {
  auto nodes = without_avoiding(fit_members(*this), *this);
  for (const auto& m : ring.members)
    if (auto known = directories.find(m.id);
        m.directory != 0 && known != directories.end() && known->second != m.directory)
      nodes.erase(m.id);
  return nodes;
}

std::string node_condition::why_not_ready() const {
  if (drained)
    return "drained";
  if (!fault.why.empty())
    return fault.why;
  if (starting)
    return "starting";
  return is_left_out ? "the other members go on without this node until it is quick again" : no_quorum;
}

std::string node_condition::why_not_healthy() const {
  auto why = why_not_ready();
  return why.empty() ? strong_outage : why;
}

std::string cure_of_damage(const std::vector<std::string>& names) {
  return "the damaged data of " + joined(names) + " to be repaired (see incidents in `crema ctl status`)";
}

std::string cure_of_minority(const ring& ring, const node_facts& facts) {
  return with_damaged_absentees(ring, facts, cure_of_minority(ring, is_one_of(facts.up)));
}

std::string cure_of_bucket(const ring& ring, const bucket& bucket, const node_facts& facts) {
  if (!facts.avoided_by.empty())
    return cure_of_slow_node;
  auto cure = cure_of(ring, bucket, condition_of(ring, bucket, is_one_of(facts.up)));
  if (cure.empty() && !facts.damaged.empty())
    if (auto awaited = primaries_without_sound_backup(ring, bucket, facts); !awaited.empty())
      cure = start_or_remove(ring, awaited);
  if (!cure.empty() && depends_on_damaged_nodes(ring, bucket, facts))
    cure = "the keys that its replicas in sync have lost to damage (see incidents); " + cure;
  else
    cure = with_damaged_absentees(ring, facts, cure);
  auto able = facts.able(ring);
  if (auto found = condition_of(ring, bucket, is_one_of(able)); found.without_quorum.empty() && found.read_only.empty())
    return cure;
  if (auto minority = cure_of_minority(ring, facts); !minority.empty())
    return minority;
  if (lacks_named_majority(ring, facts.directories))
    return "the members with new or copied data directories to be admitted. The others are no majority, so run `crema "
           "ctl force-epoch new-disks`, which says what is lost";
  append_part(cure, "; ", cure_of_faults(ring, facts));
  return cure;
}

std::string cause_of_outage(const ring& ring, const node_facts& facts) {
  auto cure = cure_of_minority(ring, facts);
  if (cure.empty() || !facts.avoided_by.empty())
    return {};
  size_t voters = 0, reached = 0;
  for (const auto& m : ring.members)
    if (m.votes()) {
      ++voters;
      reached += facts.up.count(m.id);
    }
  return "no majority: this node reaches only " + std::to_string(reached) + " of " + std::to_string(voters) +
         " members, itself included. " + (ring.roles.empty() ? "Changes" : "Strong buckets and changes") +
         " wait for " + cure;
}

copy_counts count_copies(const ring& ring, const bucket& bucket, const node_facts& facts,
                         const std::map<vnode_id, std::set<node_id>>& incomplete) {
  auto able = bucket.has_primaries() ? facts.able(ring) : fit_members(facts);
  if (!bucket.has_primaries()) // Such a member misses new writes. In a strong bucket, the in-sync set tells that.
    std::erase_if(able, is_one_of(facts.exhausted));
  copy_counts worst;
  for (auto partition : partitions_in_use(ring, bucket)) {
    auto holders = ring.owners_of(partition, bucket);
    auto wanted = holders.size();
    if (auto roles = ring.roles.find({bucket.id, partition}); roles != ring.roles.end())
      holders.assign(roles->second.in_sync.begin(), roles->second.in_sync.end());
    if (auto lacking = incomplete.find({bucket.id, partition}); lacking != incomplete.end())
      std::erase_if(holders, is_one_of(lacking->second));
    auto live = std::min(wanted, static_cast<size_t>(count_if(holders, is_one_of(able))));
    if (wanted - live >= worst.wanted - worst.live)
      worst = {live, wanted};
  }
  return worst;
}

std::set<std::string> zones_without_quorum(const ring& ring, const bucket& bucket, const node_facts& facts,
                                           const std::map<vnode_id, std::set<node_id>>& incomplete) {
  auto able = fit_members(facts);
  if (bucket.has_primaries() || (able.size() == ring.members.size() && facts.damaged.empty()))
    return {};
  std::map<std::string, node_id> coordinators; // One for each zone.
  for (const auto& m : ring.members)
    if (facts.up.contains(m.id))
      coordinators.emplace(m.zone, m.id);
  std::set<std::string> zones;
  for (auto partition : partitions_in_use(ring, bucket)) {
    auto counted = able;
    if (auto lacking = incomplete.find({bucket.id, partition}); lacking != incomplete.end())
      std::erase_if(counted, is_one_of(lacking->second));
    for (const auto& [zone, node] : coordinators)
      if (!zones.contains(zone) && !serves_partition(ring, bucket, partition, counted, node))
        zones.insert(zone);
  }
  return zones;
}

node_condition assess(const ring& ring, const node_facts& facts) {
  node_condition x;
  x.starting = facts.starting;
  x.drained = facts.drained.contains(facts.self);
  x.is_left_out = !facts.avoided_by.empty();
  x.fault = facts.fault;

  // Unfit peers do not lower the standing: clients of a cluster whose disks all hang have nowhere better to go.
  const auto* me = ring.find(facts.self);
  x.leaves = me == nullptr || me->state == member_state::leaving;
  auto is_absent =
      x.starting || x.refuses_clients() || me == nullptr || !me->votes() || another_zone_serves_better(ring, facts);
  x.standing = is_absent ? node_standing::absent : standing_among(ring, without_avoiding(facts.up, facts));

  auto fit = fit_members(facts);
  auto able = facts.able(ring);
  auto serves_a_key = facts.founding; // The next node of a new cluster may be started only when the first is ready.
  for (const auto& b : ring.buckets) {
    auto counted = b.has_primaries()                   ? able_in(ring, b, facts, able)
                   : b.durability == durability::fsync ? fit
                                                       : facts.up;
    serves_a_key = serves_a_key || reaches_a_quorum(ring, b, counted, facts.self);
    if (serves_bucket(ring, b, counted, facts.self))
      continue;
    const auto& cure = x.unserved[b.id] =
        b.has_primaries() ? cure_of_bucket(ring, b, facts) : cure_of_faults(ring, facts);
    if (b.has_primaries() && x.strong_outage.empty() && ring.roles.contains(strong_vnodes(ring, b).front()))
      x.strong_outage = "bucket " + b.name + " has no quorum" + (cure.empty() ? "" : ", and waits for " + cure);
  }
  if (x.strong_outage.empty())
    x.strong_outage = outage_by_damage(ring, facts);
  if (facts.has_slow_links && x.strong_outage.empty())
    x.strong_outage = "the links are too slow for peers.failover_ms: see `crema ctl status`";
  if (!serves_a_key)
    x.no_quorum = why_no_quorum(ring, facts, x.strong_outage);

  for (auto node : facts.up)
    if (!fit.contains(node) || facts.drained.contains(node))
      x.shunned.insert(node);
  fit.erase(facts.self);
  x.others = addresses_for_clients(ring, facts, fit);
  x.others_serve = !x.others.empty() && serve_by_themselves(ring, facts, fit);
  return x;
}

} // namespace crema::protocol
