#include "apps/simulation/checkers/model.hpp"

#include <algorithm>

namespace crema::simulation {

expiry_clock::expiry_clock(const evidence& e, const operation& op)
    : faults_(e.faults), until_(op.completed), earliest_(std::min(op.wall_invoked, op.wall_completed)),
      latest_(std::max(op.wall_invoked, op.wall_completed)), latest_anywhere_(e.faults.highest_wall_ms({}, until_)) {
  // The time that a node goes by moves when its own clock does, and when it hears of others.
  auto passed = latest_ - earliest_, should = milliseconds_of(op.completed - op.invoked);
  auto moved = std::max(passed, should) - std::min(passed, should);
  earliest_ -= std::min(earliest_, moved);
  latest_ += moved;
  if (e.faults.clock_changed(op.node, op.invoked, op.completed)) {
    earliest_ = 0;
    latest_ = UINT64_MAX;
  }
}

bool expiry_clock::may_have_passed(protocol::expiry_ms deadline, sim_time written) const {
  if (deadline == 0 || deadline > std::max(latest_, latest_anywhere_))
    return false;
  // A clock's reading from long before the write cannot expire the value. Nodes tell each other up to which time
  // values have expired, and that message may take minutes.
  constexpr std::chrono::minutes on_its_way{4};
  return deadline <= latest_ || deadline <= faults_.highest_wall_ms(written - on_its_way, until_);
}

bool expiry_clock::gone_for_sure(const write_record& w) const {
  return has_passed(w.expires_at) && all_of(w.amendments, [this](const auto& x) { return has_passed(x.expires_at); });
}

bool expiry_clock::may_be_gone(const write_record& w) const {
  return may_have_passed(w.expires_at, w.at) ||
         any_of(w.amendments, [this](const auto& x) { return may_have_passed(x.expires_at, x.at); });
}

} // namespace crema::simulation
