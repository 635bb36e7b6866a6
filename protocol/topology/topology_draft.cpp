#include "protocol/topology/topology_draft.hpp"

#include "base/text.hpp"
#include "protocol/ring/claim_groups.hpp"
#include "protocol/ring/zone_copies.hpp"

#include <algorithm>
#include <iterator>

namespace crema::protocol {

namespace {

constexpr uint32_t weight_max = 1000;

const std::vector<replica_group>& groups_before(const ring& now) {
  return now.job && now.joint() ? now.job->groups_before : now.groups;
}

const std::vector<member>& members_before_change(const ring& now) {
  return now.job && now.joint() ? now.job->members_before : now.members;
}

/// True if the local majorities of a bucket change, even if its numbers do not.
bool changes_local_quorums(const ring& now, const topology_draft& draft, const bucket& known) {
  auto per_zone = known.zones.n_per_zone;
  const auto& before = members_before_change(now);
  return per_zone != 0 && !known.has_primaries() &&
         ((now.joint() && known.other == known.present()) || moves_between_zones(before, draft.members) ||
          copies_by_zone(per_zone, before) != copies_by_zone(per_zone, draft.members));
}

size_t size_before(const ring& now, const std::string& name) {
  for (const auto& g : groups_before(now))
    if (g.name == name)
      return g.nodes.size();
  return 0;
}

std::string check_groups(const topology_draft& draft, const ring& now) {
  std::map<std::string, uint32_t> size;
  for (const auto& m : draft.staying()) {
    const auto* group = draft.group_of(m.id);
    if (group == nullptr)
      return m.name + " is in no group (allowed: every node in one of " + draft.group_names() + ")";
    if (group->name.empty())
      return m.name + ": its group has no name (allowed: 1 to 64 letters, digits, _ and -)";
    ++size[group->name];
  }
  auto n = draft.owners_per_partition;
  for (const auto& [name, count] : size) {
    auto before = size_before(now, name);
    if (count < n && (before == 0 || count < before)) // One that was too small already may grow step by step.
      return "group \"" + name + "\" would have " + std::to_string(count) + " nodes for " + std::to_string(n) +
             " owners of every partition (allowed: at least " + std::to_string(n) +
             ", all in one plan; or none: then others get what it has)";
  }
  return {};
}

} // namespace

void take_out_of_groups(std::vector<replica_group>& groups, const std::function<bool(node_id)>& is_gone) {
  for (auto& g : groups)
    std::erase_if(g.nodes, is_gone);
  std::erase_if(groups, [](const auto& g) { return g.nodes.empty(); });
}

std::string listed(const std::vector<std::string>& names) {
  auto result = joined(names);
  return result.empty() ? "none" : result;
}

std::vector<member> topology_draft::staying() const {
  std::vector<member> result;
  std::copy_if(members.begin(), members.end(), std::back_inserter(result), [](const member& m) { return m.stays(); });
  return result;
}

ring_table topology_draft::deal(const ring_table& rows) const {
  auto count = static_cast<uint32_t>(rows.size());
  return groups.empty() ? claim(rows, staying(), count, owners_per_partition)
                        : claim_groups(rows, staying(), groups, count);
}

member* topology_draft::find(const std::string& name) {
  return first_where(members, [&](const member& m) { return m.name == name; });
}

bucket* topology_draft::find_bucket(const std::string& name) {
  return first_where(buckets, [&](const bucket& b) { return b.name == name; });
}

const replica_group* topology_draft::group_of(node_id node) const {
  return first_where(groups, [node](const auto& g) { return contains(g.nodes, node); });
}

std::string topology_draft::group_names() const {
  std::vector<std::string> names;
  for (const auto& g : groups)
    names.push_back(g.name);
  return listed(names);
}

void topology_draft::put(node_id node, const std::string& group) {
  take_out_of_groups(groups, [&](node_id x) { return x == node; });
  auto i = std::find_if(groups.begin(), groups.end(), [&](const replica_group& g) { return g.name == group; });
  if (i == groups.end())
    i = groups.insert(i, {group, {}});
  i->nodes.insert(std::lower_bound(i->nodes.begin(), i->nodes.end(), node), node);
}

void topology_draft::forget(node_id node) {
  members.erase(std::find_if(members.begin(), members.end(), [&](const member& m) { return m.id == node; }));
  take_out_of_groups(groups, [&](node_id x) { return x == node; });
}

bool fits_every_row(const ring& now, const bucket& b) { return b.n == whole_group && !groups_before(now).empty(); }

std::vector<bucket> on_their_way(const ring& now, const topology_draft& draft) {
  auto result = draft.buckets;
  for (auto& b : result) {
    auto wanted = b.present();
    const auto* known = now.find_bucket(b.id);
    if (known != nullptr) {
      b.set(known->present());
      b.other = now.former.empty() ? std::nullopt : known->other;
    } else {
      auto width = static_cast<uint32_t>(now.owners.front().size());
      for (const auto& row : now.owners)
        width = std::min(width, static_cast<uint32_t>(row.size()));
      // It begins with as many copies as there are places, and without its rules if only the next table fits the zones.
      auto awaits_zones = wanted.zones.n_per_zone != 0 &&
                          (now.joint() || !draft.only_buckets || obstacle_in_table(wanted, now.owners, now.members));
      if (auto n = std::min(width, wanted.n); awaits_zones || (!fits_every_row(now, b) && n < wanted.n))
        b.set({n, n / 2 + 1, n / 2 + 1});
    }
    if (now.former.empty() &&
        (b.present() != wanted || (known != nullptr && changes_local_quorums(now, draft, *known))))
      b.other = wanted;
  }
  return result;
}

quorums numbers_to_be(const ring& x, const bucket& b) { return x.joint() ? b.beside() : b.present(); }

bool change_quorums(const std::vector<bucket>& buckets) {
  return any_of(buckets, [](const bucket& b) { return b.other.has_value(); });
}

std::string topology_draft::check(const ring& now) const {
  auto stay = staying();
  auto n = owners_per_partition;
  auto count = std::to_string(stay.size());
  if (stay.empty())
    return "no node would be left (allowed: at least one)";
  for (const auto& m : stay)
    if (m.weight < 1 || m.weight > weight_max)
      return m.name + ": weight " + std::to_string(m.weight) + " is out of range (allowed: 1 to " +
             std::to_string(weight_max) + ")";
  const auto& members_before = members_before_change(now);
  auto is_too_few = [&](auto counts) {
    auto left = count_if(members, counts);
    return left < n && left < count_if(members_before, counts);
  };
  // A vacated member may hold copies for which no other node is left.
  if (is_too_few(std::mem_fn(&member::stays)) || is_too_few([](const member& m) { return !m.departs(); }))
    return "only " + count + " nodes would be left for " + std::to_string(n) +
           " owners of every partition (allowed: at least " + std::to_string(n) +
           " nodes: let others join or replace those that go, or keep fewer copies first)";
  return groups.empty() ? std::string() : check_groups(*this, now);
}

} // namespace crema::protocol
