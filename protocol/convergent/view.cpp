#include "protocol/convergent/view.hpp"

#include "commands/collections/plain_collection.hpp"
#include "commands/collections/sorted_set.hpp"
#include "commands/hyperloglog_sketch.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <forward_list>

namespace crema::protocol::convergent {

namespace {

std::optional<std::string> merged_sketches(const slot_content& content) {
  commands::hyperloglog_sketch all;
  for (const auto& x : content.cells)
    if (!all.merge(x.value) && x.is_sketch) // SET and RESTORE can write a sketch too.
      return std::nullopt;
  return all.encode();
}

bool has_bound(const cell& x) { return x.bound != commands::score_bound::none; }

bool is_older_cell(const cell& a, const cell& b) {
  return (std::tie(a.time, a.id) < std::tie(b.time, b.id)) != planted(bug::oldest_cell_shown);
}

struct visible_type {
  slot_totals totals{};
  expiry longest{0, 0};

  void note(const expiry& x) {
    if (std::tie(x.deadline, x.stamp) > std::tie(longest.deadline, longest.stamp))
      longest = x;
  }
};
using visible_types = std::array<visible_type, static_cast<size_t>(slot_kind::hash) + 1>;

/// @returns false if the summary does not tell which of the omitted items are visible, and for how long.
bool add_omitted(key_view& view, visible_types& types) {
  auto& omitted = view.omitted;
  auto outlook = omitted.groups.under(view.expiries, view.now_ms);
  if (omitted.witnesses.empty() || outlook == item_groups::outlook::unknown ||
      (!uses_periods(view.read) && view.has_ended_period() && !view.is_complete()))
    return false;
  if (outlook == item_groups::outlook::none_visible)
    omitted.totals = {};
  auto& type = types.at(static_cast<size_t>(omitted.totals.kind));
  std::optional<expiry_ms> deadline;
  for (const auto& x : omitted.groups.all) {
    auto ends = view.expiries.expiry_of(x.early);
    if (ends.deadline <= view.now_ms)
      view.has_hidden = true;
    else if (omitted.is_joined && std::exchange(deadline, ends.deadline).value_or(ends.deadline) != ends.deadline)
      return false;
    else
      type.note(ends);
  }
  if (view.is_complete())
    return true;
  type.totals.add(omitted.totals);
  return count_if(types, [](const visible_type& x) { return x.totals.count > 0; }) == 1;
}

} // namespace

std::optional<std::string> computed_value(slot_kind kind, const slot_content& content) {
  if (content.cells.size() > 1 && shown_cell(content).is_sketch)
    return merged_sketches(content);
  if (content.runs.empty())
    return std::nullopt;
  auto number = content.cells.empty() ? slot_number{} : number_in(kind, shown_cell(content).value);
  if (!number)
    return std::nullopt;
  for (const auto& x : content.runs) {
    number->sum += x.last.total;
    number->sum -= x.reset.total;
    number->is_float = number->is_float || x.has_floats;
  }
  if (kind == slot_kind::zset)
    return commands::sorted_set::stored_score(static_cast<double>(number->sum.to_float()));
  return number->is_float ? commands::to_text(number->sum.to_float()) : std::to_string(number->sum.to_integer());
}

bool has_only_sketches(const slot_content& content) {
  return content.runs.empty() && all_of(content.cells, [](const cell& x) { return x.is_sketch; });
}

const cell& shown_cell(const slot_content& content) {
  assert(!content.cells.empty());
  const auto& cells = content.cells;
  if (cells.size() == 1 || none_of(cells, has_bound) || planted(bug::newest_score_wins))
    return *std::max_element(cells.begin(), cells.end(), is_older_cell);
  std::vector<std::reference_wrapper<const cell>> ordered(cells.begin(), cells.end());
  std::sort(ordered.begin(), ordered.end(), [](const cell& a, const cell& b) {
    return has_bound(a) != has_bound(b) ? has_bound(b) : std::tie(a.time, a.id) < std::tie(b.time, b.id);
  });
  auto shown = ordered.front();
  for (const cell& x : ordered)
    if (changes_score(x.bound, commands::sorted_set::score_in(x.value),
                      commands::sorted_set::score_in(shown.get().value)))
      shown = x;
  return shown;
}

std::optional<slot_number> number_in(slot_kind kind, std::string_view value) {
  std::optional<long double> x;
  if (kind == slot_kind::zset)
    x = commands::sorted_set::score_in(value);
  else if (auto whole = to_integer(value))
    return slot_number{exact_sum::of_integer(*whole)};
  else
    x = commands::to_float(value);
  return x && std::isfinite(*x) ? std::optional{slot_number{exact_sum::of_float(*x), true}} : std::nullopt;
}

slot_totals totals_of(const slot_name& name, const slot_content& content) {
  assert(!content.cells.empty() || !content.runs.empty());
  slot_totals all{name.kind, 1,
                  name.member.size() + (content.cells.empty() ? counter_bytes : shown_cell(content).value.size())};
  for (const auto& x : content.cells)
    all.add({name.kind, 0, 0, x.time, x.born_ms, x.position});
  for (const auto& x : content.runs)
    all.add({name.kind, 0, 0, x.last.time, x.born_ms, x.position});
  return all;
}

bool is_named(const selection& wanted, const slot_name& name) {
  return !wanted.query.empty() || (name.kind == slot_kind::string
                                       ? wanted.with_string || !wanted.registers.empty()
                                       : std::binary_search(wanted.members.begin(), wanted.members.end(), name.member));
}

std::optional<key_view> key_view::of(std::string_view bytes, uint64_t at_ms) {
  key_view view{bytes, at_ms, periods{bytes}};
  visible_types types;
  slot_reader in{bytes};
  for (slot_content content; in.more(); in.next()) {
    const auto& name = in.slot().name;
    in.decode(content);
    auto& type = types.at(static_cast<size_t>(name.kind));
    auto is_visible = [&](const auto& x) {
      auto ends = view.expiries.expiry_of(age_of(x));
      type.note(ends);
      view.has_hidden |= ends.deadline <= at_ms;
      return ends.deadline > at_ms;
    };
    if (name.kind != slot_kind::expiry && content.keep_items(is_visible))
      type.totals.add(totals_of(name, content));
  }
  if (!in.ok() || in.head().what > form::excerpt)
    return std::nullopt;
  if (in.head().what == form::excerpt) {
    view.omitted = summary::decode(in.head().summary);
    if (!add_omitted(view, types))
      return std::nullopt;
  }
  const auto& newest = *std::max_element(types.begin() + 1, types.end(), [](const auto& a, const auto& b) {
    return std::tie(a.totals.time, a.totals.kind) < std::tie(b.totals.time, b.totals.kind);
  });
  view.shown = newest.totals;
  view.longest = newest.longest;
  return view;
}

timestamp key_view::newest_stamp() const {
  auto newest = longest.stamp;
  for (const auto& p : expiries.all())
    newest = std::max(newest, p.ends.stamp);
  return newest;
}

visible_value key_view::value(const selection* wanted) const {
  if (!exists())
    return {};
  visible_value found{true,
                      static_cast<uint8_t>(static_cast<int>(shown.kind) - 1),
                      {},
                      shown.bytes,
                      or_zero(longest.deadline),
                      std::max(shown.time, longest.stamp)};
  if (!is_complete() && !omitted.registers.empty()) {
    found.value = omitted.registers;
    found.omitted_bytes = 0;
    return found;
  }
  std::vector<std::pair<uint64_t, commands::plain_member>> members;
  std::forward_list<std::string> computed;
  slot_content content;
  for (slot_reader in{read}; in.more(); in.next()) {
    const auto& name = in.slot().name;
    auto is_wanted = wanted == nullptr || is_named(*wanted, name);
    if (name.kind != shown.kind || (!is_wanted && name.kind != slot_kind::string))
      continue;
    in.decode(content);
    if (!keep_visible(content))
      continue;
    auto text = computed_value(name.kind, content);
    if (name.kind == slot_kind::string) {
      auto whole = text ? *text : shown_cell(content).value;
      found.value = is_wanted ? whole : "";
      found.omitted_bytes = whole.size() - found.value.size();
      break;
    }
    auto slot = totals_of(name, content);
    found.omitted_bytes -= slot.bytes;
    members.push_back(
        {slot.position, {name.member, text ? computed.emplace_front(std::move(*text)) : shown_cell(content).value}});
  }
  if (shown.kind == slot_kind::string)
    return found;
  if (shown.kind == slot_kind::hash && members.size() > 1)
    std::stable_sort(members.begin(), members.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  commands::plain_collection all{{}, shown.count - members.size()};
  all.members.reserve(members.size());
  for (const auto& x : members)
    all.members.push_back(x.second);
  found.value = all.encode();
  return found;
}

} // namespace crema::protocol::convergent
