// Outages of the whole cluster, and faults of strong partitions at the worst moment. Each is a sequence of faults that
// random single faults practically never form.
#include "apps/simulation/faults/fault_kinds.hpp"

#include <iterator>
#include <set>
#include <utility>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class outage_fault final : public fault {
public:
  using fault::fault;

  void strike() override {
    if (s_.w.now() < busy_until_)
      return;
    busy_until_ = s_.w.now() + seconds{s_.random.between(10, 60)};
    switch (s_.random.below(7)) {
    case 0:
      return move_disks();
    case 1:
      return boot_with_wrong_clocks();
    case 2:
      awaits_expiry_ = true;
      return;
    case 3:
      return catch_up_slowly();
    case 4:
      return reboot_primary();
    default:
      return fail_over_unevenly();
    }
  }

  /// All nodes crash, and come back with clocks by which the key has not expired yet.
  void found_expired() override {
    if (s_.over || !std::exchange(awaits_expiry_, false))
      return;
    milliseconds back{s_.random.between(10'000, 55'000)};
    for (auto n : members()) {
      s_.stay_away(n, milliseconds{s_.random.between(100, 2000)}, false);
      s_.jump_clock(n, -back);
    }
  }

  void end() override {
    for (auto [from, to] : delayed_)
      s_.w.slow_link(from, to, {});
  }

private:
  /// In random order.
  std::vector<size_t> members() {
    std::vector<size_t> nodes;
    for (size_t n = 0; n < s_.w.nodes(); ++n)
      if (s_.w.member(n))
        nodes.insert(nodes.begin() + static_cast<std::ptrdiff_t>(s_.random.below(nodes.size() + 1)), n);
    return nodes;
  }

  /// All or most data directories are copied to new disks, once in a run. No disk is lost in such a run.
  void move_disks() {
    const auto& losses = s_.log.losses;
    auto lost_a_disk = any_of(losses, [](const auto& x) { return x.whole_disk; });
    if (moved_ || lost_a_disk || s_.began_without || s_.w.mixes_versions())
      return;
    moved_ = true;
    s_.disks_left = 0;
    auto nodes = members();
    auto in_good_order = !s_.random.one_in(3);
    for (auto n : nodes)
      s_.stay_away(n, milliseconds{s_.random.between(7000, 12'000)}, in_good_order);
    nodes.resize(s_.random.between(nodes.size() / 2 + 1, nodes.size()));
    s_.after(seconds{6}, [this, nodes] {
      for (auto n : nodes)
        if (!s_.over && !s_.w.running(n) && s_.w.member(n)) {
          s_.has_unclean_copies = s_.has_unclean_copies || !s_.w.stopped_cleanly(n);
          s_.w.move_disk(n);
        }
    });
  }

  /// Only a bare majority comes back at first, and as many of its clocks are far ahead as a minority can have.
  void boot_with_wrong_clocks() {
    auto nodes = members();
    milliseconds ahead{s_.random.between(61'000, 120'000)};
    for (size_t i = 0; i < nodes.size(); ++i) {
      s_.stay_away(nodes[i], milliseconds{i <= nodes.size() / 2 ? s_.random.between(100, 1000) : 15'000}, false);
      if (i >= (nodes.size() - 1) / 2)
        continue;
      s_.jump_clock(nodes[i], ahead);
      s_.after_unless_over(seconds{20}, [this, n = nodes[i], ahead] { s_.jump_clock(n, -ahead); });
    }
  }

  /// Mostly of the last bucket, whose one partition gets most writes. Nobody is in sync if there is no strong bucket.
  protocol::strong::partition_roles any_roles() {
    const auto& all = s_.w.newest_ring().roles;
    if (all.empty())
      return {};
    auto index = s_.random.one_in(4) ? s_.random.below(all.size()) : all.size() - 1;
    return std::next(all.begin(), static_cast<std::ptrdiff_t>(index))->second;
  }

  /// A backup stays away for nearly as long as the log keeps replies. Then its answers are so slow that the log is
  /// trimmed while it catches up.
  void catch_up_slowly() {
    auto roles = any_roles();
    if (roles.in_sync.erase(roles.primary) == 0 || roles.in_sync.empty())
      return;
    auto primary = s_.w.index_of(roles.primary), backup = s_.w.index_of(*roles.in_sync.begin());
    milliseconds away{s_.random.between(15'000, 26'000)};
    s_.stay_away(backup, away, false);
    s_.after(away, [=, this] { set_delay(backup, primary, milliseconds{s_.random.between(300, 900)}); });
    s_.after(away + seconds{30}, [=, this] { set_delay(backup, primary, {}); });
  }

  void set_delay(size_t from, size_t to, milliseconds delay) {
    if (s_.over)
      return;
    delayed_.emplace(from, to);
    s_.w.slow_link(from, to, delay);
  }

  /// The machine of a primary crashes as soon as it has something to lose, and is back before another one takes over.
  void reboot_primary() {
    if (auto roles = any_roles(); !roles.in_sync.empty())
      reboot_when_unsynced(s_.w.index_of(roles.primary), s_.w.now() + seconds{30});
  }

  void reboot_when_unsynced(size_t n, sim_time until) {
    if (s_.over || s_.w.now() > until || !s_.w.running(n) || !s_.machine_may_crash(n))
      return;
    if (s_.w.unsynced_batches(n) < 4)
      return s_.after(milliseconds{20}, [=, this] { reboot_when_unsynced(n, until); });
    s_.crash_machine(n);
    s_.after(milliseconds{s_.random.between(10, 500)}, [this, n] {
      if (!s_.over && n != s_.dead && s_.w.member(n))
        s_.w.start(n);
    });
  }

  /// The last entries of a primary reach only the backup that does not take over, and then the new primary's messages
  /// reach that backup late.
  void fail_over_unevenly() {
    auto roles = any_roles();
    roles.in_sync.erase(roles.primary);
    if (roles.in_sync.size() < 2)
      return;
    auto primary = s_.w.index_of(roles.primary);
    auto successor = s_.w.index_of(*roles.in_sync.begin()), other = s_.w.index_of(*roles.in_sync.rbegin());
    milliseconds window{s_.random.between(500, 2000)};
    for (size_t lane : {0, 1})
      s_.w.stall_lane(primary, successor, lane, window, true);
    s_.after_unless_over(window, [=, this] {
      s_.stay_away(primary, seconds{s_.random.between(3, 15)}, false);
      set_delay(successor, other, milliseconds{s_.random.between(300, 800)});
      s_.after(seconds{8}, [=, this] { set_delay(successor, other, {}); });
    });
  }

  sim_time busy_until_{};
  std::set<std::pair<size_t, size_t>> delayed_;
  bool moved_ = false;
  bool awaits_expiry_ = false;
};

} // namespace

std::unique_ptr<fault> make_outage_fault(fault_scene& scene) { return std::make_unique<outage_fault>(scene); }

} // namespace crema::simulation
