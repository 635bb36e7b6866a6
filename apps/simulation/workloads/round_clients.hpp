// Clients that read several partitions of the sharded bucket without locks, while one writer sets and removes their
// keys. Each burst has new keys. Its writer waits for each reply, so the keys pass through a known series of states,
// and a read must show one that was current while it ran.
#pragma once

#include "apps/simulation/faults/faults.hpp"

#include <array>

namespace crema::simulation {

class round_clients {
public:
  round_clients(world& w, random_stream random);
  void start();
  void stop() { stopped_ = true; }
  void check(const fault_log& faults, std::vector<violation>& out) const;

private:
  using state = std::array<std::string, 3>; // The values of the keys. Empty: absent.
  struct burst {
    state keys;
    size_t reader = 0;                  // The node of most reads, which so gets permits.
    std::vector<state> states{state{}}; // The last one may not have been written.
    size_t reached = 0;                 // A client knows that this state has been written.
  };
  using burst_ptr = std::shared_ptr<burst>;

  void write(const burst_ptr& x);
  void read(const burst_ptr& x);

  world& w_;
  random_stream random_;
  bool stopped_;
  size_t bursts_ = 0;
  std::optional<violation> first_;
  sim_time first_at_{};
};

} // namespace crema::simulation
