#include "apps/simulation/sites/overlap_run.hpp"

#include "apps/simulation/faults/lasting_faults.hpp"
#include "apps/simulation/sites/overlap_settings.hpp"
#include "apps/simulation/workloads/partition_probes.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace crema::simulation::lasting {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// The time in which a promise must be kept. A node that was slow takes up to 70 s to return.
constexpr seconds promise_time{150};

/// The acknowledged keys on the disks, by node and partition.
using disk_contents = std::vector<std::vector<std::set<std::string>>>;

class overlap_run {
public:
  overlap_run(const run_options& o, const world::options& drawn)
      : random_(o.seed * 19), w_(drawn), scene_(w_, random_.split()), probes_(w_, random_.split()),
        events_max_(o.fault_events_max != 0 ? o.fault_events_max : UINT64_MAX), story_(in_words(drawn.cluster)),
        is_idle_(random_.one_in(2)) {
    now_.partitions.resize(probes_.vnodes().size());
  }

  run_result run() {
    begin();
    while (is_clean() && scene_.has_events() && events_ < events_max_) {
      strike();
      pass(scene_.return_time());
      if (!scene_.has_events() || events_ == events_max_ || random_.one_in(2))
        await_promises();
      else if (!random_.one_in(3))
        pass(milliseconds{random_.below(12'000)});
    }
    auto ill = w_.nodes_where([this](size_t n) { return scene_.troubles[n].is_curable(); });
    if (is_clean() && !ill.empty()) {
      tell("all are well again");
      for (auto node : ill)
        scene_.cure(node);
      await_promises();
    }
    return result();
  }

private:
  bool is_clean() const { return w_.violations().empty(); }

  void tell(const std::string& words) {
    w_.trace("overlap: " + words);
    story_ += fmt::format("; at {} s {}", w_.now() / seconds{1}, words);
  }

  void begin() {
    advance(seconds{3});
    if (random_.one_in(2)) {
      tell("the cluster becomes one of crema serve");
      w_.order(0, {topology_order::kind::users, {}, {}, {{protocol::setting::served, "", "yes", true}}},
               [](const std::string& /*json*/) {});
    }
    advance(seconds{2});
    for (int i = 0; i < 3; ++i)
      send_round();
    advance(seconds{2});
  }

  void advance(sim_time by) {
    for (auto until = w_.now() + by; w_.now() < until && is_clean();) {
      scene_.supervise();
      w_.run_until(std::min<sim_time>(until, w_.now() + milliseconds{500}));
    }
  }

  /// Like advance(), but with clients.
  void pass(sim_time time) {
    for (auto until = w_.now() + time; w_.now() < until && is_clean();) {
      advance(std::min<sim_time>(until - w_.now(), seconds{2}));
      if (!is_idle_)
        send_round();
    }
  }

  std::vector<partition_outcome> send_round() {
    auto nodes = w_.nodes_where(
        [all = scene_.facts()](size_t n) { return all[n].is_able && all[n].is == node_facts::standing::member; });
    requests_ += nodes.empty() ? 0 : 2 * now_.partitions.size();
    return nodes.empty() ? std::vector<partition_outcome>(now_.partitions.size(), {"no node runs", "no node runs"})
                         : probes_.send_round(nodes);
  }

  disk_contents disks() const {
    disk_contents all;
    for (size_t n = 0; n < w_.nodes(); ++n)
      all.push_back(probes_.keys_on(n));
    return all;
  }

  /// One event happens, and the disks show what it has destroyed.
  void strike() {
    auto before = disks();
    auto words = scene_.strike();
    if (words.empty())
      return;
    for (auto n : w_.nodes_where([this](size_t n) { return !w_.running(n) || !scene_.facts()[n].is_able; }))
      if (n >= now_.nodes.size() || now_.nodes[n].is_able)
        just_away_.insert(n);
    ++events_;
    tell(words);
    look();
    auto after = disks();
    for (size_t i = 0; i < now_.partitions.size(); ++i) {
      auto& partition = now_.partitions[i];
      auto has_lost = false;
      for (size_t n = 0; n < w_.nodes(); ++n)
        if (auto lost = after[n][i].size() < before[n][i].size(); lost || now_.nodes[n].has_new_disk) {
          partition.harmed.insert(n);
          has_lost = has_lost || lost;
        }
      // Either set of owners of a moving strong partition may have been its only one in sync.
      for (const auto& set : partition.sets)
        if (has_lost && partition.has_primary &&
            all_of(set.nodes, [&](size_t n) { return partition.harmed.contains(n); }))
          for (size_t n = 0; n < w_.nodes(); ++n)
            partition.harmed.insert(n);
      if (has_lost)
        probes_.keep_only(i, keys_of_owners(i, after, false));
    }
    if (scene_.awaits_answer())
      w_.run_until([this] { return !scene_.awaits_answer(); }, seconds{30});
  }

  std::set<std::string> keys_of_owners(size_t partition, const disk_contents& held, bool only_able) const {
    std::set<std::string> keys;
    for (auto n : now_.partitions[partition].sets.front().nodes)
      if (!only_able || now_.nodes[n].is_able)
        keys.insert(held[n][partition].begin(), held[n][partition].end());
    return keys;
  }

  replica_set set_of(const std::vector<node_id>& owners, const protocol::bucket& b, const protocol::quorums& x) const {
    replica_set set{{}, b.has_primaries() ? 1 : x.r, b.has_primaries() ? b.min_in_sync_of(x.n) : x.w};
    for (auto id : owners)
      set.nodes.push_back(w_.index_of(id));
    return set;
  }

  /// Brings the situation up to date.
  void look() {
    const auto& ring = w_.newest_ring();
    now_.nodes = scene_.facts();
    now_.job = scene_.job();
    for (size_t i = 0; i < now_.partitions.size(); ++i) {
      auto p = probes_.vnodes()[i].partition;
      const auto& b = *ring.find_bucket(probes_.vnodes()[i].bucket);
      auto& x = now_.partitions[i];
      x.name = fmt::format("partition {} of {}", p, b.name);
      x.has_primary = b.has_primaries();
      x.is_per_zone = b.counts_per_zone();
      x.sets = {set_of(ring.owners_of(p, b), b, b.present())};
      if (auto others = ring.also_written(p, b); !others.empty())
        x.sets.push_back(set_of(others, b, b.beside()));
      // A new plan can leave a strong partition on the next owners of the plan before it.
      if (auto roles = ring.roles.find({b.id, p}); roles != ring.roles.end()) {
        std::vector<node_id> holders{roles->second.in_sync.begin(), roles->second.in_sync.end()};
        if (none_of(holders, [&](node_id id) { return ring.holds(id, p, b); }))
          x.sets.push_back(set_of(holders, b, b.present()));
      }
      for (size_t n = 0; n < w_.nodes(); ++n)
        if (w_.member(n) && (!now_.nodes[n].is_able || !now_.nodes[n].has_room))
          x.behind.insert(n);
      // A primary can go on alone while a backup restarts, and fail before that backup has caught up.
      const auto& owners = x.sets.front().nodes;
      if (any_of(owners, [this](size_t n) { return just_away_.contains(n) && !now_.nodes[n].is_able; }))
        x.behind.insert(just_away_.begin(), just_away_.end());
    }
  }

  /// Counts the able owners of now that hold all of the wanted keys. The next owners of a strong partition count too,
  /// because they can lead it before the move has ended.
  void count_copies(const std::vector<std::set<std::string>>& wanted, std::vector<partition_outcome>& seen) const {
    const auto& ring = w_.newest_ring();
    auto held = disks();
    for (size_t i = 0; i < seen.size(); ++i) {
      auto p = probes_.vnodes()[i].partition;
      const auto& b = *ring.find_bucket(probes_.vnodes()[i].bucket);
      auto has_copy = [&](node_id id) {
        const auto& keys = held[w_.index_of(id)][i];
        return now_.nodes[w_.index_of(id)].is_able &&
               std::includes(keys.begin(), keys.end(), wanted[i].begin(), wanted[i].end());
      };
      auto owners = b.has_primaries() ? ring.holders_of(p, b) : ring.owners_of(p, b);
      seen[i].copies = static_cast<size_t>(count_if(owners, has_copy));
    }
  }

  /// The end of a job changes what the nodes could serve, so further promises follow from it.
  void await_promises() {
    do
      look();
    while (is_clean() && keeps_promises() && now_.job != situation::job_kind::none &&
           scene_.job() == situation::job_kind::none);
  }

  /// Runs until the promises have been kept for so long that the cluster will do nothing more by itself.
  bool keeps_promises() {
    auto due = promises_in(now_);
    std::vector<std::set<std::string>> wanted;
    auto held = disks();
    wanted.reserve(now_.partitions.size());
    for (size_t i = 0; i < now_.partitions.size(); ++i)
      wanted.push_back(keys_of_owners(i, held, true));
    auto lasts = w_.cluster().vacate_after + seconds{5};
    auto until = w_.now() + promise_time;
    for (auto broken_at = w_.now(); is_clean();) {
      advance(seconds{3});
      auto is_late = w_.now() >= until;
      auto is_calm = w_.now() >= std::max(broken_at, w_.rings().back().since) + lasts;
      auto broken = broken_now(due, wanted, is_calm || is_late);
      if (broken.empty() && is_calm)
        break;
      broken_at = broken.empty() ? broken_at : w_.now();
      if (is_late)
        report(broken.empty() ? "epochs or errors go on without a new fault" : broken);
    }
    note_repairs(due);
    return is_clean();
  }

  /// Adds what the cluster tells an operator.
  void report(const std::string& broken) {
    auto told = std::make_shared<std::string>();
    if (auto node = scene_.any_able())
      w_.order(*node, {topology_order::kind::show, {}, {}}, [told](const std::string& json) {
        auto shown = nlohmann::json::parse(json);
        if (shown["job"].is_object())
          *told += fmt::format("; the job {} waits for: {}", shown["job"]["changes"].dump(),
                               shown["job"].value("waits_for", ""));
        for (const auto& m : shown.at("members"))
          if (m.contains("vacating"))
            *told += fmt::format("; {} {}", m.value("name", ""), m.value("vacating", ""));
      });
    advance(seconds{2});
    w_.report({"serves beside lasting faults", broken + *told, w_.now()});
  }

  /// In an idle run, clients return only at the end, because repairs and jobs must not depend on them.
  std::string broken_now(const promises& due, const std::vector<std::set<std::string>>& wanted, bool is_last) {
    std::vector<partition_outcome> seen(wanted.size());
    auto broken = [&] {
      count_copies(wanted, seen);
      return broken_promise(now_, due, seen, scene_.job() == situation::job_kind::none);
    };
    if (is_idle_)
      if (auto words = broken(); !words.empty() || !is_last)
        return words;
    seen = send_round();
    return broken();
  }

  void note_repairs(const promises& kept) {
    just_away_.clear();
    for (size_t n = 0; n < w_.nodes(); ++n) {
      if (!now_.nodes[n].is_able || !has_majority(now_.nodes))
        continue;
      scene_.troubles[n].has_new_disk = false;
      for (size_t i = 0; i < now_.partitions.size(); ++i)
        if (kept.partitions[i].catches_up && now_.nodes[n].has_room) {
          now_.partitions[i].harmed.erase(n);
          now_.partitions[i].behind.erase(n);
        }
    }
  }

  run_result result() {
    run_result r;
    if (!is_clean()) {
      r.failure = w_.violations().front();
      r.failure->what += "\n  " + story_;
    }
    r.trace_hash = w_.trace_hash();
    r.messages = w_.messages();
    r.steps = w_.steps();
    r.operations = requests_;
    for (size_t i = 0; i < now_.partitions.size(); ++i)
      r.acknowledged += probes_.acknowledged(i).size();
    r.faults = events_;
    r.lost = w_.closed().size();
    r.simulated = w_.now();
    return r;
  }

  random_stream random_;
  world w_;
  scene scene_;
  partition_probes probes_;
  uint64_t events_max_;
  std::string story_; // The cluster and its events, for the report of a failure.
  bool is_idle_;
  situation now_;
  std::set<size_t> just_away_; // The nodes that have failed or restarted since the promises were last kept.
  uint64_t events_ = 0, requests_ = 0;
};

} // namespace

run_result run_overlaps(const run_options& options) {
  auto drawn = draw_cluster(options.seed);
  drawn.trace_file = options.trace_file;
  return overlap_run{options, drawn}.run();
}

} // namespace crema::simulation::lasting
