#include "actors/handoff/sync_points.hpp"

#include "config/json_text.hpp"

#include <nlohmann/json.hpp>

namespace crema {

nlohmann::json sync_points::progress(uint64_t id, sync_point& point) {
  point.asked = ctx_.now();
  auto waiting_for = nlohmann::json::array();
  if (point.what)
    for (const auto& [node, writes] : lacking(ctx_.mirror(), *point.what))
      waiting_for.push_back({{"node", ctx_.env->name_of(node)},
                             {"writes", writes},
                             {"linked", node == ctx_.env->self || ctx_.mirror().is_linked(node)}});
  return {{"id", id}, {"reached", point.what && waiting_for.empty()}, {"waiting_for", waiting_for}};
}

nlohmann::json sync_points::answer_to(uint64_t id) {
  if (id != 0) {
    auto found = points_.find(id);
    if (found == points_.end())
      return {{"error", "there is no such sync point: nobody asked about it for a minute, or the node was restarted"}};
    return progress(id, found->second);
  }
  if (points_.size() == sync_points_max)
    return {{"error", "too many sync points are waited for on this node"}};
  auto& point = points_[id = next_id_++];
  point.reports.assign(ctx_.own_replicas().size(), 0);
  rounds_.ask_for_reports();
  return progress(id, point);
}

void sync_points::answer(const sync_point_query& query) { query.answer(json_text(answer_to(query.id))); }

void sync_points::note_report(size_t shard) {
  bool asks = false;
  for (auto& [id, point] : points_) {
    if (point.what)
      continue;
    point.reports[shard] = static_cast<uint8_t>(std::min(point.reports[shard] + 1, 2));
    auto [least, most] = std::minmax_element(point.reports.begin(), point.reports.end());
    if (*least == 2)
      point.what = own_clocks(ctx_.mirror());
    asks |= *least == 1 && *most == 1;
  }
  if (asks) // Starts a round after the sync point now, instead of at the next interval.
    rounds_.ask_for_reports();
}

void sync_points::forget_unused() {
  auto now = ctx_.now();
  std::erase_if(points_, [&](const auto& i) { return now - i.second.asked > sync_point_kept; });
}

} // namespace crema
