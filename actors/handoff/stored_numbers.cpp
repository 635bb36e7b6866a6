#include "actors/handoff/stored_numbers.hpp"

#include "actors/interfaces.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

directory_id own_directory(storage::store& store, uint64_t fresh, bool restored) {
  auto stored = store.get_meta(stored_number::directory);
  if (!stored.what.ok())
    return {0, stored.what.error};
  if (stored.object && !restored) {
    protocol::byte_reader in{*stored.object};
    if (auto id = in.u64(); in.finished() && id != 0)
      return {id, {}};
    return {0, "the stored id of the data directory does not decode"};
  }
  std::string bytes;
  protocol::byte_writer{bytes}.u64(fresh);
  auto batch = store.make_batch();
  batch->put_meta(stored_number::directory, bytes);
  auto written = store.write(*batch);
  if (written.ok())
    written = store.sync();
  return {fresh, written.error};
}

handoff_memory load_handoff_memory(const storage::store& store, const protocol::ring& ring) {
  handoff_memory memory;
  auto load = [&](const std::string& name) -> std::optional<uint64_t> {
    auto stored = store.get_meta(name);
    if (!stored.what.ok())
      memory.error = stored.what.error;
    if (!stored.object)
      return std::nullopt;
    protocol::byte_reader in{*stored.object};
    auto number = in.u64();
    if (!in.finished())
      memory.error = fmt::format("the stored number \"{}\" does not decode", name);
    return number;
  };
  auto is_first_of_its_name = [&ring](const protocol::member& m) {
    return none_of(ring.removed, [&m](const auto& r) { return r.name == m.name; });
  };
  memory.scrubbed_ms = load(stored_number::scrubbed_ms);
  memory.gaps_scrubbed = load(stored_number::gaps_scrubbed) == 1U;
  memory.was_cut_off = load(stored_number::cut_off) == 1U;
  memory.directories.own = load(stored_number::directory).value_or(0);
  memory.founding = load(stored_number::founding).value_or(0);
  memory.restored = {load(stored_number::restored_newest).value_or(0), load(stored_number::restored_when).value_or(0)};
  memory.all_restored = {load(stored_number::all_restored_newest).value_or(0),
                         load(stored_number::all_restored_when).value_or(0)};
  for (size_t i = 0; auto bound = load(fmt::format("time/{}", i)); ++i) // One bound for each shard that has existed.
    memory.newest = std::max(memory.newest, *bound);
  for (const auto& m : ring.members)
    if (auto met = load(stored_number::first_directory_of(m.id)))
      memory.directories.first.emplace(m.id, *met);
    else if (auto once = is_first_of_its_name(m) ? load(stored_number::first_directory_by_name(m.name)) : std::nullopt)
      memory.directories.first.emplace(m.id, *once);
  return memory;
}

} // namespace crema
