#include "actors/replica/shard_clock.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

shard_clock::shard_clock(env_ptr env, group_commit& commit, size_t index)
    : env_(std::move(env)), commit_(commit), index_(index) {
  auto persisted = [this](const std::string& name) -> std::optional<timestamp> {
    auto stored = commit_.store().get_meta(name).object;
    protocol::byte_reader in{stored ? std::string_view{*stored} : std::string_view{}};
    auto time = in.u64();
    return stored && in.finished() ? std::optional{time} : std::nullopt;
  };
  for (size_t i = 0; i < shards_max; ++i) { // However many there were.
    stored_time_ = std::max(stored_time_, persisted(fmt::format("stored-time/{}", i)).value_or(0));
    auto bound = persisted(fmt::format("time/{}", i));
    if (!bound)
      continue;
    // A wall clock that was set back while we were down must not give an older time than before.
    if (clock_.observe(*bound, to_micros(*bound)))
      time_bound_ = std::max(time_bound_, *bound);
    keeps_time_ =
        !env_->restored || env_->first_ring->members.size() == 1; // A backup does not know what was announced later.
  }
  if (env_->restored) {
    auto above = std::max(clock_.latest(), from_micros(env_->wall_micros())) + 2 * from_micros(time_reserve_micros);
    clock_.observe(above, to_micros(above));
  }
  times_ = protocol::applied_times{std::max(clock_.latest(), stored_time_)}; // Whatever is stored may be as new.
}

void shard_clock::reserve_time(timestamp time) {
  if (time <= time_bound_)
    return;
  time_bound_ = time + from_micros(time_reserve_micros);
  put_time("time", time_bound_);
}

void shard_clock::put_time(std::string_view name, timestamp time) {
  commit_.put_number(fmt::format("{}/{}", name, index_), time);
}

/// A copy has registers from the far future as its source has them: they are no news, and no reason to go ahead of the
/// wall clock. But what is written after a restart must not be taken for newer.
void shard_clock::note_stored_time(timestamp time) {
  if (clock_.observe(time, env_->time_limit()))
    return reserve_time(clock_.latest());
  if (time <= stored_time_)
    return;
  stored_time_ = time;
  put_time("stored-time", time);
}

/// From now on all that is given is later than `time`. Unlike an observed time it is not checked: a replica that lost
/// its disk has to keep the promise that it made before (docs/internals/eventual.md, "Deletes"). If that puts it ahead
/// of its wall clock, others give dots until the wall clock has caught up.
void shard_clock::pass(timestamp time) {
  clock_.observe(time, to_micros(time));
  reserve_time(clock_.latest());
  keeps_time_ = true;
}

} // namespace crema
