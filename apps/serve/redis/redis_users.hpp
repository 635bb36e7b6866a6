// The users of a redis.conf: its `user` lines, or those of its `aclfile`.
#pragma once

#include "apps/serve/redis/redis_settings.hpp"

namespace crema::cli::serving {

/// Sets `users`, `user_rules` and `acl_file`. Slow, because it hashes the passwords.
/// @param aclfile may be null.
result<void> read_redis_users(std::vector<directive> lines, const directive* aclfile, redis_settings& out);

} // namespace crema::cli::serving
