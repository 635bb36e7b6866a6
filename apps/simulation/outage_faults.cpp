// Outages of the whole cluster, and a failover in which messages are lost at the worst moment. Each is a sequence of
// faults that random single faults practically never form.
#include "apps/simulation/fault_kinds.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace crema::simulation {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class outage_fault final : public fault {
public:
  explicit outage_fault(fault_scene& scene) : s_(scene) {}

  void strike() override {
    if (s_.w.now() < busy_until_)
      return;
    busy_until_ = s_.w.now() + seconds{s_.random.between(10, 60)};
    switch (s_.random.below(5)) {
    case 0:
      return move_disks();
    case 1:
      return boot_with_wrong_clocks();
    case 2:
      awaits_expiry_ = true;
      return;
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
    auto lost_a_disk = std::any_of(losses.begin(), losses.end(), [](const auto& x) { return x.whole_disk; });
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
      s_.after(seconds{20}, [this, n = nodes[i], ahead] {
        if (!s_.over)
          s_.jump_clock(n, -ahead);
      });
    }
  }

  /// The last entries of a primary reach only the backup that does not take over, and then the new primary's messages
  /// do not reach that backup for some time.
  void fail_over_unevenly() {
    const auto& all = s_.w.newest_ring().roles;
    if (all.empty())
      return;
    auto roles = std::next(all.begin(), static_cast<std::ptrdiff_t>(s_.random.one_in(2) ? all.size() - 1
                                                                                        : s_.random.below(all.size())))
                     ->second;
    roles.in_sync.erase(roles.primary);
    if (roles.in_sync.size() < 2)
      return;
    auto primary = s_.w.index_of(roles.primary);
    auto successor = s_.w.index_of(*roles.in_sync.begin()), other = s_.w.index_of(*roles.in_sync.rbegin());
    milliseconds window{s_.random.between(500, 4000)};
    lose_batches(primary, successor, window);
    s_.after(window, [=] {
      if (s_.over)
        return;
      s_.stay_away(primary, seconds{s_.random.between(3, 15)}, false);
      lose_batches(successor, other, milliseconds{s_.random.between(2000, 6000)});
    });
  }

  void lose_batches(size_t from, size_t to, milliseconds duration) {
    for (size_t lane : {0, 1})
      s_.w.stall_lane(from, to, lane, duration, true);
  }

  fault_scene& s_;
  sim_time busy_until_{};
  bool moved_ = false;
  bool awaits_expiry_ = false;
};

} // namespace

std::unique_ptr<fault> make_outage_fault(fault_scene& scene) { return std::make_unique<outage_fault>(scene); }

} // namespace crema::simulation
