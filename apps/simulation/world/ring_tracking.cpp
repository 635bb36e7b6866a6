// Tracks the rings that the nodes store, checks that they agree, and answers questions about members and owners.
#include "apps/simulation/world/world_impl.hpp"

#include "actors/node/node_setup.hpp"
#include "apps/simulation/sites/ring_audit.hpp"
#include "base/text.hpp"
#include "protocol/ring/ring_encoding.hpp"
#include "protocol/ring/slot.hpp"
#include "protocol/topology/topology_copies.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

constexpr uint64_t far_ahead = 1'000'000; // No run agrees on so many epochs.

/// A forced epoch leaves each partition with the owners that remain, however few they are.
bool has_forced_removal(const std::vector<world::known_ring>& rings) {
  return std::adjacent_find(rings.begin(), rings.end(), [](const auto& before, const auto& after) {
           return after.ring->epoch >= before.ring->epoch + far_ahead &&
                  after.ring->members.size() < before.ring->members.size();
         }) != rings.end();
}

} // namespace

void world::impl::note_ring(protocol::ring ring) {
  for (const auto& m : ring.members)
    for (size_t n = 0; n < nodes.size(); ++n)
      if (name(n) == m.name)
        indexes.emplace(m.id, n);
  for (const auto* all : {&ring.buckets, &ring.hidden})
    for (const auto& b : *all)
      if (find_bucket(cluster, b.id) == nullptr) {
        cluster.buckets.push_back(b);
        if (b.id >= protocol::ring::first_of_run_time)
          cluster.buckets.back().name += fmt::format("#{}", b.id);
      }
  if (!rings.empty() && ring.epoch <= rings.back().ring->epoch)
    return;
  note_roles(ring);
  auto fault = cluster.vacate_after.count() != 0 ? fault_of_table(ring) : "";
  rings.push_back({std::make_shared<const protocol::ring>(std::move(ring)), now()});
  if (!fault.empty() && !has_forced_removal(rings))
    report({"every zone has its copies", fault, now()});
}

/// Traces the owners and roles that this epoch has changed.
void world::impl::note_roles(const protocol::ring& ring) {
  if (!traced.to_file())
    return;
  auto names = [this](const auto& ids) { return joined(ids, " ", [this](node_id x) { return name(indexes.at(x)); }); };
  for (const auto& b : ring.buckets)
    for (auto p : protocol::partitions_in_use(ring, b)) {
      auto rows_in = [&](const protocol::ring& x) { return std::pair{x.owners_of(p, b), x.also_written(p, b)}; };
      if (auto rows = rows_in(ring); !rings.empty() && rows != rows_in(*rings.back().ring))
        note(fmt::format("epoch {}: {}/{}: owners are {}; also written: {}", ring.epoch, b.name, p, names(rows.first),
                         names(rows.second)));
    }
  for (const auto& [vnode, roles] : ring.roles) {
    if (roles.since != ring.epoch)
      continue;
    note(fmt::format("epoch {}: {}/{}: {} is the primary since {}, in sync are {}", ring.epoch,
                     bucket_name(vnode.bucket), vnode.partition, name(indexes.at(roles.primary)), roles.term,
                     names(roles.in_sync)));
  }
}

bool world::impl::has_left(size_t n) const {
  const auto& newest = *rings.back().ring;
  const auto* named = newest.find(name(n));
  // A later plan may have given the name to a new member, which needs an empty disk.
  auto is_removed = named == nullptr || (nodes[n].ring && named->id != nodes[n].self);
  return is_removed && protocol::known_to_majority(newest, [this](node_id id) {
           auto at = indexes.find(id);
           return at != indexes.end() && nodes[at->second].ring ? nodes[at->second].ring->epoch : 0;
         });
}

void world::impl::has_ring(size_t n, protocol::ring_ptr ring) {
  nodes[n].ring = ring;
  nodes[n].rings.push_back({std::move(ring), now()});
}

/// A node has this on its disk now, though it may still lose it with the power.
void world::impl::on_record(size_t n, const std::string& record) {
  auto x = protocol::decode_agreement_record(record);
  auto ring = x ? protocol::decode_ring(x->value) : std::nullopt;
  if (!ring || ring->epoch != x->number)
    return report({"epochs are agreed on", name(n) + " stores an agreement that does not decode", now()});
  auto [value, fresh] = values.emplace(x->number, x->value);
  if (!fresh && value->second != x->value)
    report({"epochs are agreed on",
            fmt::format("{} has another epoch {} than others had, or itself before", name(n), x->number), now()});
  const auto& mine = nodes[n].ring;
  if (mine && ring->epoch < mine->epoch)
    report({"epochs never go back", fmt::format("{} goes from epoch {} back to {}", name(n), mine->epoch, ring->epoch),
            now()});
  if (mine && ring->epoch == mine->epoch)
    return;
  has_ring(n, std::make_shared<const protocol::ring>(*ring));
  note(fmt::format("{} has epoch {}", name(n), ring->epoch));
  note_ring(std::move(*ring));
  if (ring_written)
    ring_written(n);
}

void world::impl::on_sync(size_t n) {
  if (nodes[n].ring)
    nodes[n].epoch_synced = nodes[n].ring->epoch;
}

std::vector<size_t> world::owners(bucket_id bucket, const std::string& key) const {
  std::vector<size_t> result;
  const auto& ring = newest_ring();
  if (const auto* b = ring.find_bucket(bucket); b != nullptr)
    for (auto id : ring.owners_of(b->partition_of(key, ring.partitions()), *b))
      result.push_back(index_of(id));
  return result;
}

const protocol::ring& world::newest_ring() const { return *impl_->rings.back().ring; }
const std::vector<world::known_ring>& world::rings() const { return impl_->rings; }
bool world::member(size_t node) const { return newest_ring().find(impl_->name(node)) != nullptr; }
bool world::is_named(size_t node) const {
  auto copy = impl_->nodes[node].copy_id;
  return copy == 0 || newest_ring().epoch == 1 || newest_ring().find(impl_->name(node))->directory == copy;
}
bool world::has_left(size_t node) const { return impl_->has_left(node); }
const protocol::ring& world::ring_of(size_t node) const {
  return impl_->nodes[node].ring ? *impl_->nodes[node].ring : *rings().front().ring;
}
uint64_t world::epoch(size_t node) const { return impl_->nodes[node].ring ? impl_->nodes[node].ring->epoch : 0; }
void world::on_ring(std::function<void(size_t node)> what) { impl_->ring_written = std::move(what); }
bool world::knew_bucket(size_t node, bucket_id bucket, bool there, sim_time from, sim_time to) const {
  const auto& known = impl_->nodes[node].rings;
  for (auto x = known.begin(); x != known.end() && x->since <= to; ++x) {
    auto next = std::next(x);
    auto at_the_time = next == known.end() || next->since > from;
    if (at_the_time && (!x->ring || (x->ring->find_bucket(bucket) != nullptr) != there))
      return false;
  }
  return !known.empty() && known.front().since <= from;
}
size_t world::index_of(node_id id) const {
  auto found = impl_->indexes.find(id);
  return found != impl_->indexes.end() ? found->second : nodes();
}

std::vector<world::ownership> world::ownerships(bucket_id bucket, const std::string& key) const {
  std::vector<ownership> result;
  auto indexes = [this](const std::vector<node_id>& ids) {
    std::vector<size_t> nodes;
    nodes.reserve(ids.size());
    for (auto id : ids)
      nodes.push_back(index_of(id));
    return nodes;
  };
  for (const auto& known : rings()) {
    const auto* b = known.ring->find_bucket(bucket);
    if (b == nullptr)
      continue;
    auto partition = b->partition_of(key, known.ring->partitions());
    ownership x{result.empty() ? sim_time{} : known.since, indexes(known.ring->owners_of(partition, *b)),
                indexes(known.ring->also_written(partition, *b)), b->present()};
    x.gets_local_w = known.ring->joint() && b->beside().zones.local_w && !b->zones.local_w;
    x.zones.resize(b->zones.n_per_zone != 0 ? nodes() : 0);
    for (const auto& m : known.ring->members) {
      x.has_vacated = x.has_vacated || (m.is_vacated() && known.ring->owns(m.id, partition, *b));
      if (!x.zones.empty())
        x.zones[index_of(m.id)] = m.zone;
    }
    auto fields = [](const ownership& o) {
      return std::tie(o.owners, o.others, o.numbers, o.zones, o.has_vacated, o.gets_local_w);
    };
    if (result.empty() || fields(result.back()) != fields(x))
      result.push_back(std::move(x));
  }
  return result;
}

} // namespace crema::simulation
