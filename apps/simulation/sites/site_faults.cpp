#include "apps/simulation/sites/site_faults.hpp"

#include "apps/simulation/sites/site_settings.hpp"

#include <algorithm>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;

class site_fault final : public fault {
public:
  using fault::fault;

  /// It has a pace of its own, because an absence outlasts most bursts.
  void begin() override {
    s_.after_unless_over(milliseconds{s_.random.between(0, 25'000)}, [this] {
      if (s_.may_strike())
        strike();
      begin();
    });
  }
  void end() override {
    s_.w.heal_all();
    set_all_disks(protocol::disk_level::ample);
  }

  void strike() override {
    auto at = s_.any_member();
    if (!at)
      return;
    switch (s_.random.below(6)) {
    case 0:
      return cut_site(members_by_zone(s_.w).at(member_at(s_.w, *at)->zone));
    case 1:
      return heal_later(cut_off(s_.w, {*at}, {s_.other(*at)}));
    case 2:
      return carry_out(*at, random_site_change(s_.w, s_.random));
    case 3:
      if (*at != s_.fragile && may_take_disk() && can_spare_a_member())
        return remove_on_full_disks(*at);
      [[fallthrough]];
    default:
      if (s_.w.now() >= absent_until_)
        keep_away(s_.random.one_in(3) ? s_.fragile : *at);
    }
  }

private:
  void heal_later(std::function<void()> heal) {
    s_.after(milliseconds{s_.random.between(1000, 20'000)}, std::move(heal));
  }

  /// Half of the links that return fail again, while the sites are still catching up.
  void cut_site(const std::vector<size_t>& site) {
    heal_later([this, site, heal = cut_off(s_.w, site)] {
      heal();
      if (s_.random.one_in(2))
        s_.after_unless_over(milliseconds{s_.random.between(200, 2000)}, [this, site] { cut_site(site); });
    });
  }

  void order(size_t at, topology_order::kind what) {
    if (!s_.over)
      s_.w.order(at, {what, {}, {}}, [](const std::string&) {});
  }
  void carry_out(size_t at, protocol::topology_change change) {
    s_.plan(at, {std::move(change)}, [this, at] { order(at, topology_order::kind::commit); });
  }

  void keep_away(size_t node) {
    milliseconds duration{s_.random.between(7000, 40'000)};
    absent_until_ = s_.w.now() + duration;
    if (s_.random.one_in(2))
      s_.stay_away(node, duration, s_.random.one_in(4));
    else
      s_.after(duration, cut_off(s_.w, {node}));
    watch(node, false);
  }

  /// Disturbs the change that vacates the node, and the one that gives it a share again.
  void watch(size_t node, bool was_vacated) {
    const auto* m = member_at(s_.w, node);
    if (m == nullptr)
      return;
    auto is_vacated = m->is_vacated();
    if (is_vacated != was_vacated)
      s_.after_unless_over(milliseconds{s_.random.below(s_.random.one_in(2) ? 500 : 8000)},
                           [this, node] { disturb(node); });
    if (is_vacated || s_.w.now() < absent_until_)
      s_.after_unless_over(milliseconds{100}, [this, node, is_vacated] { watch(node, is_vacated); });
  }

  void disturb(size_t node) {
    auto at = s_.any_member();
    if (!at || !s_.may_strike())
      return;
    if (node == s_.fragile && may_take_disk())
      return take_disk(*at);
    if (s_.random.one_in(3))
      order(*at, topology_order::kind::cancel);
    else if (s_.random.one_in(2))
      keep_away(*at);
  }

  bool may_take_disk() const { return s_.disks_left > 0 && s_.disk_may_be_lost() && !s_.began_without; }

  bool can_spare_a_member() const {
    const auto& ring = s_.w.newest_ring();
    auto staying = count_if(ring.members, [](const auto& m) { return m.stays(); });
    return staying > 3 &&
           all_of(ring.buckets, [staying](const auto& b) { return std::max(b.n, b.beside().n) < staying; });
  }

  void set_all_disks(protocol::disk_level level) {
    for (size_t n = 0; n < s_.w.nodes(); ++n)
      s_.w.set_disk_level(n, level);
  }

  /// The removal cannot copy, so it expels the dead member. An operator tries to cancel it before or after that.
  void remove_on_full_disks(size_t at) {
    s_.w.trace("a member is removed on full disks");
    --s_.disks_left;
    s_.lose_disk(s_.fragile);
    s_.dead = s_.fragile;
    set_all_disks(protocol::disk_level::exhausted);
    carry_out(at, protocol::remove_node{member_at(s_.w, s_.fragile)->name});
    s_.after(milliseconds{s_.random.between(1000, 15'000)}, [this, at] { order(at, topology_order::kind::cancel); });
    s_.after_unless_over(milliseconds{12'000}, [this] { set_all_disks(protocol::disk_level::ample); });
  }

  /// The member returns with a new disk, or an operator removes it.
  void take_disk(size_t at) {
    --s_.disks_left;
    s_.lose_disk(s_.fragile);
    if (const auto* m = member_at(s_.w, s_.fragile); m->is_vacated() && s_.random.one_in(2)) {
      s_.dead = s_.fragile;
      carry_out(at, protocol::remove_node{m->name});
    }
  }

  sim_time absent_until_{};
};

} // namespace

std::unique_ptr<fault> make_site_fault(fault_scene& scene) { return std::make_unique<site_fault>(scene); }

std::function<void()> cut_off(world& w, const std::vector<size_t>& side, std::vector<size_t> others) {
  if (others.empty())
    others = w.nodes_where([&side](size_t n) { return std::count(side.begin(), side.end(), n) == 0; });
  auto on_each_link = [&w, side, others = std::move(others)](void (world::*change)(size_t, size_t)) {
    for (auto a : side)
      for (auto b : others) {
        (w.*change)(a, b);
        (w.*change)(b, a);
      }
  };
  on_each_link(&world::cut);
  return [on_each_link] { on_each_link(&world::heal); };
}

protocol::topology_change random_site_change(const world& w, random_stream& random) {
  const auto& ring = w.newest_ring();
  const auto& b = ring.buckets[random.below(ring.buckets.size())];
  const auto& zone = ring.members[random.below(ring.members.size())].zone;
  if (const auto& m = ring.members[random.below(ring.members.size())]; m.zone != zone && random.one_in(2))
    return protocol::set_zone{m.name, zone};
  protocol::set_bucket change{b.name, {}};
  auto& x = change.settings;
  if (b.has_primaries()) {
    x.primary_zone = zone;
  } else if (b.zones.local_w && !random.one_in(4)) {
    x.local_r = x.local_w = false;
    x.r = x.w = b.n / 2 + 1;
  } else {
    x.local_r = x.local_w = true;
    if (b.zones.n_per_zone == 0 || b.zones.local_w)
      x.n_per_zone = static_cast<uint32_t>(random.between(2, 3));
  }
  return change;
}

} // namespace crema::simulation
