// The events of a run with --overlaps: faults that nobody heals, jobs, and the return of a node. A new kind is a
// function with a row in the table of lasting_faults.cpp. The checker sees by itself what a kind has taken from a disk.
#pragma once

#include "apps/simulation/checkers/lasting_service.hpp"
#include "apps/simulation/world/world.hpp"

#include <deque>

namespace crema::simulation::lasting {

/// The active faults of each node, and the operator's topology changes.
class scene {
public:
  using event_fn = std::string (*)(scene&);
  struct trouble {
    bool is_stopped = false, is_cut_off = false, is_hung = false, is_full = false, has_new_disk = false;
    std::chrono::milliseconds delay{}; ///< Added to each of its messages.
    std::function<void()> end_stalls;  ///< Not empty: its process stalls again and again.

    bool is_away() const { return is_stopped || is_cut_off || is_hung || delay.count() > 0 || end_stalls; }
    bool is_curable() const { return !is_hung && (is_away() || is_full); }
  };

  scene(world& world, random_stream r);

  bool has_events() const { return !events_.empty(); }
  /// Lets the next event happen, without advancing the time. @returns it in words; empty: none was possible.
  std::string strike();
  /// The time after the last event until the cluster can rely on a node that has become well.
  sim_time return_time() const { return return_time_; }
  void set_return_time(sim_time time) { return_time_ = time; }
  void cure(size_t node);
  /// Starts the members that should run, as a supervisor does, and switches off those that have left.
  void supervise();
  std::vector<node_facts> facts() const;
  situation::job_kind job() const;
  bool awaits_answer() const { return *open_orders_ > 0; }

  // -- For the kinds
  // ---------------------------------------------------------------------------------------------------
  std::optional<size_t> any_of(const std::function<bool(size_t)>& holds);
  /// An able member.
  std::optional<size_t> any_able();
  /// An able member without which a majority remains. @param beside prefers the zone of this node.
  std::optional<size_t> any_dispensable(std::optional<size_t> beside = {});
  /// A node that has never been a member.
  std::optional<protocol::new_node> take_spare(const std::string& zone);
  /// Plans and commits the change at an able member. The cluster may refuse it. @returns it in words.
  std::string order(protocol::topology_change change);
  /// Brings the node's links in line with `troubles`.
  void set_links(size_t node);
  const std::string& name(size_t node) const { return w.cluster().nodes[node].name; }

  world& w;
  random_stream random;
  std::vector<trouble> troubles; ///< By node.

private:
  size_t next_spare_;
  std::deque<event_fn> events_; // Null: any kind.
  sim_time return_time_{};
  std::set<std::string> ordered_; // The changes, in words.
  std::shared_ptr<size_t> open_orders_ = std::make_shared<size_t>(0);
};

} // namespace crema::simulation::lasting
