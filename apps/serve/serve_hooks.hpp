// The part of `crema serve` that runs beside the node: it finds the cluster, applies the options that belong to the
// whole cluster, and tells the user where things stand.
#pragma once

#include "apps/node/node_hooks.hpp"
#include "apps/serve/cluster_search.hpp"
#include "apps/serve/db_growth.hpp"
#include "apps/serve/join_check.hpp"
#include "apps/serve/member_search.hpp"
#include "apps/serve/other_cluster.hpp"
#include "apps/serve/redis/first_load.hpp"
#include "apps/serve/serve_directory.hpp"
#include "apps/serve/serve_options.hpp"
#include "apps/serve/settings_merge.hpp"
#include "config/cluster_config.hpp"

#include <future>
#include <mutex>

namespace crema::cli::serving {

class serve_hooks final : public node_hooks {
public:
  /// @param is_new the node has no data yet. @param warnings are logged as soon as there is a log.
  serve_hooks(const serve_options& options, const config::cluster_config& config, serve_directory& directory,
              other_cluster& other, bool is_new, std::vector<std::string> warnings);

  void use_log(std::shared_ptr<spdlog::logger> log) override;
  result<std::optional<config::address>> find_member() override;
  addresses find_moved(const node_view& node) override;
  void on_answer(const std::string& member) override;
  result<addresses> on_start(const protocol::ring& ring) override;
  void adjust(gateway::options& clients) override;
  bool create_buckets(const protocol::ring& ring, client_backend& node) override {
    return dbs_.advance(ring, node, *log_);
  }
  bool loads_data() const override { return loads_data_; }
  result<void> load_data(const cli::redis_url& node) override;
  bool prepare(const node_view& view, client_backend& node, const record_fn& record) override;
  std::optional<user_edits> waiting_edits() const override;
  result<void> watch(const node_view& node) override;
  std::string differing_settings() const override;
  void on_stop(const storage::store& store) override;

private:
  const config::node_config& me() const { return config_.nodes.front(); }
  bool finds_another_cluster(const protocol::ring& ring) const;
  unexpected refuse_merge() const;
  result<void> take_name_in(const protocol::ring& ring);
  void take_outcome(const record_fn& record);
  bool waits_for_majority(const node_view& view);
  bool waits_for_members(const protocol::ring& ring) const;
  void note_members(const protocol::ring& ring);
  void note_acl_load(const gateway::acl::defined_users& users);
  void compare_settings(const protocol::ring& ring);
  void save_record();
  void greet(const node_view& node) const;

  const serve_options& options_;
  const config::cluster_config& config_;
  serve_directory& directory_;
  other_cluster& other_;
  cluster_search search_;
  member_search moved_{options_, config_, directory_.record};
  join_check join_check_;
  const bool is_new_;
  const std::vector<std::string> warnings_;
  std::unique_ptr<settings_merge> settings_; // From on_start() on.
  // ACL LOAD changes the record, settings_ and compared_epoch_ on a thread of the gateway, beside the main thread.
  std::mutex record_mutex_;
  texts_by_setting differences_; // The warnings for the ring of compared_epoch_.
  uint64_t compared_epoch_ = 0;
  std::vector<protocol::user_change> asked_changes_; // The edits that prepare() wants the cluster to store.
  db_growth dbs_{options_.redis.databases, directory_.record.sharded};
  first_load load_{options_, directory_};
  bool loads_data_ = false;
  std::shared_ptr<spdlog::logger> log_;

  std::chrono::steady_clock::time_point started_; // The call of on_start(), or the end of load_data().
  std::future<std::string> outcome_;              // The answer to the change that prepare() has asked for, as JSON.
  std::string refusal_;                           // The last reason why such a change was not made.
  uint64_t agreed_epoch_ = 0;                     // The ring that has that change.
  uint64_t prepared_epoch_ = 0;                   // A ring that needs no change.
  uint64_t planned_epoch_ = 0;                    // The ring that asked_changes_ are based on.
  bool serves_unprepared_ = false;                // See waiting_edits().
  bool has_greeted_ = false;
  bool has_found_another_ = false; // At the last call of watch().
  std::string safety_seen_, safety_told_;
  std::chrono::steady_clock::time_point safety_since_;
};

} // namespace crema::cli::serving
