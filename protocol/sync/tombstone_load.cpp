#include "protocol/sync/tombstone_load.hpp"

#include "base/text.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {

bool is_worth_freeing(uint64_t bytes, const disk_state& disk) { return bytes > disk.reserve / 16; }

std::string cure_of_tombstones(const ring& ring, const std::set<node_id>& absent) {
  std::vector<std::string> awaited;
  for (const auto& m : ring.members)
    if (absent.contains(m.id) && m.state != member_state::gone)
      awaited.push_back(m.name);
  if (!awaited.empty())
    return "Start " + joined(awaited) + ", or run `crema ctl plan remove " +
           joined(awaited, " + remove ", [](const std::string& name) { return name; }) +
           "` and commit. If too few nodes would remain, add a new one first";
  if (absent.empty())
    return "They are being collected";
  return ring.job && ring.job->paused ? "The removal is paused: run `crema ctl resume`"
                                      : "The removal under way frees them";
}

} // namespace

void tombstone_load::add(const tombstone_load& shard) {
  bytes += shard.bytes;
  log_bytes += shard.log_bytes;
  is_near_limit = is_near_limit || shard.is_near_limit;
  refusing.insert(shard.refusing.begin(), shard.refusing.end());
}

tombstone_outlook assess_tombstones(const tombstone_load& load, uint64_t limit, const disk_state& disk,
                                    const ring& ring, const std::set<node_id>& absent) {
  tombstone_outlook x;
  x.load = load;
  auto disk_limit = load.bytes + disk.room - std::min(disk.room, disk.reserve);
  x.bytes_max = disk.reserve != 0 && (limit == 0 || disk_limit < limit) ? disk_limit : limit;
  x.needs_space = disk.level >= disk_level::full && (load.bytes > 0 || is_worth_freeing(load.log_bytes, disk));
  auto kept = std::to_string((load.bytes + (1U << 20) - 1) >> 20) + " MiB of tombstones for absent members";
  auto warn = [&](tombstone_outlook::stage level, const std::string& cause) {
    x.level = level;
    x.warning = cause + ". " + cure_of_tombstones(ring, absent);
  };
  using stage = tombstone_outlook::stage;
  auto burdens_disk = disk.reserve != 0 && is_worth_freeing(load.bytes, disk);
  if (!load.refusing.empty())
    warn(stage::refusing, "writes are refused: this node keeps " + kept + ", and has reached sync.tombstones_mb_max");
  else if (burdens_disk && disk.level >= disk_level::full)
    warn(stage::refusing, "writes are refused: this node keeps " + kept + ", and its disk is full");
  else if (load.is_near_limit)
    warn(stage::growing,
         "this node keeps " + kept + ", and has reached half of sync.tombstones_mb_max, at which writes stop");
  else if (burdens_disk && (disk.level == disk_level::low || 2 * load.bytes > disk_limit))
    warn(stage::growing, "this node keeps " + kept + ", and they are filling its disk");
  return x;
}

bool delays_copies(uint64_t tombstone_bytes, const disk_state& disk) {
  return disk.level == disk_level::exhausted
             ? tombstone_bytes > 0
             : disk.level == disk_level::full && is_worth_freeing(tombstone_bytes, disk);
}

} // namespace crema::protocol
