// One attempt to run a request on the primary: the keys that it watches, its commands, and whether its changes are
// taken. Nothing of it outlives the attempt.
//
// Invariant: an attempt that throws, or is refused, has changed nothing, except that keys and fields may expire.
#pragma once

#include "protocol/modes/strong/primary_keys.hpp"
#include "protocol/modes/strong/request_budget.hpp"

namespace crema::protocol::strong {

class execution final : public stored_keys {
public:
  static constexpr tunable<size_t> changed_bytes_max{size_t{128} << 20, 100, 600, limit_kind::overload};

  struct outcome {
    reply told;
    bool changed = false;
    std::string refusal{}; ///< If not empty, nothing was done, and the request may succeed later.
    std::optional<commands::blocked_on> blocked{};
  };

  /// @param pipeline_bytes_max a pipeline that writes more is undone, and its gateway sends the commands one by one.
  execution(primary_keys& all, wall_time wall, request_budget& budget, uint64_t pipeline_bytes_max = UINT64_MAX)
      : all_(all), wall_(wall), budget_(budget), pipeline_bytes_max_(pipeline_bytes_max) {}

  /// @param is_over_budget as in keyspace_options. @param was_blocked as keyspace::was_blocked.
  outcome run(const request& x, const full_owners& full, bool is_over_budget = false, bool was_blocked = false);

  // For internal commands.
  primary_keys& all() const { return all_; }
  wall_time wall() const { return wall_; }
  request_budget& budget() const { return budget_; }
  /// Removes the key if it has expired. @param at its key_deadlines::ends_at.
  bool has_expired(const std::string& key, expiry_ms at);
  /// Empty: there is no such key.
  std::string version_of(const std::string& key);
  /// As version_of(), but a missing key has a version too.
  std::string watch(const std::string& key);
  /// Removes some expired keys first. Nothing: the partition is still being counted.
  std::optional<partition_counts> counts();
  /// False if the partition has few keys, or a member runs an older release. A flush then removes them one by one.
  bool flushes_at_once() const;

private:
  std::optional<entry> read(const std::string& key) override;
  listed_page list(const listed_range& range, size_t count) override;
  std::string sample(uint64_t seed) override;
  bool is_whole_bucket() override { return all_.replica.settings.is_whole_bucket(); }
  uint64_t cursor_after(const std::string& key, uint64_t previous) override;
  std::string key_of_cursor(uint64_t cursor) override;
  std::string read_page(const std::string& name) override;
  work_meter& meter() override { return budget_; }
  std::string new_tree_id() override { return all_.open.pages().changes().new_tree_id(); }
  bool may_have_pages(const std::string& key) override;
  std::optional<uint64_t> count() override;
  bool may_flush() override { return all_.replica.settings.is_whole_bucket() && flushes_at_once(); }

  reply run_commands(const request& x, keyspace& keys);
  reply run_command(const arguments& args, keyspace& keys);
  result<std::string> refusal_of(const key_changes& changes, bool flushes);
  partition_counts replaced_by(const key_changes& changes);
  void note_key(const std::string& key);
  bool has_passed(expiry_ms at);
  /// Logs the expiry of the key or of its fields, if any is due. @param x what the key holds, before and after.
  void expire(const std::string& key, std::optional<entry>& x);

  primary_keys& all_;
  wall_time wall_;
  request_budget& budget_;
  uint64_t pipeline_bytes_max_;
  std::map<std::string, partition_counts> large_reads_; // So that replaced_by() need not copy these values again.
  bool has_swept_ = false;
  bool strayed_ = false;    // The request has named a key of another partition.
  bool waits_for_sweep_ = false; // A hash that was read has a future horizon.
  bool needs_time_ = false; // The request has met or set an expiry.
};

/// The reason why no write may be acknowledged now. Empty: writes may be.
std::string lack_of_copies(const partition_place& place);

} // namespace crema::protocol::strong
