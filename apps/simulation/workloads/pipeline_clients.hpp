// Connections that send pipelines of reads, writes and transactions to the sharded bucket through a command_line, as
// the gateway does. Those of a burst share a few new keys. The history must have a serial order that keeps the order of
// each pipeline: that of all its commands, or without ordered pipelines that of each key and around each transaction.
#pragma once

#include "apps/simulation/checkers/serial_history.hpp"
#include "apps/simulation/faults/faults.hpp"

namespace crema::simulation {

class pipeline_clients {
public:
  pipeline_clients(world& w, random_stream random);
  void start();
  void stop() { stopped_ = true; }
  void check(const fault_log& faults, std::vector<violation>& out) const;

private:
  class connection;

  world& w_;
  random_stream random_;
  bool stopped_;
  size_t bursts_ = 0;
  serial_history history_;
};

} // namespace crema::simulation
