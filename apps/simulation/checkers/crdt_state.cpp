#include "apps/simulation/checkers/crdt_state.hpp"

#include "apps/simulation/checkers/model.hpp"
#include "base/whole_number.hpp"
#include "commands/collections/sorted_set.hpp"
#include "protocol/convergent/slot.hpp"

#include <fmt/format.h>

namespace crema::simulation {

int64_t crdt_number(std::string_view type, std::string_view value) {
  return type == "expiry" ? static_cast<int64_t>(protocol::byte_reader{value}.varint())
         : type == "zset" ? static_cast<int64_t>(commands::sorted_set::score_in(value))
                          : protocol::to_integer(value).value_or(0);
}

std::string show_values(const crdt_values& values) {
  std::string text;
  for (const auto& [slot, value] : values)
    text += fmt::format("{}{} {} {}", text.empty() ? "" : ", ", slot.first, slot.second, value);
  return "{" + text + "}";
}

std::optional<crdt_state> crdt_state::decode(std::string_view bytes) {
  namespace convergent = protocol::convergent;
  if (!convergent::examine(bytes))
    return std::nullopt;
  crdt_state x;
  convergent::slot_reader in{bytes};
  x.seen = convergent::decode_seen(in.head().seen).value_or(protocol::dot_clock{});
  for (convergent::slot_content content; in.more(); in.next()) {
    auto kind = static_cast<int>(in.slot().name.kind);
    crdt_slot slot{kind == 0 ? "expiry" : type_name(static_cast<commands::value_type>(kind - 1)),
                   in.slot().name.member};
    in.decode(content);
    for (const auto& c : content.cells)
      x.cells[{slot, c.id}] = {c.time, c.born_ms, crdt_number(slot.first, c.value)};
    for (const auto& r : content.runs)
      x.runs[{slot, r.id}] = {r.last.counter,
                              r.reset.counter,
                              {r.last.time, r.born_ms, r.last.total.to_integer()},
                              r.reset.total.to_integer()};
    if (auto replaced = convergent::decode_seen(in.slot().seen); replaced && !replaced->empty())
      x.seen_in[slot] = std::move(*replaced);
  }
  return x;
}

bool crdt_state::removes(const item& x) const {
  auto in_slot = seen_in.find(x.first);
  return (seen.contains(x.second) || (in_slot != seen_in.end() && in_slot->second.contains(x.second))) &&
         cells.count(x) == 0;
}

std::string crdt_state::text() const {
  std::string all;
  for (const auto& [at, x] : cells)
    all += fmt::format("[{} {} = {} by {}]", at.first.first, at.first.second, x.value, show(at.second));
  for (const auto& [at, x] : runs)
    if (x.is_live())
      all += fmt::format("[{} {} + {} - {} by {}-{}]", at.first.first, at.first.second, x.newest.value, x.reset_total,
                         show(at.second), x.last);
  return all;
}

crdt_state::cell crdt_state::expiry() const {
  cell newest;
  for (const auto& [at, x] : cells)
    if (at.first == expiry_slot() && x.time >= newest.time)
      newest = x;
  return newest;
}

crdt_view::crdt_view(const crdt_state& state, bool has_expired)
    : hidden_before_ms_(has_expired ? hidden_before(state.expiry()) : 0) {
  std::map<std::tuple<timestamp, dot, crdt_slot>, std::optional<int64_t>> by_age; // Runs have no value here.
  for (const auto& [at, x] : state.cells)
    if (at.first != expiry_slot() && x.born_ms >= hidden_before_ms_)
      by_age[{x.time, at.second, at.first}] = x.value;
  for (const auto& [at, x] : state.runs)
    if (x.is_live() && x.newest.born_ms >= hidden_before_ms_)
      by_age.try_emplace({x.newest.time, {at.second.replica, x.last}, at.first});
  if (by_age.empty())
    return;
  auto newest = std::get<timestamp>(by_age.rbegin()->first);
  for (const auto* type : {"string", "set", "zset", "hash"}) // The order that breaks a tie.
    for (auto x = by_age.lower_bound({newest, {}, {}}); x != by_age.end(); ++x)
      type_ = std::get<crdt_slot>(x->first).first == type ? type : type_;
  content_.deadline = has_expired ? 0 : state.expiry().value;
  for (const auto& [age, value] : by_age)
    if (const auto& slot = std::get<crdt_slot>(age); value && slot.first == type_)
      content_.members[slot] = *value;
  for (const auto& [at, x] : state.runs)
    if (x.is_live() && !hides(at.first, x.newest))
      content_.members[at.first] += x.newest.value - x.reset_total;
}

bool crdt_view::hides(const crdt_slot& slot, const crdt_state::cell& x) const {
  if (slot == expiry_slot())
    return hidden_before_ms_ != 0 || type_.empty();
  return slot.first != type_ || x.born_ms < hidden_before_ms_;
}

} // namespace crema::simulation
