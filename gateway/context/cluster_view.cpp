#include "gateway/context/options.hpp"

#include "base/whole_number.hpp"
#include "protocol/topology/sharding_job.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::gateway {

namespace {

template <class Condition>
const protocol::bucket* find_in(const std::vector<protocol::bucket>& buckets, Condition fits) {
  auto found = std::find_if(buckets.begin(), buckets.end(), fits);
  return found == buckets.end() ? nullptr : &*found;
}

} // namespace

const protocol::bucket* cluster_view::find_bucket(std::string_view name_or_db) const {
  if (const auto* named = find_named(name_or_db))
    return named;
  auto db = protocol::to_integer(name_or_db);
  return db && *db >= 0 && *db <= UINT16_MAX ? find_db(static_cast<uint16_t>(*db)) : nullptr;
}

const protocol::bucket* cluster_view::find_named(std::string_view name) const {
  return find_in(buckets, [name](const auto& b) { return b.name == name; });
}

const protocol::bucket* cluster_view::find_db(uint16_t db) const {
  return find_in(buckets, [db](const auto& b) { return b.db == db; });
}

const protocol::bucket* cluster_view::find_bucket(bucket_id id) const {
  return find_in(buckets, [id](const auto& b) { return b.id == id; });
}

const protocol::bucket* cluster_view::find_or_follow(bucket_id id) const {
  return find_in(buckets, [id](const auto& b) { return b.id == id || b.predecessor == id; });
}

const protocol::bucket& cluster_view::default_bucket() const {
  const auto* first = find_db(0);
  return first != nullptr ? *first : buckets.front();
}

std::string cluster_view::check_group(std::string_view name) const {
  if (std::find(groups.begin(), groups.end(), name) != groups.end())
    return {};
  return fmt::format("there is no such replica group (allowed: {})",
                     groups.empty() ? "none, the cluster has no groups" : fmt::format("{}", fmt::join(groups, ", ")));
}

cluster_view view_of(const protocol::ring& ring) {
  cluster_view view;
  view.buckets = protocol::listed_buckets(ring);
  if (auto id = protocol::parse_whole<bucket_id>(ring.settings.text_of(protocol::setting::dropped_db_0));
      id && view.find_db(0) == nullptr) {
    auto& dropped = view.dropped_db_0.emplace(view.default_bucket());
    dropped.name = "0";
    dropped.id = *id;
    dropped.db = 0;
  }
  for (const auto& m : ring.members)
    view.nodes.push_back({m.name, m.host, m.resp_port, m.id, m.is_vacated(), m.weight});
  for (const auto& g : ring.groups)
    view.groups.push_back(g.name);
  for (const auto& b : ring.buckets)
    if (b.in_one_partition)
      for (auto node : ring.owners_of(b.partition_of({}, ring.partitions()), b))
        view.whole_owners[b.id].push_back(node);
  const auto& bucket = view.default_bucket();
  view.copies = bucket.n != protocol::whole_group ? bucket.n : 1;
  if (bucket.n == protocol::whole_group)
    for (const auto& row : ring.owners)
      view.copies = std::max(view.copies, static_cast<uint32_t>(row.size()));
  view.epoch = ring.epoch;
  view.stored = ring.users;
  view.settings = std::make_shared<const protocol::ring_settings>(ring.settings);
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    auto partition = bucket.in_one_partition
                         ? bucket.partition_of({}, ring.partitions())
                         : static_cast<partition_id>(p * bucket.partition_count(ring.partitions()) / ring.partitions());
    auto owners = ring.owners_of(partition, bucket);
    if (auto roles = ring.roles.find({bucket.id, partition}); roles != ring.roles.end())
      std::stable_partition(owners.begin(), owners.end(), [&](node_id o) { return o == roles->second.primary; });
    for (uint32_t i = 0; i < view.copies; ++i) // While there are too few members, one stands there several times.
      view.owners.push_back(static_cast<uint16_t>(ring.find(owners[i % owners.size()]) - ring.members.data()));
  }
  return view;
}

} // namespace crema::gateway
