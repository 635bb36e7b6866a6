#include "protocol/convergent/item_groups.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::convergent {

namespace {

auto group_of(std::vector<item_group>& all, const item_age& x, const periods& known) {
  return std::find_if(all.begin(), all.end(), [&](const item_group& y) { return known.treat_alike(x, y.early); });
}

} // namespace

void item_groups::add(const item_group& x, const periods& known) {
  auto group = group_of(all, x.early, known);
  if (group == all.end())
    return all.push_back(x);
  auto &early = group->early, &late = group->late;
  early = {std::min(early.born_ms, x.early.born_ms),
           {std::min(early.copy.stamp, x.early.copy.stamp), std::max(early.copy.deadline, x.early.copy.deadline)}};
  late = {std::max(late.born_ms, x.late.born_ms),
          {std::max(late.copy.stamp, x.late.copy.stamp), std::min(late.copy.deadline, x.late.copy.deadline)}};
  group->count += x.count;
  assert(group->is_counted == x.is_counted);
}

std::optional<bool> item_groups::remove(const item_age& x, const periods& known) {
  auto group = group_of(all, x, known);
  if (group == all.end())
    return std::nullopt;
  auto was_counted = group->is_counted;
  if (--group->count == 0)
    all.erase(group);
  return was_counted;
}

bool item_groups::add_slot(slot_content& content, const periods& known, uint64_t now_ms) {
  return content.keep_items([&](const auto& x) {
    auto is_visible = known.end_of(x) > now_ms;
    add({age_of(x), age_of(x), 1, is_visible}, known);
    return is_visible;
  });
}

item_groups::outlook item_groups::under(const periods& known, uint64_t now_ms) const {
  bool has_changed = false, has_visible = false;
  for (const auto& x : all) {
    if (!known.treat_alike(x.early, x.late))
      return outlook::unknown;
    auto is_visible = known.end_of(x.early) > now_ms;
    has_changed |= is_visible != x.is_counted;
    has_visible |= is_visible;
  }
  return !has_changed ? outlook::same : has_visible ? outlook::unknown : outlook::none_visible;
}

void item_groups::regroup(const periods& known, uint64_t now_ms) {
  for (auto x : std::exchange(all, {})) {
    x.is_counted = known.end_of(x.early) > now_ms;
    add(x, known);
  }
}

void item_groups::encode(byte_writer& out) const {
  out.varint(all.size());
  for (const auto& x : all) {
    for (const auto& bound : {x.early, x.late}) {
      out.varint(bound.born_ms);
      bound.copy.encode(out);
    }
    out.varint(2 * x.count + (x.is_counted ? 1 : 0));
  }
}

item_groups item_groups::decode(byte_reader& in) {
  item_groups groups;
  auto bound = [&in] { return item_age{in.varint(), expiry::decode(in)}; };
  for (auto left = in.varint(); left > 0 && in.ok(); --left) {
    auto& x = groups.all.emplace_back(item_group{bound(), bound(), in.varint()});
    x.is_counted = x.count % 2 != 0;
    x.count /= 2;
  }
  return groups;
}

} // namespace crema::protocol::convergent
