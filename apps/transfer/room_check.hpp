// The check for room of `crema restore`, `load` and `import`. Written keys rank as the newest, so in a full cache they
// would evict the keys of its clients, or each other.
//
//   forecast  Before the first write, the tool names its keys with expect(), and verdict() refuses them if they cannot
//             fit a budget or the disks. It uses lower bounds, so it refuses nothing that would fit.
//   guard     Before each write, admits() or require() keeps the bucket from evicting. It uses upper bounds, and also
//             covers input that cannot be read ahead, and clients that write meanwhile.
//
// A twentieth of an evicting budget is left to clients, unless the budget holds no keys except the tool's.
#pragma once

#include "apps/transfer/data_volume.hpp"
#include "apps/transfer/pipeline.hpp"
#include "base/result.hpp"

#include <nlohmann/json_fwd.hpp>

#include <algorithm>
#include <map>

namespace crema::cli {

class room_check {
public:
  /// What the tool does with the keys that a bucket has.
  enum class existing_keys : uint8_t {
    replaced, ///< A written key replaces the one with its name.
    kept,     ///< Only missing keys are written. Those that a volatile policy cannot evict are always admitted.
    removed,  ///< All are removed or replaced.
  };

  room_check(pipeline& nodes, existing_keys existing) : nodes_(nodes), existing_(existing) {}

  /// Learns the budgets and the disks. Other calls take the names of buckets, not their dbs.
  result<void> open();
  /// Announces a bucket that the tool will create, without a budget. @param settings as create-bucket takes them.
  void add_bucket(const nlohmann::json& settings);
  /// Says whether the bucket will be sharded before the first write.
  void set_sharded(const std::string& bucket, bool is_sharded) { buckets_[bucket].one_partition = !is_sharded; }

  /// False if the forecast can be skipped for input of this size. @param bucket empty: any.
  bool may_lack_room(const std::string& bucket, uint64_t input_bytes) const;
  /// Selects the bucket, and asks for the size of the key that this one would replace.
  result<void> expect(const std::string& bucket, const incoming_key& x);
  /// Announces all keys of a bucket at once. They are assumed to replace all that it has.
  void expect(const std::string& bucket, const data_volume& keys);
  /// Fails with the reason and the cure if the expected keys do not fit.
  result<void> verdict();

  /// False if the guard admits everything.
  bool evicts(const std::string& bucket) const;
  /// False for a part of a collection means false for its later parts too. @pre The bucket is selected.
  result<bool> admits(const std::string& bucket, const incoming_key& x);
  /// Fails unless the bucket can take so many bytes without an eviction. @pre The bucket is selected.
  result<void> require(const std::string& bucket, uint64_t bytes);

  /// A line for each bucket in which admits() has left keys out.
  std::vector<std::string> left_out_in_words() const;
  uint64_t left_out() const;
  /// True if a key without expiry was admitted although the bucket was full.
  bool may_have_evicted(const std::string& bucket) const;

private:
  /// The maxmemory of one bucket, or that of all dbs of `crema serve`.
  struct budget {
    uint64_t bytes = 0;
    bool evicts = false, is_volatile = false;
    bool lags = false;           ///< The node learns the sizes of remote partitions only with heartbeats.
    bool has_other_keys = false; ///< Besides those that the tool writes or removes.
    uint64_t used_at_start = 0;
    uint64_t used = 0;            ///< The last measurement, and the writes since.
    uint64_t unmeasured = 0;      ///< The bytes of these writes.
    uint64_t since_wait = 0;      ///< The bytes written or replaced since wait_for_room().
    uint64_t reserved = 0;        ///< For the coming keys that are always admitted.
    int64_t growth = 0, peak = 0; ///< By the expected keys: in the end, and at most.

    /// A bucket that was fuller at the start may stay as full, so that its keys can be replaced.
    uint64_t limit() const {
      return evicts && has_other_keys ? std::clamp(used_at_start, bytes - bytes / 20, bytes) : bytes;
    }
    bool has_room_for(uint64_t more) const { return used + reserved + more <= limit(); }
  };
  struct bucket_room {
    budget* limited_by = nullptr; ///< Null: the bucket has no budget.
    uint64_t db = 0, copies = 1;
    bool one_partition = false;
    uint64_t bytes = 0; ///< At open().
    bool is_expected = false, replaces_all = false;
    data_volume expected{};
    uint64_t left_out = 0;
    bool may_have_evicted = false;
  };

  void learn_bucket(const nlohmann::json& told, size_t members);
  result<void> learn_disks(uint64_t reserve);
  result<void> check_budget(const std::string& bucket, budget& x);
  /// @param is_current the node knows of all writes, so its answer may be below the estimate.
  result<void> measure(budget& x, bool is_current);
  result<void> wait_for_room(budget& x, uint64_t bytes);
  result<bool> book(budget& x, uint64_t bytes);
  result<uint64_t> size_of_existing(const std::string& bucket, std::string_view key);
  bool is_always_admitted(const budget& x, const incoming_key& key) const;

  pipeline& nodes_;
  existing_keys existing_;
  std::optional<pipeline> questions_;     // A connection that need not wait for the writes in flight.
  std::map<std::string, budget> budgets_; // By bucket. The shared one has an empty name.
  std::map<std::string, bucket_room> buckets_;
  std::vector<uint64_t> disks_; // The room of each member. Empty: unknown.
  uint64_t key_bytes_ = 0;      // The parts that expect() has seen of the current key.
  bool skips_key_ = false;
};

} // namespace crema::cli
