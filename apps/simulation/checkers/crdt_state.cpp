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

namespace {

int direction_of(commands::score_bound x) {
  return x == commands::score_bound::at_least ? 1 : x == commands::score_bound::at_most ? -1 : 0;
}

} // namespace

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
  auto copy_of = [](const auto& of) {
    return std::pair{of.copy.stamp, static_cast<int64_t>(convergent::or_zero(of.copy.deadline))};
  };
  crdt_state x;
  convergent::slot_reader in{bytes};
  x.seen = convergent::decode_seen(in.head().seen).value_or(protocol::dot_clock{});
  for (convergent::slot_content content; in.more(); in.next()) {
    auto kind = static_cast<int>(in.slot().name.kind);
    crdt_slot slot{kind == 0 ? "expiry" : type_name(static_cast<commands::value_type>(kind - 1)),
                   in.slot().name.member};
    if (in.slot().name.is_period())
      slot.second = std::to_string(convergent::since_in(in.slot().name));
    in.decode(content);
    for (const auto& c : content.cells)
      x.cells[{slot, c.id}] = {c.time, c.born_ms, crdt_number(slot.first, c.value), copy_of(c), direction_of(c.bound)};
    for (const auto& r : content.runs)
      x.runs[{slot, r.id}] = {r.last.counter,
                              r.reset.counter,
                              {r.last.time, r.born_ms, r.last.total.to_integer(), copy_of(r)},
                              r.reset.total.to_integer(),
                              r.is_final};
    if (auto replaced = convergent::decode_seen(in.slot().seen); replaced && !replaced->empty())
      x.seen_in[slot] = std::move(*replaced);
  }
  return x;
}

bool crdt_state::removes(const item& x) const {
  auto is_seen_in = [&](const crdt_slot& slot) {
    auto found = seen_in.find(slot);
    return found != seen_in.end() && found->second.contains(x.second);
  };
  auto is_period = is_expiry(x.first) && !x.first.second.empty();
  return ((is_period ? is_seen_in({"expiry", ""}) : seen.contains(x.second)) || is_seen_in(x.first)) &&
         !cells.contains(x);
}

std::string crdt_state::text() const {
  auto until = [](const cell& x) { return x.copy.second != 0 ? fmt::format(" until {}", x.copy.second) : ""; };
  std::string all;
  for (const auto& [at, x] : cells)
    all += fmt::format("[{} {} {}= {} by {}{}]", at.first.first, at.first.second,
                       x.direction > 0   ? ">"
                       : x.direction < 0 ? "<"
                                         : "",
                       x.value, show(at.second), until(x));
  for (const auto& [at, x] : runs)
    if (x.is_live())
      all += fmt::format("[{} {} + {} - {} by {}-{}{}]", at.first.first, at.first.second, x.newest.value, x.reset_total,
                         show(at.second), x.last, until(x.newest));
  return all;
}

crdt_state::cell crdt_state::expiry() const {
  cell newest;
  for (const auto& [at, x] : cells)
    if (is_expiry(at.first) && x.time >= newest.time)
      newest = x;
  return newest;
}

} // namespace crema::simulation
