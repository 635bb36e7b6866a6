// crema ctl bucket shard: turns a strong bucket in one partition into a sharded one while it serves.
#pragma once

#include "apps/ctl/ctl_client.hpp"

namespace crema::cli {

/// Plans the job, shows its warnings, asks, and commits it. @returns the exit code.
int shard_bucket(const ctl_options& options);

/// Follows the sharding job that a node has shown. @returns exit_ok if the bucket is sharded in the end.
int watch_sharding(const ctl_options& options, const answer& shown);

} // namespace crema::cli
