#include "apps/simulation/faults/removal_drill.hpp"

#include "apps/simulation/checkers/plan_promise.hpp"
#include "apps/simulation/sites/site_faults.hpp"
#include "protocol/modes/strong/request.hpp"

#include <nlohmann/json.hpp>

namespace crema::simulation {

namespace {

class removal_drill {
public:
  removal_drill(world& w, random_stream random) : w_(w), random_(random), left_(w.members()) {}

  void run() {
    if (left_.size() < 2)
      return;
    auto most = random_.one_in(2) ? 1 : left_.size() - 1;
    for (auto count = random_.between(1, most); count > 0; --count) {
      auto drawn = left_.begin() + static_cast<std::ptrdiff_t>(random_.below(left_.size()));
      dead_.push_back(*drawn);
      left_.erase(drawn);
    }
    loses_disk_ = left_.size() > dead_.size() + 1 && random_.one_in(2);
    w_.trace("drill: members die behind a cut, and are removed");
    write_apart_and_die();
    auto plan = left_.size() > dead_.size() ? remove() : force();
    if (plan.empty())
      return;
    w_.run_until([this] { return !w_.newest_ring().job; }, std::chrono::minutes{1});
    if (auto what = broken_promise(plan, *acknowledged_, stores_of(dead_), stores_of(left_)); !what.empty())
      w_.report({"plans keep their promise", what, w_.now()});
  }

private:
  using kind = topology_order::kind;

  void advance(sim_time by) { w_.run_until(w_.now() + by); }

  store_list stores_of(const std::vector<size_t>& nodes) const {
    store_list stores;
    for (auto n : nodes)
      if (auto store = w_.store(n))
        stores.push_back(std::move(store));
    return stores;
  }

  void write_apart_and_die() {
    auto side = dead_;
    if (loses_disk_)
      side.push_back(left_.back());
    cut_off(w_, side);
    for (int round = 0; round < 3; ++round) { // Before and after the failovers.
      for (auto n : side)
        write_through(n);
      advance(std::chrono::seconds{3});
    }
    for (auto n : dead_)
      w_.crash_process(n);
    if (loses_disk_) {
      w_.lose_disk(left_.back());
      w_.start(left_.back());
    }
    w_.heal_all();
    advance(std::chrono::seconds{3} + (random_.one_in(2) ? 2 * w_.cluster().vacate_after : sim_time{}));
  }

  /// Leaves out the buckets whose keys can vanish for other reasons. Nobody can know of the hints on a lost disk.
  void write_through(size_t node) {
    for (const auto& b : w_.newest_ring().buckets) {
      if (b.is_convergent() || b.has_eviction_settings() || (b.sloppy && loses_disk_))
        continue;
      for (int i = 0; i < 4; ++i) {
        client_request r;
        r.what = b.has_primaries() ? client_request::kind::run : client_request::kind::put;
        r.bucket = b.id;
        r.key = "lasting-" + std::to_string(++keys_);
        r.value = b.has_primaries() ? protocol::strong::encode_command({"SET", r.key, "v"}) : r.key;
        auto note = [all = acknowledged_, write = lasting_write{b.id, b.name, r.key},
                     is_command = b.has_primaries()](const client_reply& x) {
          if (x.status == errc::ok &&
              (!is_command || protocol::strong::decode_reply(x.values.at(0).value)->text == "OK"))
            all->push_back(write);
        };
        w_.submit(node, std::move(r), note, [] {});
      }
    }
  }

  /// Empty if the order is refused.
  std::string order(topology_order what) {
    auto told = std::make_shared<std::string>();
    w_.order(left_.front(), std::move(what), [told](const std::string& json) { *told = json; });
    w_.run_until([&told] { return !told->empty(); }, std::chrono::seconds{20});
    w_.trace("the operator is told: " + *told);
    return told->empty() || nlohmann::json::parse(*told).contains("error") ? "" : *told;
  }

  std::vector<protocol::topology_change> removals() const {
    std::vector<protocol::topology_change> changes;
    changes.reserve(dead_.size());
    for (auto n : dead_)
      changes.emplace_back(protocol::remove_node{w_.cluster().nodes[n].name});
    return changes;
  }

  /// These return the plan if it was carried out.
  std::string remove() {
    auto changes = removals();
    auto copies = static_cast<uint32_t>(left_.size());
    for (const auto& b : w_.newest_ring().buckets)
      if (b.n > copies && b.zones.n_per_zone == 0) {
        protocol::set_bucket fewer{b.name, {}};
        fewer.settings.n = copies;
        fewer.settings.r = fewer.settings.w = copies / 2 + 1;
        changes.emplace_back(std::move(fewer));
      }
    auto plan = order({kind::plan, std::move(changes), {}});
    if (plan.empty())
      return {};
    topology_order commit{kind::commit, {}, {}};
    commit.plan = nlohmann::json::parse(plan).at("id").get<std::string>();
    return order(std::move(commit)).empty() ? "" : plan;
  }

  std::string force() {
    auto plan = order({kind::force, removals(), {}});
    if (plan.empty())
      return {};
    auto epoch = nlohmann::json::parse(plan).at("next_epoch").get<uint64_t>();
    return order({kind::force, removals(), epoch}).empty() ? "" : plan;
  }

  world& w_;
  random_stream random_;
  std::vector<size_t> left_, dead_;
  bool loses_disk_ = false; // The last one of `left_` does.
  uint64_t keys_ = 0;
  std::shared_ptr<std::vector<lasting_write>> acknowledged_ = std::make_shared<std::vector<lasting_write>>();
};

} // namespace

void run_removal_drill(world& w, random_stream random) { removal_drill{w, random}.run(); }

} // namespace crema::simulation
