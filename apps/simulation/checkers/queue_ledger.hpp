// Where each element of a group of queues has gone, and the check that none is lost or delivered twice.
//
// A pop (BLPOP, LPOP) removes its element. Only a crash of the client's node excuses its loss: with the pop in flight,
// or with the element at the poller. A client that has been given an element counts as its place, whatever it does
// then. A move (BLMOVE, XREADGROUP) keeps its element in another list or among the pending entries, so it never loses
// one.
#pragma once

#include "apps/simulation/world/world.hpp"

namespace crema::simulation {

struct queue_ledger {
  struct element {
    std::string key; ///< Empty: no producer has pushed the element.
    sim_time pushed{};
    bool acknowledged = false;
    bool refused = false;         ///< Its producer was told that nothing was done.
    size_t reached_poller = 0;    ///< How often a primary's reply has brought it to a poller.
    size_t popped = 0, moved = 0; ///< How often a client has got it.
    size_t put_back = 0;          ///< How often a poller has pushed it back for a client that had left.
    bool poller_crashed = false;  ///< The last poller that it has reached.
    size_t queued_at_end = 0, moved_at_end = 0;
  };

  std::map<std::string, element> elements;
  /// The keys of each pop that was in flight when its node crashed.
  std::vector<std::set<std::string>> crashed_pops;

  void check(std::vector<violation>& out) const;
};

} // namespace crema::simulation
