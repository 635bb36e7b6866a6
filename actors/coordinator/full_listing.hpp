// A page of KV.SCAN: the keys that any owner of an eventual or causal partition holds, and who was read.
//
// The other members first report the clocks of their hints. Then all owners list their keys. If the owners' clocks
// cover those of the hints, then the owners that have answered hold every write of every member that has answered.
#pragma once

#include "actors/coordinator/key_listing.hpp"

namespace crema {

/// @pre The bucket has no primaries.
void list_at_all_owners(listing_port& port, const protocol::bucket& bucket, list_query query);

} // namespace crema
