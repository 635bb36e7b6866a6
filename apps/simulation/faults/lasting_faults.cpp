#include "apps/simulation/faults/lasting_faults.hpp"

#include "apps/simulation/faults/bad_blocks.hpp"
#include "apps/simulation/faults/slow_node.hpp"
#include "apps/simulation/sites/site_settings.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <fmt/format.h>

namespace crema::simulation::lasting {

namespace {

using standing = node_facts::standing;

std::optional<size_t> any_away(scene& s) {
  return s.any_of([&s](size_t n) { return s.w.member(n) && s.troubles[n].is_away() && !member_at(s.w, n)->departs(); });
}

// -- The kinds. Each returns what it has done in words, or nothing if it cannot strike now.
// -----------------------------

std::string absence(scene& s) {
  auto node = s.any_dispensable(s.random.one_in(2) ? any_away(s) : std::nullopt);
  if (!node)
    return {};
  auto& x = s.troubles[*node];
  auto dice = s.random.below(8);
  if (dice < 2) {
    x.is_cut_off = true;
    s.set_links(*node);
    return s.name(*node) + " is cut off";
  }
  if (dice == 2) {
    x.is_hung = true;
    s.w.hang_disk(*node, std::chrono::hours{24});
    return "the disk of " + s.name(*node) + " hangs";
  }
  x.is_stopped = true;
  dice == 3 ? s.w.stop(*node) : s.w.crash_process(*node);
  return s.name(*node) + (dice == 3 ? " stops" : " dies");
}

std::string two_absences(scene& s) {
  auto first = absence(s);
  auto second = absence(s);
  return second.empty() ? first : first + " and " + second;
}

/// The node is too slow for the deadline of a read, so it is of no use in any mode.
std::string slow_node(scene& s) {
  auto node = s.any_dispensable();
  if (!node)
    return {};
  auto amount = s.random.between(1000, 4000);
  if (s.random.one_in(3)) {
    auto pause = [&w = s.w, n = *node](sim_time time) { w.pause(n, time); };
    s.troubles[*node].end_stalls = slow_down(s.w, {*node, slowness::cause::cpu, amount}, pause);
    return fmt::format("{} keeps stalling for {} ms", s.name(*node), amount);
  }
  s.troubles[*node].delay = std::chrono::milliseconds{amount / 2};
  s.set_links(*node);
  return fmt::format("round trips to {} take {} ms", s.name(*node), amount);
}

std::string full_disk(scene& s) {
  auto node = s.any_able();
  if (!node || s.troubles[*node].is_full)
    return {};
  auto level = s.random.one_in(2) ? protocol::disk_level::full : protocol::disk_level::exhausted;
  s.troubles[*node].is_full = true;
  s.w.set_disk_level(*node, level);
  return fmt::format("the disk of {} is {}", s.name(*node), to_string(level));
}

std::string lost_disk(scene& s) {
  auto node = s.any_dispensable();
  if (!node)
    return {};
  s.troubles[*node].has_new_disk = true;
  s.w.lose_disk(*node);
  return s.name(*node) + " starts with an empty disk";
}

/// Up to three nodes lose records that an able node has. No further event follows during the repair, because it could
/// take that last copy.
std::string bad_blocks(scene& s) {
  auto is_safe = [all = s.facts()](size_t n) { return all[n].is_able && !all[n].has_new_disk; };
  std::string words;
  for (auto left = s.random.between(1, 3); left > 0; --left)
    if (auto node = s.any_of([&](size_t n) { return is_safe(n) && s.w.running(n) && !s.troubles[n].is_full; })) {
      s.w.crash_process(*node);
      spoil_blocks(s.w, *node, s.random, {false, false, is_safe});
      words += (words.empty() ? "bad blocks restart " : " and ") + s.name(*node);
    }
  s.set_return_time(std::chrono::seconds{15});
  return words;
}

/// The newcomer prefers the zone of a node that is away.
std::string join(scene& s) {
  auto beside = any_away(s);
  beside = beside ? beside : s.any_able();
  auto spare = beside ? s.take_spare(member_at(s.w, *beside)->zone) : std::nullopt;
  return spare ? s.order(protocol::join_node{*spare}) + " in zone " + spare->zone : "";
}

/// The member leaves or is replaced, either while it runs or after its disk has been destroyed.
std::string departure(scene& s) {
  auto away = any_away(s);
  auto node = away && !s.random.one_in(4) ? away : s.any_dispensable();
  if (!node)
    return {};
  auto is_gone = node == away || s.random.one_in(2);
  if (is_gone) {
    s.troubles[*node].is_stopped = s.troubles[*node].has_new_disk = true;
    s.w.lose_disk(*node);
  }
  auto words = is_gone ? s.name(*node) + " is destroyed: " : "";
  if (auto spare = s.random.one_in(2) ? s.take_spare(member_at(s.w, *node)->zone) : std::nullopt)
    return words + s.order(protocol::replace_node{s.name(*node), *spare, is_gone});
  return words +
         (is_gone ? s.order(protocol::remove_node{s.name(*node)}) : s.order(protocol::leave_node{s.name(*node)}));
}

std::string bucket_change(scene& s) {
  const auto& buckets = s.w.newest_ring().buckets;
  const auto& b = buckets[s.random.below(buckets.size())];
  protocol::set_bucket change{b.name, {}};
  change.settings.n = b.n != 3 ? 3 : static_cast<uint32_t>(2 * s.random.between(1, 2));
  return s.order(change);
}

std::string recovery(scene& s) {
  auto node =
      s.any_of([&s](size_t n) { return s.w.member(n) && s.troubles[n].is_curable() && !member_at(s.w, n)->departs(); });
  if (!node)
    return {};
  s.cure(*node);
  return s.name(*node) + " is well again";
}

struct event_kind {
  scene::event_fn strike;
  uint64_t weight;
};
constexpr event_kind event_kinds[] = {
    {absence, 6},       // The node dies, stops or is cut off, or its disk hangs.
    {two_absences, 1},  // Both at the same moment.
    {slow_node, 3},     // Its links or its process are slow.
    {full_disk, 2},     // Full or exhausted.
    {lost_disk, 2},     // The node starts again at once.
    {bad_blocks, 3},    // The nodes go on with their sound data.
    {join, 2},          // By an operator, or by itself under `crema serve`.
    {departure, 2},     // Leave, remove or replace.
    {bucket_change, 1}, // Another N.
    {recovery, 4},      // A node returns, or has room again.
};

/// A run has two to five events of any kind, or a sequence that these would rarely form.
std::deque<scene::event_fn> draw_events(random_stream& random) {
  switch (random.below(8)) {
  case 0:
    return {absence, join, absence, join};
  case 1:
    return {absence, recovery, two_absences};
  default:
    return std::deque<scene::event_fn>(random.between(2, 5));
  }
}

standing standing_of(const protocol::member* m) {
  if (m == nullptr)
    return standing::outside;
  switch (m->state) {
  case protocol::member_state::joining:
    return standing::joining;
  case protocol::member_state::leaving:
    return standing::leaving;
  case protocol::member_state::gone:
    return standing::removed;
  default:
    return standing::member;
  }
}

bool has_partitions(const protocol::ring& ring, node_id node) {
  for (const auto& b : ring.buckets)
    for (uint32_t p = 0; p < ring.partitions(); ++p)
      if (ring.holds(node, static_cast<partition_id>(p), b))
        return true;
  return false;
}

} // namespace

scene::scene(world& world, random_stream r)
    : w(world), random(r), troubles(w.nodes()), next_spare_(w.members().size()), events_(draw_events(random)) {}

std::string scene::strike() {
  std::vector<const event_kind*> lots;
  for (const auto& kind : event_kinds)
    lots.insert(lots.end(), kind.weight, &kind);
  return_time_ = {};
  auto words = events_.front() != nullptr ? events_.front()(*this) : "";
  events_.pop_front();
  for (size_t tries = 0; words.empty() && tries < lots.size(); ++tries)
    words = lots[random.below(lots.size())]->strike(*this);
  return words;
}

void scene::cure(size_t node) {
  auto& x = troubles[node];
  return_time_ = std::chrono::seconds{x.end_stalls || x.delay.count() > 0 ? 70 : 4};
  if (x.end_stalls)
    std::exchange(x.end_stalls, nullptr)();
  x.is_stopped = x.is_cut_off = x.is_full = false;
  x.delay = {};
  set_links(node);
  w.set_disk_level(node, protocol::disk_level::ample);
}

void scene::supervise() {
  for (size_t n = 0; n < next_spare_; ++n)
    if (auto is = standing_of(member_at(w, n)); w.running(n) && w.has_left(n))
      w.retire(n);
    else if (is != standing::outside && is != standing::removed && !troubles[n].is_stopped)
      w.start(n);
}

std::vector<node_facts> scene::facts() const {
  std::vector<node_facts> all;
  for (size_t n = 0; n < w.nodes(); ++n) {
    const auto* m = member_at(w, n);
    const auto& x = troubles[n];
    auto is_away = m == nullptr || x.is_away() || standing_of(m) == standing::removed;
    all.push_back(
        {standing_of(m), m != nullptr ? m->zone : "", !is_away, !x.is_full, x.has_new_disk,
         m != nullptr && is_away && m->is_vacated() && !m->votes() && !has_partitions(w.newest_ring(), m->id)});
  }
  return all;
}

/// Under `crema serve`, a node joins without an operator.
situation::job_kind scene::job() const {
  const auto& ring = w.newest_ring();
  auto kind = situation::job_kind::none;
  for (const auto& words : ring.job ? ring.job->changes : std::vector<std::string>{})
    if (ordered_.contains(words)) {
      if (!protocol::is_served(ring) || !words.starts_with("join "))
        return situation::job_kind::of_operator;
      kind = situation::job_kind::admission;
    }
  return kind;
}

std::optional<size_t> scene::any_of(const std::function<bool(size_t)>& holds) {
  auto nodes = w.nodes_where(holds);
  return nodes.empty() ? std::nullopt : std::optional{nodes[random.below(nodes.size())]};
}

std::optional<size_t> scene::any_able() {
  return any_of([all = facts()](size_t n) { return all[n].is == standing::member && all[n].is_able; });
}

std::optional<size_t> scene::any_dispensable(std::optional<size_t> beside) {
  auto all = facts();
  auto is_dispensable = [&all](size_t n) {
    auto without = all;
    without[n].is_able = false;
    return all[n].is_able && has_majority(without);
  };
  auto near = any_of([&](size_t n) { return beside && all[n].zone == all[*beside].zone && is_dispensable(n); });
  return near ? near : any_of(is_dispensable);
}

std::optional<protocol::new_node> scene::take_spare(const std::string& zone) {
  if (next_spare_ == w.nodes())
    return std::nullopt;
  auto spare = w.newcomer(next_spare_++);
  spare.zone = zone;
  return spare;
}

std::string scene::order(protocol::topology_change change) {
  auto words = *ordered_.insert(protocol::to_words(change)).first;
  auto at = any_able();
  if (!at)
    return "nobody takes the order to " + words;
  open_orders_ = std::make_shared<size_t>(1);
  auto commit = [this, node = *at, open = open_orders_](const std::string& plan) {
    if (plan.contains("\"error\""))
      --*open;
    else
      w.order(node, {topology_order::kind::commit, {}, {}}, [open](const std::string& /*json*/) { --*open; });
  };
  w.order(*at, {topology_order::kind::plan, {std::move(change)}, {}}, commit);
  return words;
}

void scene::set_links(size_t node) {
  for (size_t other = 0; other < w.nodes(); ++other) {
    if (other == node)
      continue;
    for (auto [from, to] : {std::pair{node, other}, std::pair{other, node}}) {
      troubles[from].is_cut_off || troubles[to].is_cut_off ? w.cut(from, to) : w.heal(from, to);
      w.slow_link(from, to, troubles[from].delay + troubles[to].delay);
    }
  }
}

} // namespace crema::simulation::lasting
