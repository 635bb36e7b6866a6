// Carries the messages of one call of the change feed (protocol/changes/feed_call.hpp).
#pragma once

#include "actors/coordinator/key_listing.hpp"

namespace crema {

void read_changes(listing_port& port, changes_query query);

} // namespace crema
