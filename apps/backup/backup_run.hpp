// One run of `crema backup`.
#pragma once

#include "apps/backup/archive.hpp"
#include "apps/backup/bucket_saver.hpp"
#include "apps/backup/damage_check.hpp"
#include "apps/backup/thinning.hpp"
#include "apps/transfer/failures.hpp"
#include "apps/transfer/options.hpp"
#include "apps/transfer/pipeline.hpp"
#include "apps/transfer/progress.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace crema::cli {

struct backup_options : transfer_options {
  std::string directory;
  uint32_t keep = 0;                ///< So many backups; 0: all.
  std::vector<std::string> buckets; ///< Names or dbs; empty: all.
  std::optional<uint64_t> late_after_s;
  bool full = false, list = false, check = false, json = false;
  bool follow = false;
  uint32_t every_s = 5;
  std::vector<std::string> keep_for; ///< As in parse_tier_ages(). Empty: the usual ages.
};

/// The result of a backup run.
struct backup_summary {
  backup_point point; ///< Its number is 0 if the run has not begun, and it is not `complete` if the run has stopped.
  uint64_t changed = 0, gone = 0;
  uint64_t continues = 0;     ///< The interrupted backup on which it builds; 0: none.
  std::vector<address> nodes; ///< The given addresses, or those of the members. Empty: none is known.
  pruning pruned;
  failures errors;
};

class backup_run {
public:
  backup_run(const backup_options& o, archive& backups, damage_check& check, backup_summary& summary)
      : o_(o), archive_(backups), check_(check), summary_(summary), point_(summary.point),
        nodes_(o.nodes, std::chrono::seconds{o.patience_s}, o.rate) {}

  /// Saves what it can. A bucket that cannot be read gets a gap. The run stops only if it is interrupted, cannot write
  /// its files, or reaches no node at all.
  /// @param known_nodes backup_summary::nodes of the previous run.
  void run(const std::vector<address>& known_nodes = {});

private:
  /// How a bucket is read.
  struct method {
    bool by_snapshots = false;
    std::optional<bucket_scan> survey; ///< Has found the partitions of a strong bucket that cannot be read.
    bool has_failed = false;
    std::string drift{}; ///< Why a strong bucket is not read by snapshots.
  };
  enum class outcome : uint8_t { saved, try_again, unreadable, stopped };

  /// What the cluster is like. @returns false, with the reason in `why_`; so do the others.
  bool look();
  bool is_own_directory();
  bool may_read_all();
  bool choose_buckets(const nlohmann::json& status);
  /// @param before may be null.
  void choose_chain(saved_bucket bucket, const backup_point* before);
  bool save_buckets();
  /// Drops what this run has saved, and does not continue the interrupted backups any more.
  bool build_on_last_complete();
  /// Sets `sharded` to the bucket's new form if it is not in one partition any more.
  bool look_for_sharding(const std::string& name, std::optional<saved_bucket>& sharded);
  bool save_bucket(size_t number);
  /// Keeps nothing of a try that is to be repeated, since a later one reads the bucket as of another moment.
  outcome try_bucket(size_t number, method& how);
  /// Fills `how.survey` for a strong bucket. @returns false if no partition is served.
  bool can_read_some(const std::string& name, method& how);
  /// Runs the saver in the way that the bucket allows. @param feed as in saved_bucket, before and after.
  bool read_bucket(size_t number, const method& how, bucket_saver& saver, bucket_scan& scan,
                   std::vector<std::string>& feed, coverage& covered);
  /// True if the bucket is strong, has a feed, and may be read by snapshots.
  bool saves_pages(const saved_bucket& bucket) const;
  bool stays_empty(size_t number);
  bool discard_parts(saved_bucket& bucket);
  /// Counts the keys of a bucket with a gap, of which some come from earlier backups.
  bool count_keys(size_t number);
  void save_users();
  void save_settings();
  /// What the user may not read is an exception of a complete backup. Any other cause makes it partial.
  void note_unread(const failure& x);
  bool save_point();
  void stop();

  const backup_options& o_;
  archive& archive_;
  damage_check& check_;
  backup_summary& summary_;
  backup_point& point_;
  pipeline nodes_;
  std::unique_ptr<progress> progress_;
  std::vector<bucket_chain> chains_;               ///< What is saved already, by bucket.
  std::map<std::string, uint64_t> estimated_keys_; ///< By bucket.
  bool has_folder_ = false, may_use_snapshots_ = false;
  uint64_t looked_at_ = 0, bytes_ = 0;
  std::string why_;
};

} // namespace crema::cli
