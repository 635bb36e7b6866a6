// The faults of a simulated node's disk: lost writes, a lost or replaced disk, errors, damage, no space and delays.
#include "apps/simulation/world/world_impl.hpp"

#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

void world::crash_machine(size_t node, size_t kept) {
  auto& x = impl_->nodes[node];
  impl_->die(node);
  x.new_id_due |= !x.stopped_cleanly; // This is another boot.
  impl_->note(fmt::format("{}'s machine crashes; {} of {} batches that were not synced survive", impl_->name(node),
                          kept, unsynced_batches(node)));
  storage::crash_machine(*x.disk, kept);
}

void world::remount(size_t node, size_t kept) {
  auto& x = impl_->nodes[node];
  impl_->die(node);
  x.new_id_due |=
      kept < unsynced_batches(node) && !x.stopped_cleanly && !protocol::planted(protocol::bug::replica_id_reused);
  impl_->note(fmt::format("{}'s volume is mounted again; {} of {} batches that were not synced survive",
                          impl_->name(node), kept, unsynced_batches(node)));
  storage::crash_machine(*x.disk, kept);
}

size_t world::unsynced_batches(size_t node) const { return storage::unsynced_batches(*impl_->nodes[node].disk); }

void world::lose_disk(size_t node) {
  impl_->die(node);
  auto& x = impl_->nodes[node];
  x.restored = x.backup != nullptr;
  impl_->note(impl_->name(node) + " loses its disk" + (x.restored ? "; a backup is put in its place" : ""));
  x.disk = x.restored ? std::exchange(x.backup, nullptr) : storage::make_memory_disk();
  x.scans.clear();
  x.directory = x.copy_id = 0;
  impl_->has_ring(node, nullptr);
  x.epoch_synced = 0;
  x.new_id_due = !protocol::planted(protocol::bug::replica_id_reused);
  x.stopped_cleanly = false;
}

void world::move_disk(size_t node) {
  auto& x = impl_->nodes[node];
  impl_->note(impl_->name(node) + " is moved to a new disk");
  x.restored = x.new_id_due = true;
  x.copy_id = impl_->random.next() | 1;
  x.clean_copy = x.stopped_cleanly;
}

void world::back_up(size_t node) {
  impl_->note("the disk of " + impl_->name(node) + " is backed up");
  impl_->nodes[node].backup = storage::copy_of(*impl_->nodes[node].disk);
}

void world::fail_next_write(size_t node) {
  impl_->note("next write of " + impl_->name(node) + " fails");
  storage::fail_writes(*impl_->nodes[node].disk, 0);
}

void world::fail_next_sync(size_t node) {
  impl_->note("next sync of " + impl_->name(node) + " fails");
  storage::fail_syncs(*impl_->nodes[node].disk, 0);
}

void world::fill_disk(size_t node) {
  impl_->note("the disk of " + impl_->name(node) + " is full");
  storage::set_full(*impl_->nodes[node].disk, true);
}

void world::free_disk(size_t node) {
  impl_->note("the disk of " + impl_->name(node) + " has space again");
  storage::set_full(*impl_->nodes[node].disk, false);
}

bool world::has_had_low_disk() const { return impl_->has_had_low_disk; }

void world::set_disk_level(size_t node, protocol::disk_level level) {
  impl_->has_had_low_disk = impl_->has_had_low_disk || level >= protocol::disk_level::low;
  auto& all = impl_->nodes;
  if (all[node].disks->own() == level)
    return;
  impl_->note(fmt::format("the disk of {} is {}", impl_->name(node), to_string(level)));
  all[node].disks->set_own({level});
  auto is_exhausted = [](const auto& x) { return x.disks->own() == protocol::disk_level::exhausted; };
  impl_->all_exhausted_since = all_of(all, is_exhausted) ? std::optional{now()} : std::nullopt;
}

std::optional<sim_time> world::all_exhausted_since() const { return impl_->all_exhausted_since; }

void world::mend_disk(size_t node) {
  impl_->note("the disk of " + impl_->name(node) + " is mended");
  storage::forget_faults(*impl_->nodes[node].disk);
}

void world::damage(size_t node, vnode_id place, const std::string& key, const std::string& object) {
  impl_->note(fmt::format("the disk of {} {} {} of bucket {} partition {}", impl_->name(node),
                          object.empty() ? "loses" : "damages", key, place.bucket, place.partition));
  auto below = storage::open_memory(impl_->nodes[node].disk);
  auto batch = below->make_batch();
  if (object.empty())
    batch->erase(place, key);
  else
    batch->replace(place, key, object);
  if (auto written = below->write(*batch); !written.ok())
    report({"damage", written.error, now()});
}

void world::damage_scans(size_t node, vnode_id place, bad_scan how) {
  impl_->note(
      fmt::format("the scans of {} go wrong in bucket {} place {}", impl_->name(node), place.bucket, place.partition));
  impl_->nodes[node].scans[place] = std::move(how);
}

void world::mend_scans(size_t node) { impl_->nodes[node].scans.clear(); }

void world::slow_disk(size_t node, std::chrono::milliseconds per_sync) {
  impl_->note(fmt::format("a sync of {} takes {} ms", impl_->name(node), per_sync.count()));
  impl_->nodes[node].sync_time = per_sync;
}

void world::hang_disk(size_t node, std::chrono::milliseconds duration) {
  impl_->note(fmt::format("the disk of {} hangs for {} ms", impl_->name(node), duration.count()));
  auto& until = impl_->nodes[node].disk_hangs_until;
  until = std::max<sim_time>(until, now() + duration);
}

void world::stall_writes(size_t node, std::chrono::milliseconds duration) {
  impl_->note(fmt::format("{} has no room for writes for {} ms", impl_->name(node), duration.count()));
  impl_->nodes[node].room_at = now() + duration;
}

} // namespace crema::simulation
