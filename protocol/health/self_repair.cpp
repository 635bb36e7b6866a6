#include "protocol/health/self_repair.hpp"

#include "base/bytes.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_draft.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

repair_decision stay_out(std::string obstacle) { return {repair_decision::kind::wait, std::move(obstacle)}; }

/// The copies that other members vouch for, judged by one ring.
class copy_survey {
public:
  copy_survey(const ring& newest, const repair_facts& facts) : ring_(newest), self_(newest.find(facts.self)->id) {
    for (const auto& [name, answer] : facts.answers) {
      const auto* m = ring_.find(name);
      if (m != nullptr && m->id != self_ && m->state != member_state::gone && answer.ring.origin == ring_.origin &&
          answer.copies && (m->directory == 0 || m->directory == answer.copies->directory))
        sound_[m->id] = &*answer.copies;
    }
  }

  /// Empty if the other voters can admit a new data directory.
  std::string lack_of_voters() const {
    size_t voters = 0, able = 0;
    std::vector<node_id> absent;
    for (const auto& m : ring_.members) {
      if (!m.votes())
        continue;
      ++voters;
      if (auto found = sound_.find(m.id); found != sound_.end())
        able += m.directory != 0 || found->second->is_sealed ? 1 : 0;
      else if (m.id != self_)
        absent.push_back(m.id);
    }
    if (2 * able > voters)
      return {};
    if (2 * (able + absent.size()) > voters)
      return "a majority of the members must admit a new disk" + waiting_for(absent);
    return "the other members have too few votes to admit a new disk: stop this node, run `crema rebuild`, start it, "
           "and run `crema ctl force-epoch new-disks`";
  }

  /// Empty if the partition can do without this node.
  std::string lack_of_copies(const bucket& b, partition_id partition) const {
    auto others = ring_.holders_of(partition, b);
    others.erase(std::remove(others.begin(), others.end(), self_), others.end());
    if (others.empty())
      return " has no other replica: restore this node's directory from a copy, or give that data up with `crema "
             "rebuild --force`";
    if (b.has_primaries())
      return lack_of_in_sync_replica({b.id, partition});
    auto is_source = [&](node_id node) { return vouches_for(node, {b.id, partition}); };
    return any_of(others, is_source) ? "" : " has no complete replica" + waiting_for(others);
  }

  bool may_hold(const bucket& b, partition_id partition) const {
    auto also = ring_.also_written(partition, b);
    return ring_.holds(self_, partition, b) || std::count(also.begin(), also.end(), self_) > 0;
  }

  size_t sound_in_sync(vnode_id vnode) const {
    auto roles = ring_.roles.find(vnode);
    if (roles == ring_.roles.end())
      return 0;
    const auto& in_sync = roles->second.in_sync;
    return static_cast<size_t>(count_if(in_sync, [&](node_id x) { return vouches_for(x, vnode); }));
  }

private:
  bool vouches_for(node_id node, vnode_id vnode) const {
    auto found = sound_.find(node);
    return found != sound_.end() && found->second->complete.contains(vnode);
  }

  std::string lack_of_in_sync_replica(vnode_id vnode) const {
    auto found = ring_.roles.find(vnode);
    if (found == ring_.roles.end())
      return " has no primary yet";
    const auto& roles = found->second;
    if (roles.unsure() || roles.in_sync == std::set{self_})
      return " may have its newest writes only here: restore this node's directory from a copy, or salvage its data";
    auto others = roles.in_sync;
    others.erase(self_);
    if (sound_in_sync(vnode) == 0)
      return " has no sound replica in sync" + waiting_for({others.begin(), others.end()});
    // This node may be alone in knowing an epoch that dropped the others. The failover brings that to light.
    return roles.in_sync.contains(self_) ? " has not failed over yet" : "";
  }

  std::string waiting_for(const std::vector<node_id>& nodes) const {
    std::vector<std::string> names;
    for (auto node : nodes)
      if (const auto* m = ring_.find(node))
        names.push_back(m->name);
    return ": waiting for " + listed(names) + " to be started, repaired or upgraded";
  }

  const ring& ring_;
  node_id self_;
  std::map<node_id, const member_copies*> sound_;
};

const ring* newest_ring_in(const repair_facts& facts) {
  const ring* newest = nullptr;
  for (const auto& [name, answer] : facts.answers)
    if ((facts.origin == 0 || facts.origin == answer.ring.origin) &&
        (newest == nullptr || answer.ring.epoch > newest->epoch))
      newest = &answer.ring;
  return newest;
}

repair_decision decide_about_files(const repair_facts& facts, bool is_redundant) {
  using kind = repair_decision::kind;
  if (is_redundant)
    return {facts.has_room ? kind::keep_redundant : kind::discard};
  if (facts.kept_databases >= kept_databases_max)
    return stay_out(
        "earlier repairs have kept " + std::to_string(facts.kept_databases) +
        " databases that may hold unreplicated writes: remove the folders damaged* from the data directory");
  if (!facts.has_room)
    return stay_out("the disk has no room for a second database, and the damaged one may hold unreplicated writes: add "
                    "space, or move the folder db out of the data directory");
  return {kind::keep};
}

} // namespace

repair_decision decide_repair(const repair_facts& facts) {
  if (facts.may_have_own_records)
    return {repair_decision::kind::copy};
  if (facts.recent_repairs >= recent_repairs_max)
    return stay_out("it was repaired " + std::to_string(facts.recent_repairs) + " times in 24 hours: replace the disk");
  const auto* newest = newest_ring_in(facts);
  if (newest == nullptr || newest->find(facts.self) == nullptr)
    return stay_out("no node of its cluster answers and knows it as a member: start the other members");
  const copy_survey survey{*newest, facts};
  if (auto lack = survey.lack_of_voters(); !lack.empty())
    return stay_out(std::move(lack));
  auto is_redundant = true;
  for (const auto& b : newest->buckets) {
    // Any request may ask for W = 1, and any member may hold hints.
    is_redundant = is_redundant && b.has_primaries();
    for (auto partition : partitions_in_use(*newest, b)) {
      if (!survey.may_hold(b, partition))
        continue;
      if (auto lack = survey.lack_of_copies(b, partition); !lack.empty())
        return stay_out("partition " + std::to_string(partition) + " of bucket " + b.name + lack);
      // A single other copy may have damage that nobody has read yet.
      is_redundant = is_redundant && survey.sound_in_sync({b.id, partition}) >= 2;
    }
  }
  return decide_about_files(facts, is_redundant);
}

std::string encode(const member_copies& x) {
  std::string bytes;
  byte_writer out{bytes};
  out.u64(x.directory);
  out.u8(x.is_sealed ? 1 : 0);
  for (auto vnode : x.complete) {
    out.varint(vnode.bucket);
    out.varint(vnode.partition);
  }
  return bytes;
}

std::optional<member_copies> decode_member_copies(std::string_view bytes) {
  byte_reader in{bytes};
  member_copies x{in.u64(), in.u8() != 0, {}};
  while (in.ok() && in.left() > 0)
    x.complete.insert({static_cast<bucket_id>(in.varint()), static_cast<partition_id>(in.varint())});
  return in.ok() && encode(x) == bytes ? std::optional{std::move(x)} : std::nullopt;
}

} // namespace crema::protocol
