#include "protocol/health/fault_watch.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

std::chrono::nanoseconds fault_watch::waited(std::optional<lease_instant> since, lease_instant now) const {
  return since ? now - std::max(*since, awake_since_) : std::chrono::nanoseconds{};
}

/// The disk comes first, because it also holds up lanes and rings.
std::string fault_watch::cause_of(const vital_signs& signs, lease_instant now) const {
  if (!signs.disk_error.empty())
    return "the disk fails: " + signs.disk_error;
  if (waited(had_space_at_, now) >= sync_max)
    return "the disk has no space left even for deletes";
  if (waited(signs.sync_began, now) >= sync_max)
    return "the disk does not complete a sync";
  if (std::min(signs.longest_read, waited(awake_since_, now)) >= read_max)
    return "the disk does not complete a read";
  if (waited(signs.lane_asked, now) >= lane_max)
    return signs.lane + " has not answered for " + std::to_string(lane_max.count()) + " s";
  if (waited(behind_since_, now) >= adoption_max)
    return "the node cannot adopt the ring that follows epoch " + std::to_string(epoch_);
  return {};
}

/// A blocked lane can cut the node off from its peers. What it knew of them before the lane stopped then still counts.
bool fault_watch::is_replaceable(const vital_signs& signs, lease_instant now) const {
  constexpr std::chrono::seconds blocked{1}, shortly_before{3};
  return signs.others_serve || (!signs.hears_peers && waited(signs.lane_asked, now) >= blocked && others_served_at_ &&
                                *others_served_at_ + shortly_before >= signs.lane_asked);
}

const own_fault& fault_watch::on_tick(const vital_signs& signs, lease_instant now) {
  if (auto before = std::exchange(ticked_, now); !before || now > *before + gap_max)
    awake_since_ = now;
  if (std::exchange(epoch_, signs.epoch) != signs.epoch || signs.newest_epoch <= signs.epoch)
    behind_since_ = now;
  if (!signs.waits_for_space)
    had_space_at_ = now;
  if (fault_.why.empty())
    unfit_since_ = now;
  if (signs.others_serve)
    others_served_at_ = now;
  auto replaceable = is_replaceable(signs, now);
  if (fault_.why.empty() || !replaceable)
    replaceable_since_ = now;

  auto cause = cause_of(signs, now);
  auto persists = !cause.empty();
  if (persists || waited(signs.sync_began, now) >= sync_slow)
    calm_since_ = now;
  if (persists || waited(calm_since_, now) >= recovery)
    fault_.why = std::move(cause);
  fault_.steps_aside = !fault_.why.empty() && replaceable &&
                       (fault_.steps_aside || (persists && now >= replaceable_since_ + aside_after));
  fault_.needs_restart = persists && (waited(signs.lane_asked, now) >= lane_max || now >= unfit_since_ + restart_after);
  return fault_;
}

} // namespace crema::protocol
