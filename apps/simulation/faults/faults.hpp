// When faults strike: bursts of a few kinds between calm periods, drawn from a seed. At the end all faults end, every
// node runs again, and the cluster gets time to settle.
#pragma once

#include "apps/simulation/simulation.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace crema::simulation {

/// What the checkers must know of the faults of a run: what they excuse.
struct fault_log {
  /// A node lost data: all of it, or what was not synced.
  struct loss {
    size_t node;
    sim_time at;
    bool whole_disk;
    sim_time tail_from; ///< When the process had stopped; nothing has been synced since. `at`, if it ran.
  };
  struct span {
    size_t node;
    sim_time from, to;
  };
  struct jump {
    size_t node;
    sim_time at;
    uint64_t before_ms, after_ms; ///< What the clock showed.
    uint64_t used_ms = 0;         ///< The latest time that a running node went by just before.
  };
  std::vector<loss> losses;
  std::vector<span> pauses; ///< A span may end early, with the process.
  std::vector<span> slow_disks;
  std::vector<jump> jumps;        ///< Of wall clocks, drift included.
  uint64_t events = 0;            ///< Faults that struck.
  bool plan_named_losses = false; ///< The last plan said that partitions or acknowledged writes may be lost.
  bool has_short_scans = false;   ///< Scans of strong partitions have silently left records out.
  bool has_damaged_blocks = false;

  /// How much of `from` .. `to` the node spent stopped.
  sim_time paused(size_t node, sim_time from, sim_time to) const;
  bool clock_changed(size_t node, sim_time from, sim_time to) const;
  /// No node has gone by a later time between `from` and `until`; 0: none has ever been touched.
  uint64_t highest_wall_ms(sim_time from, sim_time until) const;
};

class fault;
class fault_scene;

class fault_planner {
public:
  /// @param events_max stop after so many faults (for shrinking); 0: no limit.
  fault_planner(world& w, random_stream random, const std::set<fault_kind>& kinds, uint64_t events_max);
  ~fault_planner();
  void add_site_faults(); ///< @pre start() was not called yet.
  void begin_without(size_t node);
  /// @param run_time the time until end_all().
  void start(sim_time run_time);
  /// A client had a write acknowledged by `node` just now: some faults strike soon after one.
  void acknowledged(size_t node);
  /// A client has just found that a key of a strong bucket has expired.
  void found_expired();
  /// The node is dead for good, with its disk. settle() removes it.
  void destroy(size_t node);
  /// Ends every fault and starts every node. @returns for how long a disk still hangs, which nothing can cut short.
  sim_time end_all();
  /// After that, each second. @returns what changes of the members still wait for, in words.
  std::string settle();
  const fault_log& log() const;

private:
  void calm();
  void burst();
  /// @param often mean milliseconds between two strikes.
  void strike_later(fault& f, sim_time end, uint64_t often);
  void bring_back(uint64_t times);

  world& w_;
  random_stream random_;
  std::unique_ptr<fault_scene> scene_;
  std::vector<std::unique_ptr<fault>> faults_;
  std::set<fault_kind> kinds_;
  std::unique_ptr<fault> sharding_; // Null without the split bucket. It has a pace of its own, also without faults.
};

/// "delay", "loss", ...
std::string_view to_string(fault_kind kind);
std::optional<fault_kind> parse_fault(std::string_view name);
const std::vector<fault_kind>& all_faults();

} // namespace crema::simulation
