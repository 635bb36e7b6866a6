// The effects of losing a whole zone, in words for an operator.
#pragma once

#include "protocol/ring/ring.hpp"

namespace crema::protocol {

/// One sentence for each zone whose loss takes the majority of the voters or a bucket's quorum, such as
/// `the loss of zone "a" would stop writes in bucket shop`. Empty if the cluster has fewer than two zones.
/// A ring in a change is judged by the state after that change.
std::vector<std::string> zone_risks(const ring& x);

} // namespace crema::protocol
