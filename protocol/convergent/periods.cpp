#include "protocol/convergent/periods.hpp"

#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::convergent {

namespace {

using dated_cell = std::pair<uint64_t, cell>;

/// The newest cell sets the deadline, unless another one was written after that deadline.
period merged_period(const dated_cell* first, const dated_cell* end) {
  period all{first->first, {1}};
  for (const auto* x = first; x != end; ++x) {
    all.ends.stamp = std::max(all.ends.stamp, x->second.time);
    all.born_ms = std::max(all.born_ms, x->second.born_ms);
  }
  auto rank = [&all](const cell& x) { return std::tuple{or_never(deadline_in(x)) > all.born_ms, x.time, x.id}; };
  auto loses = [&rank](const dated_cell& a, const dated_cell& b) { return rank(a.second) < rank(b.second); };
  all.ends.deadline = or_never(deadline_in(std::max_element(first, end, loses)->second));
  return all;
}

enum class period_effect : uint8_t { ended_before_write, is_older, began_too_late, overrides };

/// A period also covers what its writer saw, although a node whose time was ahead may have written that.
period_effect effect_on(const period& p, const item_age& x) {
  if (planted(bug::expiry_hides_later))
    return period_effect::overrides;
  if (x.born_ms >= p.ends.deadline && x.born_ms > p.born_ms)
    return period_effect::ended_before_write;
  if (p.ends.stamp <= x.copy.stamp)
    return period_effect::is_older;
  return p.since >= x.copy.deadline ? period_effect::began_too_late : period_effect::overrides;
}

} // namespace

periods::periods(std::string_view object, std::string_view intent) {
  std::vector<dated_cell> cells;
  slot_content content;
  for (auto bytes : {object, intent})
    for (slot_reader in{bytes}; in.more() && in.slot().name.kind == slot_kind::expiry; in.next()) {
      in.decode(content);
      for (const auto& x : content.cells)
        if (valid(x.id))
          cells.emplace_back(since_in(in.slot().name), x);
    }
  std::sort(cells.begin(), cells.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  for (size_t first = 0, end = 0; end < cells.size();) {
    auto since = cells[end].first;
    if (all_.empty() || since >= all_.back().ends.deadline) {
      first = end;
      all_.emplace_back();
    }
    while (end < cells.size() && cells[end].first == since)
      ++end;
    all_.back() = merged_period(cells.data() + first, cells.data() + end);
  }
}

const period& periods::of_slot(const slot_name& name) const {
  auto found = std::find_if(all_.rbegin(), all_.rend(), [&name](const period& p) { return p.since <= since_in(name); });
  assert(found != all_.rend());
  return *found;
}

expiry periods::expiry_of(const item_age& x) const {
  for (const auto& p : all_)
    if (effect_on(p, x) == period_effect::overrides)
      return p.ends;
  return x.copy;
}

bool periods::treat_alike(const item_age& a, const item_age& b) const {
  for (const auto& p : all_)
    if (auto x = effect_on(p, a), y = effect_on(p, b); x != y || x == period_effect::overrides)
      return x == y;
  return a.copy == b.copy;
}

bool periods::keep_visible(slot_content& content, uint64_t now_ms) const {
  return content.keep_items([this, now_ms](const auto& x) { return end_of(x) > now_ms; });
}

expiry_ms first_deadline_in(std::string_view object) {
  auto first = never;
  slot_content content;
  for (slot_reader in{object}; in.more() && in.slot().name.kind == slot_kind::expiry; in.next()) {
    in.decode(content);
    for (const auto& x : content.cells)
      first = std::min(first, or_never(deadline_in(x)));
  }
  return first;
}

removable_ends::removable_ends(const periods& known, uint64_t now_ms, uint64_t horizon_ms) : horizon_ms_(horizon_ms) {
  for (const auto& p : known.all())
    if (p.ends.deadline <= now_ms) {
      first_ = std::min(first_, p.ends.deadline);
      last_ = std::max(last_, p.ends.deadline);
    }
}

} // namespace crema::protocol::convergent
