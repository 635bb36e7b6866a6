// The threads that serve requests. Each lane has clients, a coordinator and a replica of its own (loop_actor.hpp). A
// node's only lane is the thread of its links; several have links of their own (lane_link.cpp).
#pragma once

#include "actors/loop/client_sockets.hpp"

#include <deque>
#include <memory>
#include <vector>

namespace crema {

class lanes {
public:
  /// @param system has the links_loop, and outlives this object. @pre count > 0
  lanes(caf::actor_system& system, size_t count);
  lanes(const lanes&) = delete;
  lanes& operator=(const lanes&) = delete;
  /// Waits for the end of all actors, as the system itself would.
  ~lanes();

  const std::vector<caf::execution_unit*>& for_actors() const { return loops_; }
  std::vector<client_loop*> for_clients();

private:
  class own_thread;

  caf::actor_system& system_;
  std::vector<std::unique_ptr<own_thread>> threads_;
  std::vector<caf::execution_unit*> loops_;
  std::deque<client_sockets> clients_;
};

} // namespace crema
