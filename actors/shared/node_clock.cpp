#include "actors/shared/node_clock.hpp"

#include <ctime>
#include <utility>

namespace crema {

node_clock::node_clock(source wall, source steady)
    : wall_(std::move(wall)), steady_(std::move(steady)), ahead_(wall_() - steady_()) {}

void node_clock::set_others(const std::vector<node_id>& others, const std::vector<node_id>& vacated) {
  std::lock_guard lock{mutex_};
  time_.set_others(others, vacated);
}

void node_clock::heard(node_id from, const protocol::told_time& theirs, uint64_t round_trip) {
  std::lock_guard lock{mutex_};
  time_.heard(from, theirs, round_trip, steady_());
}

node_clock::comparison node_clock::look() {
  std::lock_guard lock{mutex_};
  auto wall = wall_(), steady = steady_();
  auto time = steady + static_cast<uint64_t>(time_.look(wall, steady));
  ahead_.store(time - steady, std::memory_order_relaxed);
  disputed_.store(time_.is_disputed(), std::memory_order_relaxed);
  confirmed_.store(time_.is_confirmed(), std::memory_order_release);
  return {{wall, time_.is_agreed() ? time : 0}, static_cast<int64_t>(wall - time)};
}

namespace {

uint64_t micros_of(clockid_t clock) {
  timespec now{};
  ::clock_gettime(clock, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1'000'000 + static_cast<uint64_t>(now.tv_nsec) / 1000;
}

} // namespace

node_clock::node_clock()
    : node_clock([] { return micros_of(CLOCK_REALTIME); }, [] { return micros_of(CLOCK_BOOTTIME); }) {}

} // namespace crema
