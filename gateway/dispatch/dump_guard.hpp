// `redis-cli --pipe` goes on after a SELECT has failed, and would write one bucket of a dump over another. So a dump of
// several buckets wraps each run of keys like this:
//
//   SELECT 0, WATCH guard, SELECT n, SET guard "", DEL guard, MULTI, SET ..., EXEC
//
// If SELECT n fails in Redis, the watched key of db 0 changes, and EXEC does nothing. Not every bucket of crema has
// transactions. It recognises the key instead, closes the connection if SELECT n fails, and runs the SETs one by one.
#pragma once

#include <string_view>

namespace crema::gateway::resp {

constexpr std::string_view dump_guard_key = "crema:dump-guard:5f1c07aa";

} // namespace crema::gateway::resp
