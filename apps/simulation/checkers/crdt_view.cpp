#include "apps/simulation/checkers/crdt_view.hpp"

namespace crema::simulation {

std::vector<std::pair<crdt_state::item, crdt_state::cell>> items_of(const crdt_state& state) {
  std::vector<std::pair<crdt_state::item, crdt_state::cell>> items;
  for (const auto& [name, x] : state.cells)
    if (!is_expiry(name.first))
      items.emplace_back(name, x);
  for (const auto& [name, x] : state.runs)
    if (x.is_live())
      items.emplace_back(name, x.newest);
  return items;
}

std::set<int64_t> written_deadlines(const crdt_state& state) {
  std::set<int64_t> deadlines;
  for (const auto& [name, x] : state.cells)
    if (is_expiry(name.first))
      deadlines.insert(x.value);
  return deadlines;
}

crdt_view::crdt_view(const crdt_state& state, std::set<crdt_state::item> expired, int64_t deadline)
    : expired_(std::move(expired)) {
  std::map<std::tuple<timestamp, dot, crdt_slot>, std::optional<crdt_state::cell>> by_age; // Runs have no cell.
  for (const auto& [at, x] : state.cells)
    if (!is_expiry(at.first) && !expired_.contains(at))
      by_age[{x.time, at.second, at.first}] = x;
  for (const auto& [at, x] : state.runs)
    if (x.is_live() && !expired_.contains(at))
      by_age.try_emplace({x.newest.time, {at.second.replica, x.last}, at.first});
  if (by_age.empty())
    return;
  auto newest = std::get<timestamp>(by_age.rbegin()->first);
  for (const auto* type : {"string", "set", "zset", "hash"}) // The order that breaks a tie.
    for (auto x = by_age.lower_bound({newest, {}, {}}); x != by_age.end(); ++x)
      type_ = std::get<crdt_slot>(x->first).first == type ? type : type_;
  content_.deadline = deadline;
  for (auto is_bound : {false, true}) // ZADD GT and LT take effect after the other writes.
    for (const auto& [age, x] : by_age)
      if (const auto& slot = std::get<crdt_slot>(age); x && slot.first == type_ && (x->direction != 0) == is_bound)
        if (auto& shown = content_.members.try_emplace(slot, x->value).first->second;
            (x->value - shown) * x->direction >= 0)
          shown = x->value;
  for (const auto& [at, x] : state.runs)
    if (x.is_live() && at.first.first == type_ && !expired_.contains(at))
      content_.members[at.first] += x.newest.value - x.reset_total;
}

namespace {

/// Items with the same copy expire together, unless a deadline or the write of an expiry lies between their births.
using crdt_cohort = std::pair<size_t, std::pair<timestamp, int64_t>>;

crdt_cohort cohort_of(const crdt_state& state, const crdt_state::cell& item) {
  size_t earlier = 0;
  for (const auto& [name, x] : state.cells)
    if (is_expiry(name.first))
      for (auto time : {x.born_ms + 1, static_cast<uint64_t>(x.value)})
        earlier += time <= item.born_ms ? 1 : 0;
  return {earlier, item.copy};
}

} // namespace

bool has_fitting_view(const crdt_state& state, const evidence& e, const operation& op,
                      const std::function<bool(const crdt_view&)>& fits) {
  constexpr size_t cohorts_max = 8;
  expiry_clock clock{e, op};
  std::set<int64_t> open;
  std::set<crdt_state::item> ended;
  std::map<crdt_cohort, std::vector<crdt_state::item>> doubtful;
  for (const auto& [name, x] : items_of(state)) {
    auto deadlines = written_deadlines(state);
    deadlines.insert(x.copy.second);
    auto may_end = false, may_last = false;
    for (auto deadline : deadlines) {
      write_record expiry;
      expiry.expires_at = static_cast<uint64_t>(deadline);
      expiry.at = op.invoked;
      may_end = may_end || clock.may_be_gone(expiry);
      if (!clock.gone_for_sure(expiry)) {
        may_last = true;
        open.insert(deadline);
      }
    }
    if (!may_last)
      ended.insert(name);
    else if (may_end)
      doubtful[cohort_of(state, x)].push_back(name);
  }
  if (doubtful.size() > cohorts_max)
    return true;
  if (open.empty())
    open.insert(0);
  for (size_t choice = 0; choice >> doubtful.size() == 0; ++choice) {
    auto expired = ended;
    size_t bit = 0;
    for (const auto& [cohort, names] : doubtful)
      if ((choice >> bit++ & 1) != 0)
        expired.insert(names.begin(), names.end());
    if (any_of(open, [&](int64_t deadline) { return fits(crdt_view{state, expired, deadline}); }))
      return true;
  }
  return false;
}

} // namespace crema::simulation
