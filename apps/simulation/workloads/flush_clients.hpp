// Clients that fill and flush a strong bucket of their own. Each write creates one key, and adds its name to a list.
// So every read can compare DBSIZE with that list, and the list with the flushes and writes around it.
#pragma once

#include "apps/simulation/checkers/flush_history.hpp"
#include "apps/simulation/faults/faults.hpp"

namespace crema::simulation {

class flush_clients {
public:
  flush_clients(world& w, random_stream random);
  void start();
  void stop() { stopped_ = true; }
  void check(const fault_log& faults, std::vector<violation>& out) const;

private:
  void send();

  world& w_;
  random_stream random_;
  bool stopped_;
  std::vector<flush_step> steps_;
};

} // namespace crema::simulation
