#include "actors/replica/large_key_recovery.hpp"

#include "protocol/convergent/large/lost_rows.hpp"
#include "protocol/sync/damaged_copy.hpp"

namespace crema {

namespace {

namespace convergent = protocol::convergent;

struct harmed_key {
  std::string record;
  convergent::large_head head;
  protocol::dot_clock logged{};
};

struct large_keys {
  std::set<uint64_t> ids;
  std::map<std::string, harmed_key, std::less<>> harmed;
};

result<large_keys> find_large_keys(const held_vnode& at, const storage::store& store) {
  large_keys found;
  CREMA_CHECK(to_result(store.scan(at.node.id(), {}, [&](std::string_view key, std::string_view record) {
    if (auto head = convergent::large_head::of(record)) {
      found.ids.insert({head->rows_id, head->index_id});
      if (convergent::has_lost_rows(*head, at.lost))
        found.harmed.emplace(key, harmed_key{std::string{record}, std::move(*head)});
    }
    return true;
  })));
  CREMA_CHECK(to_result(store.scan_log(at.node.id(), at.node.clock().ranges(), [&](const dot& d, std::string_view key) {
    if (auto x = found.harmed.find(key); x != found.harmed.end())
      x->second.logged.add(d);
    return true;
  })));
  return found;
}

/// Notes the lost slots of the key. @returns its sound part, which is empty if no slot is left.
std::string note_remnant(held_vnode& at, const std::string& key, harmed_key& x, convergent::row_store& rows) {
  auto scan = [&rows](std::string_view after, const auto& visit) { rows.scan(after, visit); };
  auto slots = convergent::lost_slots(x.head, at.lost);
  if (!slots.empty()) {
    x.logged.subtract(convergent::writes_beside(x.head, scan, slots));
    at.lost.add_key(protocol::point_of(protocol::key_tag, key));
    at.remnants[key].slots.add(slots);
    at.remnants[key].writes.join(x.logged);
  }
  return convergent::sound_part(x.record, x.head, scan);
}

} // namespace

result<void> recover_large_keys(held_vnode& at, vnode_table& vnodes, convergent_keys& keys, group_commit& commit) {
  CREMA_TRY(auto found, find_large_keys(at, commit.store()));
  auto had_large_keys = at.lost.contains(protocol::large_keys_mark) || !found.ids.empty();
  CREMA_CHECK(keys.with_rows(at, {}, [&](auto& rows) {
    auto ids = rows.get(convergent::row_store::ids_row);
    had_large_keys = had_large_keys || protocol::byte_reader{ids}.varint() > 0;
  }));
  protocol::mark_large_keys(at.lost, had_large_keys);
  vnodes.save_record(at); // First, because the row of ids is written anew.
  CREMA_CHECK(keys.with_rows(at, {}, [&found](auto& rows) { convergent::recover_ids(rows, found.ids); }));
  for (auto& entry : found.harmed) {
    std::string sound;
    CREMA_CHECK(keys.with_rows(at, {}, [&](auto& rows) { sound = note_remnant(at, entry.first, entry.second, rows); }));
    vnodes.save_record(at); // First, because the rebuilt key no longer shows what it has lost.
    CREMA_CHECK(keys.adopt(at, entry.first, sound, {}));
  }
  at.lost.remove(protocol::all_points(protocol::page_tag));
  protocol::mark_large_keys(at.lost, had_large_keys);
  vnodes.apply_losses(at);
  return {};
}

} // namespace crema
