// One run of a request on the primary: the keys that it watches, its commands, and whether its changes are taken.
// Nothing of it outlives the run.
//
// Invariant: a run that throws, or is refused, has changed nothing, except that keys and fields may expire.
#pragma once

#include "protocol/modes/strong/primary/primary_keys.hpp"
#include "protocol/modes/strong/request_budget.hpp"

namespace crema::protocol::strong {

/// Thrown when a request needs another partition. It then runs as an attempt (transactions/home_attempts.hpp).
struct crosses_partitions : commands::run_interrupted {};

// The errors of such requests during an upgrade.
constexpr const char* non_local_key_error =
    "ERR Script attempted to access a non local key in a cluster node; nothing was changed";
constexpr const char* cross_slot_error =
    "CROSSSLOT Keys in request don't hash to the same slot (give them one {tag}, or finish the upgrade)";

constexpr const char* no_room_error = "OOM the disk is full: it has no room for a write of this size";

class execution : public stored_keys {
public:
  enum class role : uint8_t {
    local, ///< Obeys the locks of attempts.
    trial, ///< Tries the commands of blocked clients. It ignores locks, and the keys of other partitions are absent.
    query, ///< As `local`, for an attempt. The keys which that attempt has fetched do not expire.
    home,  ///< See attempt_execution.hpp.
  };
  static constexpr tunable<size_t> changed_bytes_max{size_t{128} << 20, 100, 600, limit_kind::overload};

  /// run() throws it, and has changed nothing. See wait_reason::move.
  struct move_is_held {};

  struct outcome {
    reply told;
    bool changed = false;
    std::string refusal{}; ///< If not empty, nothing was done, and the request may succeed later.
    std::optional<commands::blocked_on> blocked{};
    uint64_t hot_key = 0; ///< As in `answer`.
  };

  /// @param pipeline_bytes_max a pipeline that writes more is undone, and its gateway sends the commands one by one.
  execution(primary_keys& all, wall_time wall, request_budget& budget, uint64_t pipeline_bytes_max = UINT64_MAX)
      : all_(all), wall_(wall), budget_(budget), pipeline_bytes_max_(pipeline_bytes_max) {}
  execution(primary_keys& all, wall_time wall, request_budget& budget, role as)
      : all_(all), wall_(wall), budget_(budget), pipeline_bytes_max_(UINT64_MAX), role_(as) {}

  /// @param is_over_budget as in keyspace_options. @param was_blocked as keyspace::was_blocked.
  outcome run(const request& x, const full_owners& full, bool is_over_budget = false, bool was_blocked = false);
  virtual reply run_command(const arguments& args, keyspace& keys);

  // For internal commands.
  primary_keys& all() const { return all_; }
  wall_time wall() const { return wall_; }
  request_budget& budget() const { return budget_; }
  /// Removes the key if it has expired. @param at its key_deadlines::ends_at.
  bool has_expired(const std::string& key, expiry_ms at);
  /// Empty: there is no such key.
  virtual std::string version_of(const std::string& key);
  /// As version_of(), but a missing key has a version too.
  virtual std::string watch(const std::string& key);
  /// Opens a snapshot of each partition of the bucket, all at one moment. @returns their ids.
  /// @param listed_keys limits the partitions, as in internal::listing_cut().
  virtual reply open_cut(std::optional<uint64_t> listed_keys);
  /// Removes some expired keys first. Nothing: the partition is still being counted.
  std::optional<partition_counts> counts();
  /// False if the partition has few keys, or a member runs an older release. A flush then removes them one by one.
  bool flushes_at_once() const;

protected:
  commands::keyspace_options options_for(const request& x, const full_owners& full, bool is_over_budget);
  /// Runs the commands. @param done gets the reply or the refusal. @returns the changes, if they may be taken.
  std::optional<key_changes> evaluate(const request& x, const full_owners& full, keyspace& keys, outcome& done);
  /// The outcome of a write of this size that an owner has no room for.
  static outcome lack_of_room(const full_owners& full, uint64_t bytes);
  /// Notes what a value that was read needs of the clock.
  void note_deadlines(const entry& x);

  std::optional<entry> read(const std::string& key) override;
  listed_page list(const listed_range& range, size_t count) override;
  std::string sample(uint64_t seed) override;
  bool is_whole_bucket() override;
  uint64_t cursor_after(const scan_place& place, uint64_t previous) override;
  scan_place place_of_cursor(uint64_t cursor) override;
  std::string read_page(const std::string& name) override;
  work_meter& meter() override { return budget_; }
  std::string new_tree_id() override { return all_.open.pages().changes().new_tree_id(); }
  bool may_have_pages(const std::string& key) override;
  std::optional<uint64_t> count() override;
  bool may_flush() override { return all_.replica.settings.is_whole_bucket() && flushes_at_once(); }

private:
  reply run_commands(const request& x, const full_owners& full, keyspace& keys);
  result<std::string> refusal_of(const key_changes& changes, bool flushes);
  partition_counts replaced_by(const key_changes& changes);
  void note_key(const std::string& key, bool writes);
  /// Throws crosses_partitions, unless a member runs an older release.
  void leave_partition() const;
  bool is_kept_by_lock(const std::string& key) const;
  bool has_passed(expiry_ms at);
  /// Logs the expiry of the key or of its fields, if any is due. @param x what the key holds, before and after.
  void expire(const std::string& key, std::optional<entry>& x);

  primary_keys& all_;
  wall_time wall_;
  request_budget& budget_;
  uint64_t pipeline_bytes_max_;
  role role_ = role::local;
  std::map<std::string, partition_counts> large_reads_; // So that replaced_by() need not copy these values again.
  bool has_swept_ = false;
  bool strayed_ = false;         // The request has named a key of another partition.
  bool waits_for_sweep_ = false; // A hash that was read has a future horizon.
  bool needs_time_ = false;      // The request has met or set an expiry.
};

/// The size of the keys that get a value, and of those values. Removals count nothing, so that a full disk takes them.
uint64_t stored_bytes_of(const key_changes& changes);

/// The reason why no write may be acknowledged now. Empty: writes may be.
std::string lack_of_copies(const partition_place& place);

} // namespace crema::protocol::strong
