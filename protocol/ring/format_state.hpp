// Whether a primary may write a format that older releases cannot read.
#pragma once

#include "commands/keyspace.hpp"
#include "protocol/ring/stored_format.hpp"

namespace crema::protocol {

struct format_state {
  commands::collection_support support = commands::collection_support::enabled;
  std::string behind{}; ///< The names of the members that are not known to read the format.
};

} // namespace crema::protocol
