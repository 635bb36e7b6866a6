#include "protocol/convergent/write.hpp"

#include "protocol/convergent/draft.hpp"

namespace crema::protocol::convergent {

namespace {

std::optional<write_plan> plan_draft(const draft& write, const std::optional<key_view>& view) {
  if (!view)
    return std::nullopt;
  if (write.removes_key && view->omitted.has_runs)
    return plan_removal_step(*view, select_for_replacing());
  auto intent = intent_of(write, *view);
  return intent ? std::optional{write_plan{std::move(intent->bytes), {}, view->exists()}} : std::nullopt;
}

} // namespace

std::optional<write_plan> plan_put(std::string_view read, uint64_t now_ms, std::string_view value,
                                   expiry_ms expires_at) {
  if (uses_periods(read) && expired(expires_at, now_ms))
    return plan_remove(read, now_ms);
  draft write{true, slot_kind::string, {}, expires_at};
  write.changes[""] = {true, std::string{value}};
  return plan_draft(write, key_view::of(read, now_ms));
}

std::optional<write_plan> plan_remove(std::string_view read, uint64_t now_ms) {
  return plan_draft({true}, key_view::of(read, now_ms));
}

std::optional<write_plan> plan_purge(std::string_view read, uint64_t now_ms) {
  auto view = key_view::of(read, now_ms);
  if (view && !view->has_ended_period() && (view->exists() || view->expiries.all().empty()))
    return write_plan{{}, {}, view->exists()};
  return plan_draft({}, view);
}

std::optional<write_plan> plan_removal_step(const key_view& view, std::string_view encoded_selection) {
  slot_reader in{view.read};
  slot_writer out{{form::intent, {}, {}, {}, ""}, view.read.size()};
  std::string last;
  for (slot_content content; in.more(); in.next()) {
    const auto& name = in.slot().name;
    in.decode(content);
    if (!name.is_member())
      continue;
    content.cells.clear();
    for (auto& x : content.runs)
      x.reset = {x.last.counter, 0, x.last.total};
    out.add(name, content, in.head().seen);
    last = name.encode();
  }
  auto next = selection::decode(encoded_selection);
  if (!next || last.empty())
    return std::nullopt;
  next->runs_max = selection::runs_per_step;
  next->runs_after = last;
  return write_plan{out.take(), {}, view.exists(), next->encode()};
}

bool adds_content(std::string_view intent_or_delta) {
  for (slot_reader in{intent_or_delta}; in.more(); in.next())
    if (in.slot().name.kind != slot_kind::expiry && !in.slot().live.empty())
      return true;
  return false;
}

bool has_increment(std::string_view intent) {
  slot_content content;
  for (slot_reader in{intent}; in.more() && !content.has_increment(); in.next())
    in.decode(content);
  return content.has_increment();
}

bool has_later_deadline(std::string_view intent, uint64_t now_ms) {
  slot_content content;
  for (slot_reader in{intent}; in.more() && in.slot().name.kind == slot_kind::expiry; in.next()) {
    in.decode(content);
    if (any_of(content.cells, [now_ms](const cell& x) { return x.id.counter == 0 && deadline_in(x) > now_ms; }))
      return true;
  }
  return false;
}

std::string purge_intent() { return slot_writer{{form::intent, {}, {}, {}, ""}}.take(); }

} // namespace crema::protocol::convergent
