#include "apps/simulation/faults/damage.hpp"

#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "protocol/convergent/large/large_head.hpp"
#include "protocol/convergent/large/rows.hpp"
#include "storage/keys.hpp"

#include <algorithm>

namespace crema::simulation {

namespace {

/// Changes each assigned value and each total.
std::optional<std::string> rotten_crdt(const std::string& object) {
  namespace convergent = protocol::convergent;
  convergent::slot_reader in{object};
  convergent::slot_writer out{in.head()};
  for (convergent::slot_content content; in.more(); in.next()) {
    in.decode(content);
    auto type = in.slot().name.kind;
    for (auto& x : content.cells)
      if (type != convergent::slot_kind::expiry && type != convergent::slot_kind::set)
        x.value = "66666666"; // It has the size of a score.
    for (auto& x : content.runs)
      x.last.total += convergent::exact_sum::of_integer(1);
    out.add(in.slot().name, content, in.slot().seen);
  }
  auto changed = out.take();
  return changed != object ? std::optional{changed} : std::nullopt;
}

/// With another value; nothing, if no client sees one. What expires goes at different moments, and is not repaired.
std::optional<std::string> rotten(const std::string& object) {
  if (protocol::convergent::is_object(object))
    return rotten_crdt(object);
  if (auto x = protocol::decode_lww(object); x && !x->tombstone && x->expires_at == 0) {
    x->value = "rotten";
    return protocol::encode_lww(*x);
  }
  auto x = protocol::decode_siblings(object);
  if (!x || x->siblings.empty() || any_of(x->siblings, [](const auto& s) { return s.expires_at != 0; }))
    return std::nullopt;
  x->siblings.front().value = "rotten";
  return protocol::encode_siblings(*x);
}

vnode_id place_of(const storage::store& store, vnode_id vnode) {
  auto records = records_of(store);
  return records[vnode].place_of(vnode);
}

/// Erases the row of one member. @returns false if the key is not large on this node.
bool lose_row(world& w, size_t node, vnode_id place, const std::string& key, std::string_view object) {
  namespace convergent = protocol::convergent;
  auto head = convergent::large_head::of(w.store(node)->get(place, key).object.value_or(""));
  for (convergent::slot_reader in{object}; head && in.more(); in.next())
    if (const auto& slot = in.slot(); slot.name.is_member() && !slot.live.empty()) {
      w.damage(node, storage::place_of_pages(place),
               convergent::row_name(head->rows_id, convergent::row_kind::slot, slot.name.encode()), {});
      return true;
    }
  return false;
}

bool damage(world& w, const key_model& k, random_stream& random) {
  auto owners = k.owners;
  if (owners.size() < 2 || k.writes.empty())
    return false;
  std::rotate(owners.begin(), owners.begin() + static_cast<std::ptrdiff_t>(random.below(owners.size())), owners.end());
  auto vnode = k.writes.front().vnode;
  auto object = stored_object(*w.store(owners.front()), place_of(*w.store(owners.front()), vnode), k.key).value_or("");
  auto other = rotten(object);
  if (!other)
    return false;
  auto minority = (owners.size() - 1) / 2;
  auto lost = random.one_in(2) || minority == 0;
  auto several = random.between(1, lost ? owners.size() - 1 : minority);
  if (!lost && random.one_in(2))
    other = "rubbish";
  auto in_rows = protocol::convergent::is_object(object) && random.one_in(2);
  for (size_t i = 0; i < several; ++i)
    if (auto place = place_of(*w.store(owners[i]), vnode); !in_rows || !lose_row(w, owners[i], place, k.key, object))
      w.damage(owners[i], place, k.key, lost ? std::string{} : *other);
  return true;
}

} // namespace

size_t damage_some(world& w, const model& m, random_stream& random) {
  size_t damaged = 0;
  for (const auto& [where, k] : m.keys())
    if (random.one_in(3) && damage(w, k, random))
      ++damaged;
  return damaged;
}

std::map<vnode_id, placed_records> damage_strong_partitions(world& w, random_stream& random) {
  std::map<vnode_id, placed_records> before;
  for (const auto& [vnode, roles] : w.newest_ring().roles) {
    auto store = w.store(w.index_of(roles.primary));
    auto records = records_of_replica(*store, vnode);
    auto expires = [&store, id = vnode](const auto& x) {
      return stored_next_deadline(*store, id, x.first.second) != 0;
    };
    if (records.empty() || roles.in_sync.size() < 2 || w.newest_ring().find_bucket(vnode.bucket)->maxmemory != 0 ||
        any_of(records, expires) || !random.one_in(3))
      continue;
    if (has_garbage_pages(records, vnode))
      continue; // The primary is about to free these pages.
    auto lost = std::next(records.begin(), static_cast<std::ptrdiff_t>(random.below(records.size())))->first;
    std::vector<node_id> owners{roles.in_sync.begin(), roles.in_sync.end()};
    auto first = random.below(owners.size());
    for (auto left = random.between(1, owners.size() - 1); left > 0; --left)
      w.damage(w.index_of(owners[(first + left) % owners.size()]), lost.first, lost.second, {});
    before[vnode] = std::move(records);
  }
  return before;
}

} // namespace crema::simulation
