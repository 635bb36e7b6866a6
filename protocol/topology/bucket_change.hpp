// What an operator may want of buckets; part of a plan like the changes of members (topology_change.hpp).
#pragma once

#include "protocol/ring/bucket.hpp"

#include <optional>
#include <string>

namespace crema::protocol {

/// What is given; the rest is as it was, or a default.
struct bucket_settings {
  std::optional<uint32_t> n, r, w;
  std::optional<bool> sloppy;
  std::optional<crema::durability> durability;
  std::optional<protocol::read_repair> read_repair;
  std::optional<uint32_t> min_in_sync{};
  std::optional<uint64_t> maxmemory{};
  std::optional<eviction_policy> maxmemory_policy{};
  std::optional<bool> ordered_pipelines{};
  std::optional<uint32_t> n_per_zone{};      ///< A given n turns it off.
  std::optional<bool> local_r{}, local_w{};  ///< A given r or w turns it off.
  std::optional<std::string> primary_zone{}; ///< Empty: none.
  std::optional<uint32_t> pr{}, pw{};
  std::optional<uint32_t> keep_changes_s{};
  std::optional<uint64_t> keep_changes_bytes{};
};

/// Defaults: n = 3, or as many as there are nodes; r and w a majority of n, or 1 in a causal bucket; the lowest free
/// db.
struct create_bucket {
  std::string name;
  std::optional<uint16_t> db;
  conflict_rule conflict = conflict_rule::lww;
  bucket_settings settings;
  bucket_mode mode{};
  bool in_one_partition = false;
};
/// r and w that are not given follow n if they were as usual for it, and else stay.
struct set_bucket {
  std::string name;
  bucket_settings settings;
};
/// With all that is in it.
struct drop_bucket {
  std::string name;
};

/// Turns a strong bucket in one partition into a sharded one, while it serves (sharding_job.hpp).
struct shard_bucket {
  std::string name;
  std::optional<uint32_t> partitions{};
};

std::string to_words(const create_bucket& x);
std::string to_words(const set_bucket& x);
std::string to_words(const drop_bucket& x);
std::string to_words(const shard_bucket& x);

} // namespace crema::protocol
