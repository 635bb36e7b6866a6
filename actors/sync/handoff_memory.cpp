// What the handoff actor keeps on disk: numbers, each under a name of its own.
#include "actors/sync/handoff_state.hpp"

#include <algorithm>

namespace crema {

namespace {

/// Names beside handoff_state::scrub_number.
constexpr const char* directory_number = "directory";
constexpr const char* founding_number = "founding";
constexpr const char* restored_newest_number = "restored-newest";
constexpr const char* restored_when_number = "restored-when";
constexpr const char* all_restored_newest_number = "all-restored-newest";
constexpr const char* all_restored_when_number = "all-restored-when";
/// By id: a name may be that of another node one day.
std::string met_number(node_id node) { return "met-id/" + std::to_string(to_index(node)); }
std::string met_number_once(const std::string& node) { return "met/" + node; } // So it was kept before.

} // namespace

void keep(handoff_self self, std::string name, uint64_t number) {
  auto& st = self->state;
  self->send(st.replicas[st.env->self].front(), kept_number{std::move(name), number});
}

void note_directory(handoff_self self, node_id node, uint64_t directory) {
  auto& st = self->state;
  if (!st.directories.first.emplace(node, directory).second)
    return;
  keep(self, met_number(node), directory);
  ask_for_reports(self); // Births wait until it is known to be met.
}

void note_founding(handoff_self self) {
  auto& known = *self->state.env->founding;
  if (known != 0)
    return;
  known = self->state.planner->founding();
  if (known != 0)
    keep(self, founding_number, known);
}

/// @param newest that the copy may hold. An unclean end does not make it another one: then the first counts.
void note_restored(handoff_self self, protocol::restored_data before, timestamp newest) {
  auto& st = self->state;
  if (st.env->restored) {
    // What is lost may have had times up to a reserve ahead; what is given from now on comes after that (shard.cpp).
    before = {before.when != 0 ? before.newest : newest,
              std::max(newest, from_micros(st.env->wall_micros())) + from_micros(time_reserve_micros)};
    keep(self, restored_newest_number, before.newest);
    keep(self, restored_when_number, before.when);
  }
  st.planner->set_own_restored(before);
}

/// It takes all members to find it, and stays true when one of them is down.
protocol::restored_data note_all_restored(handoff_self self, const protocol::restored_data& found) {
  auto& known = self->state.all_restored;
  if (found.when > known.when) {
    known = found;
    keep(self, all_restored_newest_number, known.newest);
    keep(self, all_restored_when_number, known.when);
  }
  return known;
}

directory_id own_directory(storage::store& store, uint64_t fresh, bool restored) {
  auto stored = store.get_meta(directory_number);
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
  batch->put_meta(directory_number, bytes);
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
    return std::none_of(ring.removed.begin(), ring.removed.end(), [&m](const auto& r) { return r.name == m.name; });
  };
  memory.scrubbed_ms = load(handoff_state::scrub_number);
  memory.gaps_scrubbed = load(handoff_state::gaps_scrubbed_number) == 1U;
  memory.directories.own = load(directory_number).value_or(0);
  memory.founding = load(founding_number).value_or(0);
  memory.restored = {load(restored_newest_number).value_or(0), load(restored_when_number).value_or(0)};
  memory.all_restored = {load(all_restored_newest_number).value_or(0), load(all_restored_when_number).value_or(0)};
  for (size_t i = 0; auto bound = load(fmt::format("time/{}", i)); ++i) // Of each shard there was.
    memory.newest = std::max(memory.newest, *bound);
  for (const auto& m : ring.members)
    if (auto met = load(met_number(m.id)))
      memory.directories.first.emplace(m.id, *met);
    else if (auto once = is_first_of_its_name(m) ? load(met_number_once(m.name)) : std::nullopt)
      memory.directories.first.emplace(m.id, *once);
  return memory;
}

} // namespace crema
