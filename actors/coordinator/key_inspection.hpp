// Asks replicas what they hold: for KV.REPLICAS, and for the largest keys on the status page.
#pragma once

#include "actors/coordinator/key_listing.hpp"

namespace crema {

void inspect_keys(listing_port& port, inspection_query query);

} // namespace crema
