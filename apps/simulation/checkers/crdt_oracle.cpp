#include "apps/simulation/checkers/crdt_oracle.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

bool has_effect(const evidence& e, const write_record& w, const protocol::dot_clock& clock, sim_time at) {
  return clock.contains(w.id) && (!w.closed || at < e.writes.at({w.vnode, w.id}).closed_at);
}

crdt_state state_of_dots(const evidence& e, const key_model& k, const protocol::dot_clock& clock, sim_time at) {
  std::vector<const crdt_state*> deltas;
  for (const auto& w : k.writes)
    if (has_effect(e, w, clock, at))
      deltas.push_back(w.delta.get());
  crdt_state state;
  for (auto delta = deltas.begin(); delta != deltas.end(); ++delta) {
    for (const auto& cell : (*delta)->cells) {
      auto removes = [&cell](const crdt_state* other) { return other->removes(cell.first); };
      if (std::none_of(delta, deltas.end(), removes) &&
          std::none_of(deltas.begin(), delta, removes)) // Likely ones first.
        state.cells.insert(cell);
    }
    for (const auto& [name, x] : (*delta)->runs) {
      auto& run = state.runs[name];
      if (x.last > run.last)
        std::tie(run.last, run.newest) = std::tie(x.last, x.newest);
      if (x.reset > run.reset)
        std::tie(run.reset, run.reset_total) = std::tie(x.reset, x.reset_total);
    }
  }
  return state;
}

std::string fault_of_object(const evidence& e, const key_model& k, const protocol::dot_clock& clock,
                            std::string_view object) {
  auto stored = crdt_state::decode(object);
  if (!stored)
    return "an object that does not decode";
  auto held = stored->text(), wanted = state_of_dots(e, k, clock, sim_time::max()).text();
  return held == wanted ? "" : fmt::format("({}), though the writes in its clock make ({})", held, wanted);
}

bool has_crdt_remains(std::string_view object, const protocol::dot_clock& clock, uint64_t now_ms) {
  constexpr uint64_t soon_ms = 3'600'000; // Clients choose a few seconds or a year.
  auto x = crdt_state::decode(object).value_or(crdt_state{});
  auto is_soon = [now_ms](int64_t deadline) {
    return deadline != 0 && static_cast<uint64_t>(deadline) < now_ms + soon_ms;
  };
  auto deadlines = written_deadlines(x);
  if (!deadlines.empty() && all_of(deadlines, is_soon))
    return true;
  for (const auto& [name, item] : items_of(x))
    if (deadlines.empty() && is_soon(item.copy.second))
      return true;
  if (any_of(x.runs, [](const auto& run) { return !run.second.is_live(); }) ||
      any_of(x.seen_in, [&](const auto& slot) { return clock.covers(slot.second); }))
    return true;
  // The expiry of an empty key is purged only when that write has arrived or been given up.
  auto names_lost_write = !x.seen_in.empty() || !clock.covers(x.seen);
  return items_of(x).empty() && !names_lost_write;
}

} // namespace crema::simulation
