// The part of a run that uses collections: its three kinds of clients, and the checks of their histories and pages.
#pragma once

#include "apps/simulation/workloads/cache_clients.hpp"
#include "apps/simulation/workloads/collection_clients.hpp"
#include "apps/simulation/workloads/flush_clients.hpp"
#include "apps/simulation/workloads/queue_clients.hpp"

namespace crema::simulation {

class collection_load {
public:
  /// @param clients scales the rate of requests.
  collection_load(world& w, random_stream random, size_t clients);
  /// Half of the runs begin later, so that faults also strike while the ring records that collections are in use.
  void start(sim_time duration);
  void stop();
  /// See queue_clients::serve_blocked().
  bool serve_blocked() { return queues_.serve_blocked(); }
  void read_everything(const std::vector<size_t>& nodes);
  void check(const fault_log& faults, std::vector<violation>& out) const;
  /// Runs the simulation until find_page_fault() finds nothing, or reports what stays. @returns false on a violation.
  bool pages_settle();

private:
  world& w_;
  random_stream random_;
  collection_clients collections_;
  queue_clients queues_;
  flush_clients flushes_;
  cache_clients caches_;
};

} // namespace crema::simulation
