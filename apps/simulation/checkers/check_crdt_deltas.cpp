#include "apps/simulation/checkers/crdt_oracle.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

namespace {

std::string item_name(const crdt_state::item& x) {
  return fmt::format("{} {} of {}", x.first.first, x.first.second, show(x.second));
}

bool increments(const write_record& w, const crdt_state::item& name, const crdt_state::run& x) {
  return w.id == dot{name.second.replica, x.last};
}

/// The run after the increment that precedes `w` in the full history.
crdt_state::run run_before(const key_model& k, const write_record& w, const crdt_state::item& name) {
  crdt_state::run before;
  for (const auto& other : k.writes)
    if (other.id.replica == w.id.replica && other.id.counter < w.id.counter && other.id.counter > before.last)
      if (auto found = other.delta->runs.find(name);
          found != other.delta->runs.end() && increments(other, name, found->second))
        before = found->second;
  return before;
}

crdt_values added_by(const key_model& k, const write_record& w) {
  crdt_values added;
  for (const auto& [name, x] : w.delta->runs)
    if (increments(w, name, x))
      added[name.first] += x.newest.value - run_before(k, w, name).newest.value;
  return added;
}

crdt_values assigned_by(const write_record& w) {
  crdt_values assigned;
  for (const auto& [name, x] : w.delta->cells)
    if (!is_expiry(name.first))
      assigned[name.first] = x.value;
  return assigned;
}

int direction_in(const write_record& w) {
  return w.delta->cells.empty() ? 0 : w.delta->cells.rbegin()->second.direction;
}

/// The latest time that any node may have gone by.
uint64_t latest_time_ms(const evidence& e, const key_model& k, sim_time at) {
  const auto& first = e.operations[k.requests.front()];
  auto passed = std::chrono::ceil<std::chrono::milliseconds>(at - first.invoked).count();
  return e.faults.jumps.empty() ? first.wall_invoked + static_cast<uint64_t>(passed) : UINT64_MAX;
}

/// True if a deadline has passed that the item may have had.
bool may_have_ended(const evidence& e, const key_model& k, const crdt_state::cell& x, sim_time at) {
  return any_of(k.writes, [&](const write_record& w) {
    auto expiry = w.delta->expiry();
    auto deadline = static_cast<uint64_t>(expiry.value);
    return w.at <= at && deadline != 0 && deadline <= latest_time_ms(e, k, at) &&
           (x.born_ms <= deadline || x.copy.second == expiry.value || !e.faults.jumps.empty());
  });
}

bool repeats_reset(const key_model& k, const write_record& w, const crdt_state::item& name, const crdt_state::run& x) {
  return any_of(k.writes, [&](const write_record& other) {
    auto found = other.delta->runs.find(name);
    return other.at <= w.at && other.id != w.id && found != other.delta->runs.end() && found->second.reset == x.reset;
  });
}

class delta_check {
public:
  delta_check(const evidence& e, const key_model& k, const write_record& w, const crdt_reading& read,
              const crdt_effect& wanted)
      : e_(e), k_(k), w_(w), read_(read), wanted_(wanted) {}

  std::string fault_of_values() const {
    if (auto assigned = assigned_by(w_); assigned != wanted_.assigned)
      return fmt::format("it assigns {} and not {}", show_values(assigned), show_values(wanted_.assigned));
    for (const auto& [name, x] : w_.delta->cells)
      if (!is_expiry(name.first) && x.direction != wanted_.direction)
        return fmt::format("it gives {} the direction {}", item_name(name), x.direction);
    if (auto added = added_by(k_, w_); added != wanted_.added)
      return fmt::format("it adds {} and not {}", show_values(added), show_values(wanted_.added));
    return {};
  }

  std::string fault_of_expiry() const {
    auto expiry = w_.delta->expiry();
    auto ttl_ms = wanted_.ttl_ms.value_or(0);
    auto begins = static_cast<uint64_t>(expiry.value - ttl_ms);
    auto is_in_time =
        !e_.faults.jumps.empty() || (begins >= read_.op.wall_invoked && begins <= read_.op.wall_completed);
    auto is_right = ttl_ms == 0 ? expiry.value == 0 : expiry.value != 0 && is_in_time;
    if (wanted_.ttl_ms.has_value() != (expiry.time != 0))
      return wanted_.ttl_ms ? "it writes no expiry" : "it writes an expiry";
    return is_right ? "" : fmt::format("it sets the deadline {}", expiry.value);
  }

  /// A cell that the read has found replaced must be removed too, because another replica may still show it.
  std::string fault_of_removals() const {
    for (const auto& other : k_.writes)
      for (const auto& [name, x] : other.delta->cells) {
        auto is_removed = w_.delta->removes(name), is_seen = read_.context.contains(other.id);
        auto is_present = read_.state.cells.contains(name);
        auto must_go = is_present ? has_to_go(name) : is_seen && wanted_.replaces(name.first);
        if (is_expiry(name.first))
          continue;
        if (must_go && !is_removed)
          return "it does not remove " + item_name(name);
        if (is_removed && !must_go && !(is_present && is_outdone(name.first, x)) && (!is_seen || is_present) &&
            !may_have_ended(e_, k_, x, w_.at) && !(is_seen && wanted_.after.members.empty()))
          return (is_seen ? "it removes " : "it removes the concurrent ") + item_name(name);
      }
    return {};
  }

  std::string fault_of_resets() const {
    for (const auto& [name, x] : read_.state.runs)
      if (x.is_live() && has_to_go(name) && run_in(*w_.delta, name).reset < x.last)
        return "it does not reset " + item_name(name);
    for (const auto& [name, x] : w_.delta->runs) {
      auto seen = run_in(read_.state, name);
      if (increments(w_, name, x)) {
        if (x.reset != 0 && x.reset == run_before(k_, w_, name).last)
          return "it continues the wholly reset " + item_name(name) + ", which other owners may have collected";
        continue;
      }
      if (x.is_final && name.second.replica == w_.id.replica && x.last != run_before(k_, w_, name).last)
        return "it marks an earlier total as final in " + item_name(name);
      auto is_asked_for = x.reset == seen.last && has_to_go(name);
      if (x.reset_total != x.newest.value ||
          !(is_asked_for || x.reset <= seen.reset || repeats_reset(k_, w_, name, x) ||
            may_have_ended(e_, k_, x.newest, w_.at)) ||
          (x.last == seen.last && x.newest.value != seen.newest.value))
        return fmt::format("it resets {} to the total {}, and has read {}", item_name(name), x.reset_total,
                           seen.newest.value);
    }
    return {};
  }

private:
  static crdt_state::run run_in(const crdt_state& state, const crdt_state::item& name) {
    return value_or(state.runs, name, {});
  }
  /// True if a score that is written beside a better one makes this cell needless.
  bool is_outdone(const crdt_slot& slot, const crdt_state::cell& x) const {
    auto own = wanted_.outranked.find(slot);
    return own != wanted_.outranked.end() && x.direction == wanted_.direction &&
           (own->second - x.value) * x.direction >= 0;
  }
  bool has_to_go(const crdt_state::item& name) const {
    return wanted_.replaces(name.first) || (w_.id.counter != 0 && read_.view.has_other_type(name));
  }

  const evidence& e_;
  const key_model& k_;
  const write_record& w_;
  const crdt_reading& read_;
  const crdt_effect& wanted_;
};

/// The state that the request has read is unknown, so its commands may have met any type.
bool may_have_written(const key_model& k, const operation& op, const write_record& w) {
  auto assigned = assigned_by(w), added = added_by(k, w);
  auto direction = direction_in(w);
  for (const auto* type : {"string", "set", "hash", "zset"}) {
    crdt_content before{{{{type, ""}, 0}}, 0};
    if (direction != 0) // It may have written a better score again.
      before.members = assigned;
    if (crdt_effect x{op.request, before}; x.reply != "WRONGTYPE" && x.assigned == assigned && x.added == added &&
                                           x.direction == direction &&
                                           x.ttl_ms.has_value() == (w.delta->expiry().time != 0))
      return true;
  }
  return false;
}

/// True if the delta removes only what may have expired, or was hidden by another type.
bool is_purge(const evidence& e, const key_model& k, const write_record& w) {
  if (!w.delta->cells.empty() || !added_by(k, w).empty())
    return false;
  auto context = w.delta->seen;
  for (const auto& [slot, seen] : w.delta->seen_in)
    context.join(seen);
  auto before = state_of_dots(e, k, context, w.at);
  crdt_view view{before};
  auto may_go = [&](const crdt_state::item& name, const crdt_state::cell& x) {
    return is_expiry(name.first) || view.has_other_type(name) || may_have_ended(e, k, x, w.at);
  };
  for (const auto& [name, x] : before.cells)
    if (w.delta->removes(name) && !may_go(name, x))
      return false;
  for (const auto& [name, x] : w.delta->runs)
    if (!repeats_reset(k, w, name, x) && !may_go(name, x.newest))
      return false;
  return true;
}

} // namespace

std::string fault_of_delta(const evidence& e, const key_model& k, const crdt_reading& read, const crdt_effect& wanted) {
  write_record none;
  none.delta = std::make_shared<crdt_state>();
  auto own = std::find_if(k.writes.begin(), k.writes.end(), [&](const auto& w) { return w.id == read.op.written; });
  const auto& w = own != k.writes.end() ? *own : none;
  auto chosen = wanted;
  for (const auto& [slot, score] : assigned_by(w))
    if (auto named = wanted.outranked.find(slot); named != wanted.outranked.end() && named->second == score)
      chosen.write_beside(slot);
  delta_check check{e, k, w, read, chosen};
  for (const auto& fault :
       {check.fault_of_values(), check.fault_of_expiry(), check.fault_of_removals(), check.fault_of_resets()})
    if (!fault.empty())
      return fault;
  return {};
}

void check_unacknowledged_deltas(const evidence& e, const key_model& k, findings& out) {
  std::vector<const operation*> open;
  for (auto i : k.requests)
    if (const auto& op = e.operations[i]; !op.is_read() && op.result != outcome::ok && op.result != outcome::not_done)
      open.push_back(&op);
  std::vector<std::reference_wrapper<const write_record>> unmatched;
  for (const auto& w : k.writes)
    if (w.operation == history::none && (k.requests.empty() || !is_purge(e, k, w)))
      unmatched.emplace_back(w);
  // A delta with values fits few requests, so it chooses first.
  std::stable_partition(unmatched.begin(), unmatched.end(),
                        [&k](const write_record& w) { return !assigned_by(w).empty() || !added_by(k, w).empty(); });
  for (const write_record& w : unmatched) {
    auto by = std::find_if(open.begin(), open.end(),
                           [&](const auto* op) { return op->invoked <= w.at && may_have_written(k, *op, w); });
    if (by != open.end() && direction_in(w) != 0) // It fits each request with a worse score, so it uses up none.
      continue;
    if (by != open.end())
      open.erase(by);
    else
      out.push_back({"one write per request",
                     fmt::format("{}: no request is left for {}, which assigns {} and adds {}", name_of(k, e),
                                 name_of(w, e), show_values(assigned_by(w)), show_values(added_by(k, w))),
                     w.at});
  }
}

} // namespace crema::simulation
