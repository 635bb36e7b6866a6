// One run of `crema backup`.
#pragma once

#include "apps/backup/archive.hpp"
#include "apps/backup/bucket_saver.hpp"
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
  uint32_t keep = 0; ///< So many backups; 0: all.
  bool list = false, check = false;
};

class backup_run {
public:
  backup_run(const backup_options& o, archive& backups)
      : o_(o), archive_(backups), nodes_(o.nodes, std::chrono::seconds{o.patience_s}, o.rate) {}

  /// @returns the exit code.
  int run();

private:
  /// What the cluster is like. @returns false, with the reason in `why_`; so do the others.
  bool look();
  bool may_read_all();
  void choose_chain(saved_bucket bucket);
  /// Sets `sharded` to the bucket's new form if it is not in one partition any more.
  bool look_for_sharding(const std::string& name, std::optional<saved_bucket>& sharded);
  bool save_bucket(size_t number);
  /// Keeps nothing of a try that has met a setback, since a later one reads the bucket as of another moment.
  bool try_bucket(size_t number, bool by_snapshots, bucket_saver::setback& setback);
  void save_users();
  void save_settings();
  bool save_point();
  int stop();

  const backup_options& o_;
  archive& archive_;
  pipeline nodes_;
  std::unique_ptr<progress> progress_;
  failures failures_;
  backup_point point_;
  std::vector<bucket_chain> chains_; ///< What is saved already, by bucket.
  uint64_t looked_at_ = 0, changed_ = 0, gone_ = 0, bytes_ = 0;
  std::string why_;
};

} // namespace crema::cli
