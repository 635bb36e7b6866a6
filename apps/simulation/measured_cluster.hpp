// A simulated cluster with one bucket, default settings and no random faults, for measuring what grows with the number
// of nodes (docs/reference/performance.md).
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

/// The cost of one event, summed over all nodes.
struct event_cost {
  sim_time took{};     ///< Until the cluster had dealt with the event.
  sim_time observed{}; ///< The time over which the other fields were counted.
  uint64_t messages = 0, bytes = 0, epochs = 0;
};

/// A cluster that does not recover within two virtual minutes reports a violation.
class measured_cluster : public world {
public:
  /// Three copies, and one spare node. @param mode the name of the bucket's mode.
  static options options_for(size_t nodes, std::string_view mode, uint64_t seed);

  /// Starts the nodes, and writes a key to each partition.
  measured_cluster(options opts, std::chrono::milliseconds round_trip);

  event_cost idle();
  /// Measures the time from `fault` until each partition has taken a write. The client uses the last founding member.
  event_cost failover(const std::function<void()>& fault);
  /// Measures the time from the commit of the plan until the spare node has joined.
  event_cost join();
  /// Runs independent writes of two keys through all nodes in turn. @pre the bucket is strong.
  /// @returns the messages that the busiest node sends and receives per write, beyond those of an idle node.
  double busiest_node_per_transaction();
  /// The longest time that an MGET of ten keys takes, through any node. @pre the bucket is strong.
  sim_time slowest_mget();
  /// Waits until all owners are in sync, and each partition is led by its first owner.
  void recover();
  /// The number of partitions that each primary leads.
  std::map<node_id, size_t> primaries() const;

private:
  event_cost observe(const std::function<void()>& event);
  void wait_for(const std::string& what, const std::function<bool()>& holds);
  void write_everywhere();
  void write(const std::string& key);
  /// Runs a command that has to succeed. @returns how long it took.
  sim_time run_command(size_t node, const std::vector<std::string>& command);
  std::vector<std::string> write_ten_keys();
  size_t spare() const { return nodes() - 1; }
  size_t contact() const { return nodes() - 2; }

  size_t open_writes_ = 0;
};

/// Prints the costs of idling, a crash, a pause and a join as a table, for each mode and each of these sizes.
/// A second table has the costs of requests across partitions.
/// @returns the violation that has ended the measurement, if any.
std::optional<violation> print_scaling(const std::vector<size_t>& sizes, std::chrono::milliseconds round_trip,
                                       uint64_t seed);

} // namespace crema::simulation
