// Sends requests to strong buckets as the gateway does.
#pragma once

#include "apps/simulation/world/world.hpp"
#include "base/key_span.hpp"
#include "base/result.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::simulation {

constexpr bucket_id flushed_bucket = 9;  ///< Only flush_clients use it.
constexpr bucket_id cached_bucket = 10;  ///< Only cache_clients use it.
constexpr bucket_id sharded_bucket = 11; ///< Its requests cross partitions.
constexpr bucket_id split_bucket = 15;   ///< It begins in one partition, and is sharded during the run.
constexpr bool keeps_its_keys(bucket_id id) { return id != flushed_bucket && id != cached_bucket; }

/// The other strong buckets that the world begins with. No fault drops them.
std::vector<bucket_id> strong_buckets(const world& w);

/// A node that runs, or the first node if none does.
size_t any_running_node(const world& w, random_stream& random);

/// The place of a key by this ring, in the bucket or in its successor.
vnode_id place_in(const protocol::ring& ring, bucket_id bucket, std::string_view key);
/// The pause of a client. If the split bucket is the only one, pauses shrink while it is sharded, so that many requests
/// meet the switch.
sim_time pause_amid_sharding(const world& w, sim_time usual);

/// The common prefix of a group of keys. It is a hash tag, except in the sharded and the split bucket.
inline std::string group_prefix(bucket_id bucket, const std::string& name) {
  return bucket == sharded_bucket || bucket == split_bucket ? name + ":" : "{" + name + "}";
}

/// Sends the request to the partition of `key`. `done` is called exactly once, and never from within an actor. An error
/// reply is a failure too.
void run_request(world& w, size_t node, bucket_id bucket, const std::string& key, const protocol::strong::request& what,
                 const std::function<void(const result<commands::reply>&)>& done);

/// The command for a range read, and what its reply says of a key in the range: its value or nil. Nothing: the page
/// ends before the key.
commands::arguments range_command(key_span keys, uint64_t limit);
std::optional<commands::reply> value_in_range(const commands::arguments& command, const commands::reply& told,
                                              std::string_view key);

/// Runs the commands as one transaction, like run_request(). `done` gets one reply for each command.
/// @param together as a pipeline, which fails if the primary wants its commands one by one.
void run_transaction(world& w, size_t node, bucket_id bucket, const std::string& key,
                     std::vector<commands::arguments> all,
                     const std::function<void(const result<std::vector<commands::reply>>&)>& done,
                     bool together = false);

} // namespace crema::simulation
