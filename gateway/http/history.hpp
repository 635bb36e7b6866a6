// GET /history: the samples of all members over the last hour.
#pragma once

#include "gateway/context/environment.hpp"
#include "gateway/http/exchange.hpp"

namespace crema::gateway::http {

response history_for(const resp::environment& env, const exchange& of);

} // namespace crema::gateway::http
