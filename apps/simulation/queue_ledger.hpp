// Where each element of a group of queues has gone, and the check that none is lost or delivered twice.
//
// A pop (BLPOP) removes its element, so a pop with an unknown outcome may lose one. A move (BLMOVE, XREADGROUP) keeps
// its element in another list or among the pending entries, so it never loses one.
#pragma once

#include "apps/simulation/world.hpp"

namespace crema::simulation {

struct queue_ledger {
  struct element {
    std::string key; ///< Empty: no producer has pushed the element.
    sim_time pushed{};
    bool acknowledged = false;
    size_t reached_desk = 0;      ///< How often a primary's reply has brought it to a desk.
    size_t popped = 0, moved = 0; ///< How often a client has got it.
    size_t put_back = 0;          ///< How often a desk has begun to push it back for a client that had left.
    size_t put_back_done = 0;
    size_t queued_at_end = 0, moved_at_end = 0;
  };

  std::map<std::string, element> elements;
  /// The keys of each pop whose outcome no desk has learned.
  std::vector<std::set<std::string>> unknown_pops;

  void check(std::vector<violation>& out) const;
};

} // namespace crema::simulation
