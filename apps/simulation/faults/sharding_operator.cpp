// An operator who shards the split bucket, and now and then pauses or cancels the job. A job takes only seconds, so the
// operator also aims the run's kinds of faults at it. Without faults, it checks that clients hardly notice the job.
// The operator may choose the number of partitions, and may find some disks too full for a second copy.
#include "apps/simulation/checkers/history.hpp"
#include "apps/simulation/faults/fault_kinds.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "protocol/topology/topology_roles.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace crema::simulation {

namespace {

class sharding_operator final : public fault {
public:
  sharding_operator(fault_scene& scene, std::set<fault_kind> kinds, sim_time run_time)
      : fault(scene), kinds_(std::move(kinds)), run_time_(run_time) {}

  void begin() override {
    s_.after_unless_over(sim_time{s_.random.below(static_cast<uint64_t>(run_time_.count()) / 2)}, [this] {
      if (s_.w.newest_ring().uses_sharding_jobs()) // A drill has begun the job.
        return act();
      if (s_.random.one_in(2))
        partitions_ = std::min(2U << s_.random.below(3), s_.w.newest_ring().partitions());
      if (s_.random.one_in(2))
        fill_some_disks();
      s_.after_unless_over(std::chrono::seconds{1}, [this] { act(); }); // All members then know of these disks.
    });
  }

  void strike() override {
    const auto& ring = s_.w.newest_ring();
    auto source = ring.roles.find(protocol::strong_vnodes(ring, *find_bucket(s_.w.cluster(), split_bucket)).front());
    auto node = source != ring.roles.end() && s_.random.one_in(2) ? s_.w.index_of(source->second.primary) : s_.any();
    std::chrono::milliseconds time{s_.random.between(1, 4000)};
    auto dice = s_.random.below(4);
    if (dice == 0 && kinds_.contains(fault_kind::crash) && s_.down() == 0)
      s_.stay_away(node, time, s_.random.one_in(4));
    else if (dice == 1 && kinds_.contains(fault_kind::pause) && s_.w.running(node))
      s_.pause(node, time);
    else if (dice > 1 && kinds_.contains(fault_kind::holdup))
      s_.w.hold_ring(node, time);
  }

  std::string settle() override {
    const auto& ring = s_.w.newest_ring();
    if (is_switched() || !is_undisturbed())
      free_disks();
    drive();
    if (!is_switched())
      return "the split bucket is not sharded";
    const auto& target = *ring.successor_of(split_bucket);
    if (partitions_.value_or(target.shards) != target.shards)
      return "the split bucket does not have the chosen number of partitions";
    return !ring.hidden.empty()            ? "the source of the sharding is not dropped"
           : ring.keeps_rows_of(target.id) ? "the partitions of the split bucket are not spread evenly"
                                           : "";
  }

private:
  using order_kind = topology_order::kind;

  bool is_switched() const { return s_.w.newest_ring().successor_of(split_bucket) != nullptr; }

  /// In such a run, the bucket has to be sharded although its disks stay nearly full.
  bool is_undisturbed() const {
    const auto& ring = s_.w.newest_ring();
    return kinds_.empty() && s_.w.cluster().vacate_after.count() == 0 && ring.groups.empty() && !ring.uses_sites();
  }

  /// Enough members keep their room to hold all copies.
  void fill_some_disks() {
    auto members = s_.w.members();
    for (auto n = s_.w.newest_ring().find_bucket(split_bucket)->n; members.size() > n && !s_.random.one_in(4);) {
      auto chosen = members.begin() + static_cast<std::ptrdiff_t>(s_.random.below(members.size()));
      s_.w.set_disk_level(low_disks_.emplace_back(*chosen), protocol::disk_level::low);
      members.erase(chosen);
    }
  }

  void free_disks() {
    for (auto node : std::exchange(low_disks_, {}))
      s_.w.set_disk_level(node, protocol::disk_level::ample);
  }

  void order(order_kind what) {
    if (auto at = s_.any_member())
      s_.w.order(*at, {what, {}, {}}, [](const std::string&) {});
  }

  /// Begins the job, or resumes it.
  void drive() {
    const auto& job = s_.w.newest_ring().sharding;
    auto at = s_.any_member();
    if (job && job->has_failed && !s_.log.has_short_scans && !job->note.contains("no room"))
      s_.w.report({"the copy is complete", job->note, s_.w.now()});
    else if (job && job->paused)
      order(order_kind::resume);
    else if (!job && !is_switched() && at)
      s_.w.order(*at, {order_kind::plan, {protocol::shard_bucket{"split", partitions_}}, {}},
                 [this, n = *at](const std::string& told) {
                   topology_order commit{order_kind::commit, {}, {}};
                   commit.plan = nlohmann::json::parse(told).value("id", "none");
                   s_.after({}, [this, n, commit] { s_.w.order(n, commit, [](const std::string&) {}); });
                 });
  }

  void act() {
    const auto& ring = s_.w.newest_ring();
    if (is_switched() && steps_after_switch_++ == 10)
      return s_.after_unless_over(std::chrono::milliseconds{s_.random.below(10'000)}, [this] { free_disks(); });
    if (!is_undisturbed() && s_.random.one_in(100)) // Faults may have left too few members with room.
      free_disks();
    if (kinds_.empty())
      probe();
    if (ring.sharding && !ring.joint() && s_.random.one_in(50))
      order(s_.random.one_in(2) ? order_kind::cancel : order_kind::pause);
    else if (s_.random.one_in(3))
      drive();
    if (!ring.hidden.empty() && s_.random.one_in(12) && !kinds_.empty() && s_.may_strike())
      strike();
    s_.after_unless_over(std::chrono::milliseconds{s_.random.below(200)}, [this] { act(); });
  }

  /// Drawn limits can make requests fail, or freezes and batches too small to be quick.
  void probe() {
    if (protocol::simulated_limits.seed != 0 || s_.w.cluster().vacate_after.count() != 0)
      return;
    auto key = fmt::format("probe{}", s_.random.below(10));
    run_request(s_.w, s_.any(), split_bucket, key, {{{s_.random.one_in(2) ? "INCR" : "GET", key}}, false, {}},
                [this, began = s_.w.now()](const result<commands::reply>& told) {
                  if (!told || s_.w.now() >= began + std::chrono::seconds{1})
                    s_.w.report(
                        {"sharding disturbs no client",
                         fmt::format("a request of {} ends with {}", show(began), told ? "a delay" : told.error().text),
                         s_.w.now()});
                });
  }

  std::set<fault_kind> kinds_;
  sim_time run_time_;
  std::vector<size_t> low_disks_;
  std::optional<uint32_t> partitions_; // None: the default.
  unsigned steps_after_switch_ = 0;
};

} // namespace

std::unique_ptr<fault> make_sharding_operator(fault_scene& scene, std::set<fault_kind> kinds, sim_time run_time) {
  return std::make_unique<sharding_operator>(scene, std::move(kinds), run_time);
}

} // namespace crema::simulation
