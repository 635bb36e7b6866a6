#include "apps/simulation/checkers/stored_vnodes.hpp"

#include "protocol/convergent/large/large_head.hpp"
#include "storage/keys.hpp"
#include "storage/stored_rows.hpp"

#include <set>

namespace crema::simulation {

std::map<vnode_id, protocol::vnode_record> records_of(const storage::store& store) {
  std::map<vnode_id, protocol::vnode_record> records;
  for (const auto& [vnode, bytes] : store.load_records().records)
    if (auto record = protocol::decode_vnode_record(bytes))
      records.emplace(vnode, std::move(*record));
  return records;
}

std::vector<stored_vnode> vnodes_of(const storage::store& store) {
  auto records = records_of(store);
  std::vector<stored_vnode> result;
  for (auto& [place, clock] : store.load_clocks().clocks) {
    auto id = vnode_at(place);
    if (records[id].place_of(id) == place)
      result.push_back({id, place, std::move(clock)});
  }
  return result;
}

std::optional<std::string> stored_object(const storage::store& store, vnode_id place, std::string_view key) {
  auto record = store.get(place, key).object;
  return record ? storage::whole_object(store, place, *record).object : std::nullopt;
}

size_t unused_rows(const storage::store& store, vnode_id place) {
  std::set<uint64_t> used{0}; // The list of ids.
  auto note_head = [&used](std::string_view /*key*/, std::string_view record) {
    if (auto head = protocol::convergent::large_head::of(record))
      used.insert({head->rows_id, head->index_id});
    return true;
  };
  size_t unused = 0;
  auto note_row = [&](std::string_view name, std::string_view /*row*/) {
    unused += 1 - used.count(protocol::byte_reader{name}.varint());
    return true;
  };
  return store.scan(place, {}, note_head).ok() && store.scan(storage::place_of_pages(place), {}, note_row).ok()
             ? unused
             : SIZE_MAX;
}

} // namespace crema::simulation
