// The clients of strong buckets: they append to lists and count counters, alone and in transactions, and move between
// nodes as the others do (workload.hpp). What they saw is for one_order.hpp.
#pragma once

#include "apps/simulation/checkers/one_order.hpp"
#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/world/random.hpp"

#include <memory>
#include <vector>

namespace crema::simulation {

class strong_clients {
public:
  /// They use all strong buckets that the world begins with.
  strong_clients(world& w, const fault_log& faults, random_stream random, size_t clients);
  ~strong_clients();
  void start();
  /// No new steps; those under way may end.
  void stop();
  /// Reads all that was used, and changes something through each of these nodes; these must succeed.
  void use_everything(const std::vector<size_t>& nodes);
  /// Without what a bucket with interval durability has done from the time on when crashes may have taken writes.
  std::vector<ordered_step> steps() const;

private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

} // namespace crema::simulation
