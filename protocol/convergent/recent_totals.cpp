#include "protocol/convergent/recent_totals.hpp"

#include <algorithm>

namespace crema::protocol::convergent {

namespace {

/// Decodes the slot of this name, which is empty if the object lacks it. @pre The names ascend from call to call.
void seek_slot(slot_reader& in, const slot_name& name, slot_content& content) {
  while (in.more() && in.slot().name < name)
    in.next();
  content = {};
  if (in.more() && in.slot().name == name)
    in.decode(content);
}

/// Adds the increments of `later`, but not a reset that the read has missed. @returns true if the value has changed.
bool add_later_total(slot_content& content, run later) {
  const auto* read = content.find_run(later.id);
  if (read != nullptr && (read->last.counter >= later.last.counter || read->last.total == later.last.total))
    return false;
  if (read != nullptr)
    later.reset = read->reset;
  content.join_run(later);
  return true;
}

/// @param changed sorted by name.
std::string with_slots(std::string_view read, const std::vector<std::pair<slot_name, slot_content>>& changed) {
  slot_reader in{read};
  slot_writer out{in.head(), read.size() + 128};
  for (const auto& [name, content] : changed) {
    for (; in.more() && in.slot().name < name; in.next())
      out.add(in.slot());
    auto is_read = in.more() && in.slot().name == name;
    out.add(name, content, is_read ? in.slot().seen : "");
    if (is_read)
      in.next();
  }
  for (; in.more(); in.next())
    out.add(in.slot());
  return out.take();
}

} // namespace

std::optional<std::string> recent_totals::complete_read(const write& x) {
  auto context = context_of(x.read).value_or(dot_clock{});
  periods expiries{x.read};
  slot_reader read{x.read}, delta{x.delta};
  std::vector<std::pair<slot_name, slot_content>> changed;
  slot_content content, written;
  for (const auto& increment : x.increments) {
    auto name = slot_name::decode(increment.slot);
    seek_slot(read, name, content);
    seek_slot(delta, name, written);
    const auto* own = first_where(written.runs, [&x](const run& r) { return r.is_live() && r.last_write() == x.id; });
    if (own == nullptr)
      continue;
    auto& known = totals_of(std::string{x.scope} + increment.slot, x.now_ms);
    for (const auto& r : content.runs)
      if (r.is_live())
        remember(known, r, x.now_ms);
    auto has_changed = false;
    auto add = [&](const run& r) { has_changed |= expiries.end_of(r) > x.now_ms && add_later_total(content, r); };
    // A context that has a run's last increment has its effect too, or the removal of it.
    for (const auto& [r, until_ms] : known)
      if (r.id != own->id && !context.contains(r.last_write()))
        add(r);
    if (own->id != x.id) {
      auto before = *own;
      --before.last.counter;
      before.last.total -= increment.amount;
      add(before);
    }
    remember(known, *own, x.now_ms);
    if (has_changed)
      changed.emplace_back(name, std::move(content));
  }
  return changed.empty() ? std::nullopt : std::optional{with_slots(x.read, changed)};
}

recent_totals::totals& recent_totals::totals_of(std::string name, uint64_t now_ms) {
  if (young_bytes_ > generation_bytes_max) {
    old_.swap(young_);
    young_.clear();
    young_bytes_ = 0;
  }
  auto [at, is_new] = young_.try_emplace(std::move(name));
  auto& known = at->second;
  if (is_new) {
    if (auto found = old_.find(at->first); found != old_.end())
      known = std::move(found->second);
    young_bytes_ += sizeof *at + at->first.size() + known.size() * sizeof(total);
  }
  std::erase_if(known, [now_ms](const total& x) { return x.until_ms <= now_ms; });
  return known;
}

void recent_totals::remember(totals& known, const run& x, uint64_t now_ms) {
  auto* same = first_where(known, [&x](const total& t) { return t.state.id == x.id; });
  if (same == nullptr) {
    known.push_back({x, now_ms + lifetime_ms});
    young_bytes_ += sizeof(total);
  } else if (same->state.last.counter <= x.last.counter) {
    *same = {x, std::max(same->until_ms, now_ms + lifetime_ms)};
  }
}

} // namespace crema::protocol::convergent
