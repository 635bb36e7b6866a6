// What a bucket promises: how many copies it keeps, how many must answer, and how concurrent values are resolved.
#pragma once

#include "base/types.hpp"
#include "protocol/ring/memory_budget.hpp"
#include "protocol/ring/quorum_level.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace crema::protocol {

/// What a bucket promises its clients; actors/modes/factory.cpp says what serves each.
enum class bucket_mode : uint8_t { eventual, causal, strong };
constexpr std::array<bucket_mode, 3> bucket_modes{bucket_mode::eventual, bucket_mode::causal, bucket_mode::strong};
/// Has each partition of such a bucket a primary, with a log? Else its vnodes sync.
constexpr bool has_primaries(bucket_mode mode) { return mode == bucket_mode::strong; }
/// Do clients see what they have seen and written before, whomever they ask (docs/internals/causal.md)?
constexpr bool has_sessions(bucket_mode mode) { return mode == bucket_mode::causal; }
/// Has it been there since the first release? Older programs know no other one.
constexpr bool is_oldest(bucket_mode mode) { return mode == bucket_mode::eventual; }
/// The `n` of a bucket that keeps one copy on every node of a partition's replica group, however many those are.
constexpr uint32_t whole_group = 255;
/// "3", or "group".
std::string copies_in_words(uint32_t n);
/// How many owners answer a read or a write, unless the bucket says otherwise.
constexpr uint32_t usual_quorum(bucket_mode mode, uint32_t n) {
  return has_sessions(mode) || n == whole_group ? 1 : n / 2 + 1;
}
/// How many owners must be in sync for a primary to take writes, unless the bucket says otherwise.
/// 0: that depends on the size of each group.
constexpr uint32_t usual_min_in_sync(size_t owners) { return owners == whole_group ? 0 : owners >= 3 ? 2 : 1; }

/// As in the configuration file.
const char* word_of(bucket_mode mode);
std::optional<bucket_mode> mode_named(std::string_view word);
const char* word_of(conflict_rule rule);

constexpr uint32_t copies_max = 16;
constexpr uint16_t db_max = 1023;

/// The reason why an eventual bucket cannot have n = whole_group.
constexpr const char* quorums_need_a_number =
    "an eventual bucket needs a fixed number of copies, so that its quorums overlap in groups of every size";

constexpr const char* only_sharded_buckets_order = "applies only to strong buckets with \"transactions\": \"slot\"";

/// The numbers of a bucket that are derived from the zones (docs/internals/sites.md).
struct zone_rules {
  uint32_t n_per_zone = 0; ///< 0: n is given. Otherwise n is the sum over the zones.
  /// A majority of the owners in the coordinator's zone. The number r or w is then the smallest such majority.
  bool local_r = false, local_w = false;
  friend bool operator==(const zone_rules& a, const zone_rules& b) {
    return std::tie(a.n_per_zone, a.local_r, a.local_w) == std::tie(b.n_per_zone, b.local_r, b.local_w);
  }
};

/// Copies, and how many of them a read and a write need (Dynamo §4.5).
struct quorums {
  uint32_t n = 3, r = 2, w = 2;
  zone_rules zones{};
  friend bool operator==(const quorums& a, const quorums& b) {
    return a.n == b.n && a.r == b.r && a.w == b.w && a.zones == b.zones;
  }
};

/// The part of a bucket in a sharding job (docs/internals/sharding.md). Clients know only buckets that are serving.
enum class bucket_stage : uint8_t {
  serving = 0,
  filling = 1, ///< It receives the copy of its predecessor.
  retired = 2, ///< Its successor serves the db. It only answers whether earlier requests have run.
};

struct bucket {
  std::string name;
  bucket_id id = 0; ///< In front of every key. Never that of another bucket again. Of the configuration's: `db`.
  uint16_t db = 0;  ///< What clients SELECT.
  bucket_mode mode = bucket_mode::eventual;
  uint32_t n = 3, r = 2, w = 2;
  conflict_rule conflict = conflict_rule::lww;
  bool sloppy = true;
  crema::durability durability = crema::durability::interval;
  protocol::read_repair read_repair = protocol::read_repair::background; ///< Or foreground.
  /// While these change (docs/internals/membership.md). Joint: what is to be; after that, what was before.
  std::optional<quorums> other{};
  uint64_t created = 1; ///< The epoch that created it.
  /// Strong: all keys share one partition. Otherwise the bucket is sharded by the slots of its keys.
  bool in_one_partition = false;
  /// Strong: writes are refused while fewer owners are in sync. 0: usual_min_in_sync.
  uint32_t min_in_sync = 0;
  /// Strong: the limit for the bytes of one copy, before compression. 0: none.
  uint64_t maxmemory = 0;
  eviction_policy maxmemory_policy = eviction_policy::noeviction;
  /// Sharded: the commands of a pipeline take effect in their order, also if they have different keys.
  bool ordered_pipelines = false;
  zone_rules zones{};
  std::string primary_zone{}; ///< Strong: the zone of the primaries, where possible. Empty: that of the clients.
  uint32_t pr = 0, pw = 0;    ///< Leaderless: how many of the r or w answers must come from owners, not fallbacks.
  /// The logs keep the names of changed keys for so long, for the change feed. 0: there is no feed.
  uint32_t keep_changes_s = 0;
  uint64_t keep_changes_bytes = 0; ///< The limit for one copy of those logs. 0: the usual one.

  bucket_stage stage = bucket_stage::serving;
  /// The bucket in one partition that this one replaces. Requests and push-backs may still name it.
  std::optional<bucket_id> predecessor{};
  /// Not 0: a sharded bucket uses only so many of the ring's partitions, beginning with the first. A power of two.
  uint32_t shards = 0;

  /// The number of partitions over which the slots are divided.
  uint32_t partition_count(uint32_t ring_partitions) const { return shards != 0 ? shards : ring_partitions; }
  uint32_t partitions_in_use(uint32_t ring_partitions) const {
    return in_one_partition ? 1 : partition_count(ring_partitions);
  }
  bool is_sharded() const { return has_primaries() && !in_one_partition; }
  /// True if it has n_per_zone in either of the ring's tables.
  bool counts_per_zone() const { return zones.n_per_zone != 0 || beside().zones.n_per_zone != 0; }
  bool has_zone_settings() const { return counts_per_zone() || !primary_zone.empty(); }
  bool keeps_changes() const { return keep_changes_s != 0; }
  bool has_feed_settings() const { return keeps_changes() || keep_changes_bytes != 0; }
  uint64_t kept_bytes() const {
    return keep_changes_bytes != 0 ? std::min(keep_changes_bytes, uint64_t{1} << 50) : uint64_t{256} << 20;
  }
  bool has_owner_quorums() const { return pr != 0 || pw != 0; }
  bool has_eviction_settings() const { return maxmemory != 0 || maxmemory_policy != eviction_policy::noeviction; }
  /// The number of owners without which a quorum of `all` answers, with `of_owners` as its pr or pw, is not met.
  uint32_t owners_needed(uint32_t all, uint32_t of_owners) const { return sloppy ? std::min(all, of_owners) : all; }
  uint32_t min_in_sync_of(size_t owners) const { return min_in_sync != 0 ? min_in_sync : usual_min_in_sync(owners); }
  /// The usual value is not stored: it then follows n, and older releases can read the ring.
  void set_min_in_sync(uint32_t x) { min_in_sync = x == usual_min_in_sync(n) ? 0 : x; }
  /// The number of owners that each partition needs.
  uint32_t least_copies() const { return n != whole_group ? n : std::max({r, w, min_in_sync}); }
  bool has_primaries() const { return protocol::has_primaries(mode); }
  bool has_sessions() const { return protocol::has_sessions(mode); }
  bool is_convergent() const { return conflict == conflict_rule::crdt; }
  partition_id partition_of(std::string_view key, uint32_t partitions) const {
    return protocol::partition_of(in_one_partition ? name : key, partition_count(partitions));
  }

  quorums present() const { return {n, r, w, zones}; }
  /// Those of the ring's other table: `next` or `former`.
  quorums beside() const { return other.value_or(present()); }
  /// The fewest of `owners` that have a confirmed write. During a change, it may have been made under either W.
  size_t least_write_quorum(size_t owners) const { return std::min<size_t>({w, beside().w, owners}); }
  void set(const quorums& x) {
    n = x.n;
    r = x.r;
    w = x.w;
    zones = x.zones;
  }
  /// Sets n. r and w follow it if they have their usual values.
  void set_copies(uint32_t count);
  /// Lowers pr and pw to r and w, after those were fitted to a smaller cluster.
  void fit_owner_quorums() {
    pr = std::min(pr, r);
    pw = std::min(pw, w);
  }
  /// While joint: the owners that stay have to meet the others as well (docs/internals/membership.md, rule R3). Either
  /// more owners may lack a write than the new numbers allow, or an earlier quorum may miss the majority of a zone.
  bool owners_must_meet() const;

  friend bool operator==(const bucket& a, const bucket& b) {
    return std::tie(a.name, a.id, a.db, a.mode, a.n, a.r, a.w, a.conflict, a.sloppy, a.durability, a.read_repair,
                    a.other, a.created, a.in_one_partition, a.min_in_sync, a.maxmemory, a.maxmemory_policy,
                    a.ordered_pipelines, a.zones, a.primary_zone, a.stage, a.predecessor, a.shards, a.pr, a.pw,
                    a.keep_changes_s, a.keep_changes_bytes) ==
           std::tie(b.name, b.id, b.db, b.mode, b.n, b.r, b.w, b.conflict, b.sloppy, b.durability, b.read_repair,
                    b.other, b.created, b.in_one_partition, b.min_in_sync, b.maxmemory, b.maxmemory_policy,
                    b.ordered_pipelines, b.zones, b.primary_zone, b.stage, b.predecessor, b.shards, b.pr, b.pw,
                    b.keep_changes_s, b.keep_changes_bytes);
  }
};

/// The bucket among `all` that replaces the one with this id. Null if there is none.
const bucket* successor_among(const std::vector<bucket>& all, bucket_id id);

/// How many owners a bucket has of each row of a ring's tables.
struct copies {
  uint32_t now = 0, beside = 0;
  bool change = false;           ///< They, or how many of them must answer.
  std::optional<bucket_id> of{}; ///< The bucket, whose kept rows take precedence. None: only the tables count.
  explicit copies(uint32_t n) : now(n), beside(n) {}
  copies(const bucket& b) : now(b.n), beside(b.beside().n), change(b.other.has_value()), of(b.id) {}
};

} // namespace crema::protocol
