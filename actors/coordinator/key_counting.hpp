// Counts the keys of a leaderless bucket, for DBSIZE. One owner is asked for each partition.
#pragma once

#include "actors/coordinator/key_listing.hpp"

namespace crema {

void count_keys(listing_port& port, const count_query& query);

} // namespace crema
