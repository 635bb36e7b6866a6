// One run of `crema restore`.
#pragma once

#include "apps/backup/archive.hpp"
#include "apps/backup/restore_plan.hpp"
#include "apps/backup/room_check.hpp"
#include "apps/backup/saved_key.hpp"
#include "apps/transfer/collection_writer.hpp"
#include "apps/transfer/failures.hpp"
#include "apps/transfer/options.hpp"
#include "apps/transfer/pipeline.hpp"
#include "apps/transfer/progress.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace crema::cli {

struct restore_options : transfer_options {
  std::string directory;
  uint64_t at = 0; ///< 0: the newest.
  std::string into;
  bool overwrite = false, dry_run = false;
  bool missing = false, writers_stopped = false;
  uint64_t skip = 0;
};

class restore_run {
public:
  restore_run(const restore_options& o, archive& backups)
      : o_(o), archive_(backups), nodes_(o.nodes, std::chrono::seconds{o.patience_s}, o.rate) {}

  /// @returns the exit code.
  int run();

private:
  /// All that may refuse, before anything is changed. @returns false, and has said why; so do the others.
  bool prepare();
  bool choose_point();
  bool is_whole();
  bool are_empty();
  bool can_fill_in() const;
  bool announce(const std::string& state);
  void tell_plan() const;
  bool create_buckets();
  void set_budgets();
  bool change_buckets(const nlohmann::json& changes) const;
  bool write_bucket(const restore_step& step);
  /// @returns false if the pipeline has given up; so do the next two.
  bool write_values(const restore_step& step, saved_key&& x);
  bool write_part(const restore_step& step, saved_key&& x);
  bool leave_out();
  void tell_lack_of_room(const restore_step& step, const room_check& room);
  void write_settings_and_users();
  int stop();

  const restore_options& o_;
  archive& archive_;
  pipeline nodes_;
  collection_writer collections_{nodes_, o_.missing};
  const backup_point* point_ = nullptr;
  restore_plan plan_;
  std::unique_ptr<progress> progress_;
  failures failures_;
  std::string why_;
  uint64_t read_ = 0;    ///< Keys of the backup, from the first on.
  uint64_t done_ = 0;    ///< So many of them need not be restored again.
  uint64_t keys_ = 0;    ///< Restored.
  uint64_t expired_ = 0; ///< And that had no value left.
  uint64_t kept_ = 0;    ///< Left out by --missing.
  uint64_t bytes_ = 0;
  uint64_t skip_max_ = UINT64_MAX; ///< The number of keys before the first one that found no room.
};

} // namespace crema::cli
