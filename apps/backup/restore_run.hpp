// One run of `crema restore`.
#pragma once

#include "apps/backup/archive.hpp"
#include "apps/backup/extra_keys.hpp"
#include "apps/backup/key_restorer.hpp"
#include "apps/ctl/ctl_client.hpp"

#include <cstdint>
#include <string>

namespace crema::cli {

class restore_run {
public:
  restore_run(const restore_options& o, archive& backups);

  /// @returns the exit code.
  int run();
  /// What --json prints after run().
  nlohmann::json report() const;

private:
  /// All that may refuse, before anything is changed. @returns false, and has noted why; so do the others.
  bool prepare();
  bool count_keys();
  bool is_whole();
  bool are_empty();
  bool can_fill_in();
  bool can_make_exact(const nlohmann::json& status);
  bool has_room();
  result<void> expect_keys(const restore_step& step, uint64_t& read);
  bool is_confirmed_by_operator();
  void tell_plan() const;
  void tell_marks() const;

  bool announce(const std::string& state);
  bool shard_buckets();
  bool create_buckets();
  bool remove_later_keys();
  bool write_keys();
  void set_budgets();
  void write_settings_and_users();
  void drop_exceeded_budget(cluster_settings& settings);

  bool change_buckets(const nlohmann::json& changes) const;
  merged_keys keys_of(const restore_step& step, bool with_values);
  saved_key_list list_of(const restore_step& step);
  bool refuse(std::string why);
  /// Notes the reason, and the command that continues the restore.
  bool stop(std::string why);

  const restore_options& o_;
  archive& archive_;
  ctl_options at_nodes_;
  pipeline nodes_;
  room_check room_;
  failures failures_;
  key_restorer keys_{o_, nodes_, room_, failures_};
  const backup_point* point_ = nullptr;
  backup_point counted_; ///< A copy of the point with exact numbers of keys, if it had estimates.
  restore_plan plan_;
  uint64_t removed_ = 0;
  bool has_begun_ = false;
  std::string continuation_; // The command that continues a restore that has stopped.
};

} // namespace crema::cli
