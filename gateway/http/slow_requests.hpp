// What SLOWLOG GET and KV.TRACE tell, as JSON, newest first:
//   {"slower_than_us": 10000, "requests": [{"ended_s": …, "micros": …}, …],
//    "traces": [{"ended_ms": …, "micros": …, "error": …, "explained": {…}}, …]}
#pragma once

#include "gateway/acl/user.hpp"
#include "gateway/context/environment.hpp"

#include <string>

namespace crema::gateway::http {

/// For people: bytes that are no text are replaced. @param who gets to see the traces that KV.TRACE would show it.
std::string slow_requests(const resp::environment& env, const acl::user& who);

} // namespace crema::gateway::http
