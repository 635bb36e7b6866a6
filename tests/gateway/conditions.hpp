// Conditions of a node, for tests of what the gateway makes of them.
#pragma once

#include "protocol/health/node_condition.hpp"

namespace crema::gateway {

inline protocol::node_condition drained_for(std::string others) {
  protocol::node_condition x;
  x.drained = true;
  x.others = std::move(others);
  return x;
}

inline protocol::node_condition unfit(std::string why) {
  protocol::node_condition x;
  x.fault.why = std::move(why);
  return x;
}

} // namespace crema::gateway
