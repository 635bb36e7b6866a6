#include "apps/simulation/workloads/large_key_copies.hpp"

#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "commands/collections/plain_collection.hpp"
#include "protocol/convergent/read.hpp"
#include "storage/stored_rows.hpp"

#include <fmt/ranges.h>

namespace crema::simulation {

/// Nothing: the node has no such collection at present.
std::optional<large_key_copies::collection> large_key_copies::read(const world& w, size_t node, vnode_id id,
                                                                   const std::string& key) {
  auto store = w.store(node);
  auto vnodes = store ? vnodes_of(*store) : std::vector<stored_vnode>{};
  const auto* held = first_where(vnodes, [id](const stored_vnode& x) { return x.id == id; });
  auto record = held != nullptr ? store->get(held->place, key).object : std::nullopt;
  auto object = record ? storage::whole_object(*store, held->place, *record).object : std::nullopt;
  if (!object)
    return std::nullopt;
  protocol::vnode expander{held->place, conflict_rule::crdt, 1, held->clock};
  auto shown = expander.expanded(*object, nullptr, w.newest_ring().uses_periods()).and_then([&](const auto& whole) {
    return protocol::convergent::visible(whole, w.time_ms(node));
  });
  if (!shown || !shown->exists || static_cast<commands::value_type>(shown->type) == commands::value_type::string)
    return std::nullopt;
  collection found{static_cast<commands::value_type>(shown->type), {}, held->clock};
  for (const auto& x : commands::plain_collection::decode(shown->value).members)
    found.members.emplace(x.name, x.value);
  return found;
}

void large_key_copies::take(const world& w, const protocol::bucket& bucket, protocol::feed_result& found) {
  for (const auto& x : found.changes) {
    auto earlier = copies_.extract(x.key);
    const auto* owner = first_where(w.newest_ring().members, [&x](const auto& m) { return m.name == x.owner; });
    if (owner == nullptr)
      continue;
    auto partition = bucket.partition_of(x.key, w.cluster().partitions);
    auto now = read(w, w.index_of(owner->id), {bucket.id, partition}, x.key);
    if (!now)
      continue;
    auto& dots = found.cursor.partitions.at(partition).dots;
    dots.doubtful.join(now->clock);
    dots.doubtful.subtract(dots.have);
    if (x.members && earlier && earlier.mapped().type == now->type) {
      auto read_members = std::exchange(now->members, std::move(earlier.mapped().members));
      for (const auto& name : *x.members) {
        now->members.erase(name);
        now->members.insert(read_members.extract(name));
      }
    }
    copies_.emplace(x.key, std::move(*now));
  }
}

std::string large_key_copies::difference(const world& w, const protocol::bucket& bucket) const {
  for (const auto& [key, copy] : copies_) {
    auto partition = bucket.partition_of(key, w.cluster().partitions);
    auto node = w.index_of(w.newest_ring().owners_of(partition, bucket).front());
    if (auto held = read(w, node, {bucket.id, partition}, key); held && held->members != copy.members)
      return fmt::format("the large key {} of {} has {}, but the consumer has {}", key, bucket.name, held->members,
                         copy.members);
  }
  return {};
}

} // namespace crema::simulation
