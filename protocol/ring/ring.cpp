#include "protocol/ring/ring.hpp"

#include "protocol/ring/ring_features.hpp"

#define XXH_INLINE_ALL // Short inputs: the call would cost more than the hash.
#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::protocol {

size_t moved(const ring_table& from, const ring_table& to) {
  size_t count = 0;
  for (size_t p = 0; p < to.size(); ++p)
    for (auto id : to[p])
      if (p >= from.size() || !contains(from[p], id))
        ++count;
  return count;
}

const member* member_with_id(const std::vector<member>& members, node_id id) {
  auto i = std::lower_bound(members.begin(), members.end(), id, [](const member& m, node_id x) { return m.id < x; });
  return i != members.end() && i->id == id ? &*i : nullptr;
}

const member* ring::find(node_id id) const { return member_with_id(members, id); }

const member* ring::find(std::string_view name) const {
  return first_where(members, [name](const member& m) { return m.name == name; });
}

namespace {

/// The part of a row that holds a bucket.
struct places {
  const node_id *begin = nullptr, *end = nullptr;

  places(const ring_table& table, const kept_rows& kept, partition_id partition, std::optional<bucket_id> bucket,
         uint32_t n) {
    if (partition >= table.size())
      return;
    auto own = bucket ? kept.find({*bucket, partition}) : kept.end();
    const auto& row = own != kept.end() ? own->second : table[partition];
    begin = row.data();
    end = begin + std::min<size_t>(n, row.size());
  }

  bool has(node_id node) const { return std::find(begin, end, node) != end; }
  std::vector<node_id> all() const { return {begin, end}; }
};

places owner_places(const ring& x, partition_id partition, copies n) {
  return {x.owners, x.kept, partition, n.of, n.now};
}

places next_places(const ring& x, partition_id partition, copies n) {
  return {x.next, x.kept_beside, partition, n.of, n.beside};
}

} // namespace

std::vector<node_id> ring::owners_of(partition_id partition, copies n) const {
  return owner_places(*this, partition, n).all();
}

bool ring::owns(node_id node, partition_id partition, copies n) const {
  return owner_places(*this, partition, n).has(node);
}

std::vector<node_id> ring::owners_beside(partition_id partition, copies n) const {
  return places{joint() ? next : former, kept_beside, partition, n.of, n.beside}.all();
}

bool ring::keeps_rows_of(bucket_id id) const {
  auto has_row = [id](const kept_rows& rows) {
    auto first = rows.lower_bound({id, 0});
    return first != rows.end() && first->first.bucket == id;
  };
  return has_row(kept) || has_row(kept_beside);
}

bool ring::is_vacated(node_id id) const {
  const auto* m = find(id);
  return m != nullptr && m->is_vacated();
}

bool ring::is_expelled(node_id id) const {
  const auto* m = find(id);
  return m != nullptr && m->expelled != 0;
}

uint64_t ring::last_expulsion() const {
  uint64_t last = 0;
  for (const auto& m : members)
    last = std::max(last, m.expelled);
  return last;
}

const former_member* ring::find_removed(std::string_view name) const {
  auto i = std::find_if(removed.rbegin(), removed.rend(), [name](const former_member& m) { return m.name == name; });
  return i == removed.rend() ? nullptr : &*i;
}

const bucket* ring::find_bucket(bucket_id id) const {
  auto i = std::lower_bound(buckets.begin(), buckets.end(), id, [](const auto& b, bucket_id x) { return b.id < x; });
  if (i != buckets.end() && i->id == id)
    return &*i;
  i = std::find_if(hidden.begin(), hidden.end(), [id](const bucket& b) { return b.id == id; });
  return i != hidden.end() ? &*i : nullptr;
}

const replica_group* ring::group_of(node_id node) const {
  return first_where(groups, [node](const replica_group& g) { return contains(g.nodes, node); });
}

bool ring::joint(partition_id partition, copies n) const {
  return joint() && !(n.of && unsettled.contains({*n.of, partition}));
}

std::vector<node_id> ring::also_written(partition_id partition, copies n) const {
  if (joint() && !joint(partition, n))
    return unsettled.at({*n.of, partition});
  auto others = owners_beside(partition, n);
  auto present = owner_places(*this, partition, n);
  auto same = !n.change && std::is_permutation(others.begin(), others.end(), present.begin, present.end);
  return same ? std::vector<node_id>{} : others;
}

std::vector<node_id> ring::holders_of(partition_id partition, copies n) const {
  auto all = owners_of(partition, n);
  for (auto node : next_places(*this, partition, n).all())
    if (!contains(all, node))
      all.push_back(node);
  return all;
}

bool ring::holds(node_id node, partition_id partition, copies n) const {
  return owns(node, partition, n) || next_places(*this, partition, n).has(node);
}

std::vector<node_id> ring::preference_list(partition_id partition, copies n) const {
  auto list = owners_of(partition, n);
  list.reserve(members.size());
  // Every node must come to the same order: it is a function of ids alone, the same on every machine and release.
  std::vector<std::pair<uint64_t, node_id>> fallbacks;
  for (const auto& m : members) {
    if (m.state != member_state::full || holds(m.id, partition, n)) // The others may be gone with what they hold.
      continue;
    uint32_t id = to_index(m.id);
    const uint8_t bytes[] = {static_cast<uint8_t>(partition), static_cast<uint8_t>(partition >> 8),
                             static_cast<uint8_t>(id),        static_cast<uint8_t>(id >> 8),
                             static_cast<uint8_t>(id >> 16),  static_cast<uint8_t>(id >> 24)};
    fallbacks.emplace_back(XXH64(bytes, sizeof(bytes), 0), m.id);
  }
  std::sort(fallbacks.rbegin(), fallbacks.rend());
  for (const auto& x : fallbacks)
    list.push_back(x.second);
  return list;
}

void note_named(const ring& before, ring& next) {
  for (auto& m : next.members) {
    const auto* known = before.find(m.id);
    if (known == nullptr || known->directory != m.directory)
      m.named = next.epoch;
  }
}

bool ring::has_placement_of(const ring& other) const {
  auto fields = [](const ring& x) {
    return std::tie(x.origin, x.members, x.removed, x.next_id, x.groups, x.buckets, x.next_bucket, x.owners, x.next,
                    x.former, x.since, x.job, x.last_vacating, x.hidden, x.sharding, x.kept, x.kept_beside,
                    x.unsettled);
  };
  return fields(*this) == fields(other);
}

bool operator==(const ring& a, const ring& b) {
  auto fields = [](const ring& x) { return std::tie(x.epoch, x.roles, x.users, x.settings); };
  return fields(a) == fields(b) && a.has_placement_of(b);
}

bool ring::uses_eviction() const {
  return settings.contains(setting::maxmemory) || settings.contains(setting::maxmemory_policy) ||
         any_of(buckets, [](const bucket& b) { return b.has_eviction_settings(); });
}

bool ring::orders_pipelines() const {
  return any_of(buckets, [](const bucket& b) { return b.ordered_pipelines; });
}

bool ring::uses_sites() const {
  auto has_vacated = [](const std::vector<member>& all) {
    return any_of(all, [](const member& m) { return m.is_vacated(); });
  };
  return last_vacating != 0 || last_expulsion() != 0 || has_vacated(members) ||
         (job && has_vacated(job->members_before)) ||
         any_of(buckets, [](const bucket& b) { return b.has_zone_settings(); });
}

bool ring::uses_partial_vacating() const {
  auto has_returned = [](const std::vector<member>& all) {
    return any_of(all, [](const member& m) { return m.state == member_state::returned; });
  };
  return !kept.empty() || !kept_beside.empty() || !unsettled.empty() || has_returned(members) ||
         (job && has_returned(job->members_before));
}

bool ring::uses_sharding_jobs() const {
  return !hidden.empty() || any_of(buckets, [](const bucket& b) { return b.predecessor.has_value(); });
}

bool ring::is_readable_by(uint16_t version) const {
  auto used = features_of(*this);
  return all_of(used, [version](const auto& x) { return x.first_version <= version; });
}

} // namespace crema::protocol
