// Clients that write more strings and lists to a strong bucket of their own than its budget holds, and read them. A few
// small keys have no expiry, so a volatile policy has to spare them.
#pragma once

#include "apps/simulation/checkers/cache_history.hpp"
#include "apps/simulation/faults/faults.hpp"

#include <array>

namespace crema::simulation {

class cache_clients {
public:
  cache_clients(world& w, random_stream random);
  void start();
  void stop() { stopped_ = true; }
  void check(const fault_log& faults, std::vector<violation>& out) const;

private:
  static constexpr size_t keys = 40, persistent_keys = 4;

  void send();
  void change_budget();
  std::vector<std::vector<std::string>> write_of(size_t key, size_t value);
  protocol::eviction_policy policy() const;

  world& w_;
  random_stream random_;
  bool stopped_;
  std::array<std::vector<cache_step>, keys> steps_;
};

} // namespace crema::simulation
