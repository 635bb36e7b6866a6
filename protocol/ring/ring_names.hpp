// The names that operators choose in a ring, checked for slips of the finger.
#pragma once

#include "protocol/ring/ring.hpp"

#include <string>
#include <vector>

namespace crema::protocol {

/// A warning for each new node, zone, group, bucket, user or function library whose name nearly equals another one of
/// its kind. @param before an empty ring makes all names new.
std::vector<std::string> name_warnings(const ring& before, const ring& after);

} // namespace crema::protocol
