#include "protocol/convergent/object.hpp"

#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/summary.hpp"
#include "protocol/planted.hpp"

#include <algorithm>

namespace crema::protocol::convergent {

namespace {

std::optional<std::string> seen_without(std::string_view seen, const dot_clock& clock) {
  auto rest = decode_seen(seen);
  if (!rest)
    return std::nullopt;
  rest->subtract(clock);
  return encode_seen(*rest);
}

timestamp last_change_of(const run& x) { return std::max(x.last.time, x.reset.time); }

bool has_all_increments(const dot_clock& clock, const run& x) {
  if (x.id.counter == 0 || !valid(x.last_write()))
    return false;
  dot_clock increments;
  increments.add(dot_range{x.id.replica, x.id.counter, x.last.counter});
  return clock.covers(increments) || planted(bug::final_run_dropped_early);
}

/// Decodes everything. @returns false if the object is malformed, or a visitor returns false.
template <class VisitSeen, class VisitSlot>
bool visit_object(std::string_view object, VisitSeen visit_seen, VisitSlot visit_slot) {
  std::string_view checked;
  auto accepts = [&](std::string_view seen) {
    if (seen.empty() || seen.data() == checked.data())
      return true;
    auto clock = decode_seen(checked = seen);
    return clock && visit_seen(*clock);
  };
  auto have_dots = [](const auto& items) { return all_of(items, [](const auto& x) { return valid(x.id); }); };
  slot_reader in{object};
  const auto& head = in.head();
  if (head.what == form::intent || !accepts(head.seen) || !causes::decode(head.past) ||
      !decode_seen(head.ahead.value_or("")))
    return false;
  for (slot_content content; in.more(); in.next()) {
    in.decode(content);
    if (!accepts(in.slot().seen) || !have_dots(content.cells) || !have_dots(content.runs) ||
        !visit_slot(in.slot(), content))
      return false;
  }
  return in.ok();
}

} // namespace

std::optional<std::string> expand(std::string_view object, const dot_clock& clock, bool with_periods) {
  slot_reader in{object};
  auto head = in.head();
  auto seen = decode_seen(head.seen);
  if (!in.ok() || !seen)
    return std::nullopt;
  for (; !with_periods && in.more() && in.slot().name.kind == slot_kind::expiry; in.next())
    with_periods = in.slot().name.is_period();
  seen->subtract(clock);
  auto ahead = encode_seen(*seen);
  if (with_periods)
    head.ahead = ahead;
  if (!seen->empty())
    seen->join(clock);
  auto encoded = encode_seen(seen->empty() ? clock : *seen);
  head.seen = encoded;
  return with_head(object, head);
}

std::optional<std::string> strip(std::string_view object, const dot_clock& clock, timestamp horizon, bool drops_final) {
  slot_reader in{object};
  auto head = in.head();
  auto source = head.seen;
  auto rest = seen_without(source, clock);
  if (!rest)
    return std::nullopt;
  head.seen = *rest;
  head.ahead.reset();
  slot_writer out{head, object.size()};
  for (slot_content content; in.more(); in.next()) {
    auto slot = in.slot();
    if (!slot.seen.empty() && slot.seen != source)
      rest = seen_without(source = slot.seen, clock);
    if (!rest)
      return std::nullopt;
    if (!slot.seen.empty())
      slot.seen = *rest;
    if ((horizon == 0 && !drops_final) || slot.reset_runs.empty()) {
      out.add(slot);
      continue;
    }
    in.decode(content);
    auto is_settled = [&](const run& x) {
      return !x.is_live() &&
             (last_change_of(x) <= horizon || (drops_final && x.is_final && has_all_increments(clock, x)));
    };
    std::erase_if(content.runs, is_settled);
    out.add(slot.name, content, slot.seen);
  }
  return in.ok() ? std::optional{out.take_stored()} : std::nullopt;
}

std::optional<uint64_t> digest(std::string_view object) {
  uint64_t hash = 0;
  slot_reader in{object};
  for (; in.more(); in.next())
    if (!in.slot().live.empty())
      hash = std::max<uint64_t>(hash_of(in.slot(), hash), 1);
  return in.ok() ? std::optional{hash} : std::nullopt;
}

std::optional<dot_clock> context_of(std::string_view object) {
  slot_reader in{object};
  return in.ok() ? decode_seen(in.head().seen) : std::nullopt;
}

dot_clock clocks_of(std::string_view object) {
  auto head = slot_reader{object}.head();
  auto clocks = head.ahead ? decode_seen(head.seen) : std::nullopt, ahead = decode_seen(head.ahead.value_or(""));
  if (!clocks || !ahead)
    return {};
  clocks->subtract(*ahead);
  return std::move(*clocks);
}

std::string_view past_in(std::string_view object) {
  slot_reader in{object};
  return in.ok() ? in.head().past : "";
}

std::optional<std::string> with_past(std::string_view object, std::string_view past) {
  slot_reader in{object};
  if (!in.ok())
    return std::nullopt;
  auto head = in.head();
  head.past = past;
  return in.more() ? with_head(object, head) : slot_writer{head}.take_stored();
}

std::optional<object_facts> examine(std::string_view object) {
  object_facts facts;
  if (has_form(object, form::excerpt))
    facts.newest = summary::decode(slot_reader{object}.head().summary).totals.time;
  auto note_slot = [&facts](const encoded_slot& /*slot*/, const slot_content& content) {
    for (const auto& x : content.cells)
      facts.newest = std::max(facts.newest, x.time);
    for (const auto& x : content.runs)
      facts.newest = std::max(facts.newest, last_change_of(x));
    return true;
  };
  auto any_seen = [](const dot_clock& /*seen*/) { return true; };
  return visit_object(object, any_seen, note_slot) ? std::optional{facts} : std::nullopt;
}

bool is_delta_of(std::string_view delta, const dot& id) {
  auto is_own_run = [&id](const run& x) { return !x.is_live() || x.last_write() == id; };
  auto is_own_slot = [&](const encoded_slot& /*slot*/, const slot_content& x) {
    return (x.cells.empty() || (x.cells.size() == 1 && x.cells.front().id == id)) && all_of(x.runs, is_own_run);
  };
  auto spares_write = [&id](const dot_clock& seen) { return !seen.contains(id); };
  return has_form(delta, form::object) && !uses_periods(delta) && visit_object(delta, spares_write, is_own_slot);
}

std::vector<std::pair<dot, timestamp>> writes_of(std::string_view object) {
  std::vector<std::pair<dot, timestamp>> writes;
  slot_content content;
  for (slot_reader in{object}; in.more(); in.next()) {
    in.decode(content);
    for (const auto& x : content.cells)
      if (writes.empty() || writes.back().first != x.id)
        writes.emplace_back(x.id, x.time);
    for (const auto& x : content.runs)
      if (x.is_live())
        writes.emplace_back(x.last_write(), x.last.time);
  }
  std::sort(writes.begin(), writes.end());
  writes.erase(std::unique(writes.begin(), writes.end()), writes.end());
  return writes;
}

} // namespace crema::protocol::convergent
