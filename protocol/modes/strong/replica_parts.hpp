// The state of one replica of a partition that outlives the terms of its primary. The partition owns it, and lends it
// to the primary.
#pragma once

#include "protocol/changes/kept_changes.hpp"
#include "protocol/modes/strong/eviction/shared_uses.hpp"
#include "protocol/modes/strong/log/log_leader.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/planted.hpp"
#include "protocol/ring/bucket.hpp"
#include "protocol/ring/format_state.hpp"
#include "protocol/ring/memory_budget.hpp"
#include "protocol/ring/slot.hpp"

#include <functional>
#include <set>

namespace crema::protocol::strong {

/// The sharding job of a source, as of one epoch.
struct sharding_order {
  uint64_t epoch = 0;
  bucket_id source = 0, target = 0;
  uint32_t shards = 0;
  bool paused = false;
};

/// What the ring says of a partition.
struct partition_place {
  partition_roles roles;
  std::set<node_id> owners;  ///< The nodes that are to be in sync.
  std::set<node_id> holders; ///< The owners, and former owners that may still have a copy.
  node_id preferred{};       ///< The first owner, which leads unless there is a better choice.
  /// All other in-sync owners were given up, so this node's copy is all there is.
  bool alone = false;
  size_t min_in_sync = 1;           ///< With fewer owners in sync no write is run or acknowledged.
  bool drops_limping_disks = false; ///< See limping_owners.hpp.
  bucket_stage stage = bucket_stage::serving;
  std::optional<sharding_order> sharding{};
  std::set<node_id> new_owners{}; ///< The owners that a joint change adds. It ends only when they are in sync.
};

/// The time that expiries are measured by.
struct wall_time {
  static constexpr uint64_t clocks_apart_ms = 5000; ///< More than the confirmed times of two nodes differ.

  wall_time(uint64_t since_1970_ms, bool by_majority = true)
      : ms(since_1970_ms), confirmed(by_majority || planted(bug::unconfirmed_time_used)) {}
  uint64_t ms;
  bool confirmed; ///< By the clocks of most members. Until then no expiry is set, judged or carried out.
};

/// What the shard decides for a partition. The pointers outlive the partition.
struct partition_settings {
  log_limits limits;
  const disk_view* disks = nullptr; ///< Null: every disk has room.
  /// May change at any time. Null: collections are enabled.
  const commands::keyspace_options* options = nullptr;
  const by_format<format_state>* formats = nullptr; ///< May change at any time. Null: all are enabled.
  uint16_t db = 0;                                  ///< The number of the bucket.
  partition_id partition = 0;
  uint32_t partitions = 1;                        ///< Of a sharded bucket.
  uint64_t copy_bytes_per_s = uint64_t{32} << 20; ///< The rate of a sharding job's scan.
  bool is_salvaged = false;                       ///< An operator has given up the records that this replica lacks.
  partition_budget budget{};                      ///< May change between any two calls.
  change_limits changes{};                        ///< Likewise.
  /// Longer than a copy of a request can arrive after the request has run.
  std::chrono::microseconds replies_kept{std::chrono::seconds{20}};
  /// Runs EVAL and FCALL.
  std::function<reply(const arguments& args, keyspace& keys)> run_script;
  /// True if the key belongs to this partition; a script may name others. Empty: the partition is the whole bucket.
  std::function<bool(const std::string& key)> has_key;
  /// As awaited_notes::is_settled. Empty: awaited replies are kept until their clients settle them.
  std::function<bool(uint64_t client, uint64_t number, lease_instant known_since)> is_settled;
  /// Changed keys are collected for tracking clients only while this returns true.
  std::function<bool()> wants_changes;
  /// As in commands::stored_keys. They may be empty.
  std::function<uint64_t(const scan_place& place, uint64_t previous)> cursor_after;
  std::function<scan_place(uint64_t cursor)> place_of_cursor;

  bool is_whole_bucket() const { return !has_key; }
  partition_id partition_of(std::string_view key) const { return protocol::partition_of(key, partitions); }
};

struct partition_tally {
  uint64_t changes = 0;           ///< Requests that changed something.
  uint64_t expired = 0;           ///< Keys that were removed because they had expired.
  uint64_t evicted = 0;           ///< Keys that were removed to stay within the budget.
  uint64_t expired_fields = 0;    ///< Fields of hashes that have expired.
  uint64_t lease_waits = 0;       ///< How often reads had to wait until all in-sync owners were held by leases.
  uint64_t leaks = 0;             ///< See page_round::take_leaks.
  uint64_t transactions = 0;      ///< Requests that began an attempt across partitions.
  uint64_t restarts = 0;          ///< Further attempts of those requests.
  uint64_t grouped = 0;           ///< Requests that ran in the attempt of another one.
  uint64_t lock_waits = 0;        ///< How often a request or an attempt had to wait for a lock.
  by_format<bool> wants_format{}; ///< A request waits until the cluster has agreed on the format.
  std::string damage{};           ///< The last finding of a check against the counts, for the operator.
  key_ranges accepted_in_doubt{}; ///< Lost records that a record_pool has replaced without a proof.
};

struct replica_parts {

  commands::keyspace_options options() const {
    return settings.options != nullptr ? *settings.options
                                       : commands::keyspace_options{commands::collection_support::enabled};
  }
  commands::collection_support support_of(stored_format::id format) const {
    return settings.formats != nullptr ? settings.formats->at(format).support : commands::collection_support::enabled;
  }
  /// True if every member has been seen with first_with_lock_modes. A downgrade can make it false again.
  bool members_know_lock_modes() const {
    static_assert(stored_formats[stored_format::periods].first_version == first_with_lock_modes);
    return support_of(stored_format::periods) != commands::collection_support::refused;
  }
  /// The same for first_with_mixed_queries and first_with_hot_scripts.
  bool members_know_mixed_queries() const {
    static_assert(stored_formats[stored_format::amendments].first_version == first_with_mixed_queries);
    return support_of(stored_format::amendments) != commands::collection_support::refused;
  }
  /// No key or field has expired here by a later time. An attempt may have used the faster clock of another node.
  wall_time expiry_time(wall_time wall) {
    if (wall.confirmed && last_expired > wall.ms + wall_time::clocks_apart_ms) // The clocks were set back.
      last_expired = 0;
    return {std::max(wall.ms, last_expired), wall.confirmed};
  }
  /// The options of the next request, whose random choices differ from those of the last.
  commands::keyspace_options next_options() {
    auto next = options();
    next.seed = (next.seed + ++seeds) * 0xD1342543DE82EF95;
    next.db = settings.db;
    next.last_time_us = &last_time_us;
    next.has_redis_7_0_member = support_of(stored_format::field_deadlines) == commands::collection_support::refused;
    return next;
  }
  /// True for another replica that could lead in place of this one.
  bool is_successor(node_id node) const { return node != self && place.holders.contains(node); }
  /// The number of records for one step of the work that no request waits for.
  size_t step_records() const {
    constexpr tunable<size_t> of_partition{200, 1, 2}, of_bucket{2000, 1, 2};
    return settings.is_whole_bucket() ? of_bucket() : of_partition();
  }
  /// True if keys neither expire nor are evicted now, because of a sharding job.
  bool keeps_keys_still() const { return is_held || place.stage != bucket_stage::serving; }
  bool records_uses() const {
    return settings.budget.bytes != 0 || settings.budget.policy != eviction_policy::noeviction;
  }
  /// The memory for one of the tables of eviction. It grows slowly with the data, to three times `of_bucket`.
  size_t memory_allowance(size_t of_bucket) const {
    constexpr size_t usual_partitions = 256, data_per_byte = 128;
    auto base = settings.is_whole_bucket() ? of_bucket : of_bucket / usual_partitions;
    return base + std::min<uint64_t>(copy.counts().value_or(partition_counts{}).bytes / data_per_byte, 2 * base);
  }
  void size_use_table() {
    constexpr size_t table_bytes = size_t{48} << 20;
    const auto& counts = copy.counts();
    uses.table().configure(counts ? counts->keys : UINT32_MAX, memory_allowance(table_bytes),
                           is_lfu(settings.budget.policy));
  }
  /// A round for a comparison or an audit. It differs from those before a restart.
  uint64_t next_check(lease_instant now) {
    return check_round = std::max(check_round + 1, static_cast<uint64_t>(now.time_since_epoch().count()));
  }
  disk_rule disks() const { return {settings.disks, place.min_in_sync}; }
  /// Removes some of the replies that nobody asks for from the log.
  void drop_replies() {
    constexpr size_t pages_at_once = 32;
    if (copy.whole())
      copy.drop_replies(unasked_upto, pages_at_once * settings.limits.page_bytes);
  }

  node_id self;
  const lease_view& leases;
  log_store& store;
  log_copy copy;
  partition_settings settings{};
  partition_place place{};
  partition_tally tally{};
  shared_uses uses{};
  position unasked_upto{};   ///< Nobody asks for the replies of the entries up to this one.
  log_ends<position> ends{}; ///< For the change feed.
  timestamp time = 0;        ///< The timestamp of the last request.
  /// Counters for ids. They never start again, because a node can lead twice in one term.
  uint64_t seeds = 0, tree_ids = 0, ticket_ids = 0, snapshot_ids = 0, attempt_ids = 0, grant_ids = 0;
  uint64_t last_time_us = 0; ///< See keyspace_options.
  uint64_t check_round = 0;
  uint64_t newest_copy_batch = 0; ///< See copy_target.hpp.
  bool is_held = false;           ///< See copy_source::holds_requests().
  bool holds_moves = false;       ///< See copy_source::holds_moves().
  bool is_damaged = false;        ///< It has lost a vote as the primary, and takes a copy from the next one.
  /// Records have changed without a write, and the consumers of the change feed have yet to be told.
  bool has_unlogged_repair = false;
  expiry_ms last_expired = 0; ///< In a sharded bucket, no request has carried out a later deadline.
};

} // namespace crema::protocol::strong
