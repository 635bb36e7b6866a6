// The answers of a real node to its gateway's questions.
#pragma once

#include "actors/modes/factory.hpp"
#include "actors/node_env.hpp"
#include "apps/node/file_limit.hpp"
#include "apps/node/logging.hpp"
#include "apps/node/secret_watch.hpp"
#include "apps/node/shared_value.hpp"
#include "commands/scripting/script_runner.hpp"
#include "config/tls/credentials.hpp"
#include "gateway/context/node_facts.hpp"
#include "storage/keyspace_counter.hpp"

#include <csignal>

#include <unistd.h>

namespace crema {

class process_facts final : public gateway::node_facts {
public:
  /// @param own_tls null if the node has no certificate.
  process_facts(const env_ptr& env, std::shared_ptr<const storage::store> store,
                std::shared_ptr<tls::credentials> own_tls, std::shared_ptr<const secret_watch> secret)
      : env_(env), own_tls_(std::move(own_tls)), secret_(std::move(secret)),
        keys_(std::move(store), env->config.partitions, [env] { return env->wall_ms(); }) {}

  storage::keyspace_counter& keys() { return keys_; }
  void set_members_up(std::set<std::string> names) { up_.set(std::move(names)); }
  void set_oldest_version(uint16_t version) { oldest_version_ = version; }

  bool set_log_level(const std::string& level) override { return crema::set_log_level(*env_->log, level); }
  std::string log_level() const override { return crema::log_level(*env_->log); }
  int64_t certificate_ends() const override { return own_tls_ ? own_tls_->ends_at() : 0; }
  bool has_unusable_tls_files() const override { return own_tls_ && own_tls_->has_unusable_files(); }
  tls::peer_trust tls_trust() const override { return own_tls_ ? own_tls_->trust() : tls::peer_trust{}; }
  config::secret_state secret() const override { return secret_->state(); }
  uint64_t allow_more_files(uint64_t count) override {
    return std::min(count, allow_open_files(files_at_start_ + count, *env_->log) - files_at_start_);
  }
  readings take_readings() override {
    std::vector<std::chrono::nanoseconds> round_trips;
    for (auto [peer, took] : env_->shared.write().condition.take_round_trips())
      round_trips.push_back(took);
    std::sort(round_trips.begin(), round_trips.end());
    auto median = round_trips.empty() ? std::chrono::nanoseconds{} : round_trips[(round_trips.size() - 1) / 2];
    auto sync = env_->shared->leases.sync_times_of(env_->self).recent;
    if (auto now = env_->own_time(), began = env_->shared->leases.oldest_sync().value_or(now);
        now - began > protocol::strong::lease_times::sync_max) // A sync that hangs has no duration yet.
      sync = std::max<std::chrono::nanoseconds>(sync, now - began);
    return {env_->shared->disks.own_state().room, static_cast<uint64_t>(sync / std::chrono::milliseconds{1}),
            static_cast<uint64_t>(median / std::chrono::microseconds{1})};
  }
  std::set<std::string> slow_peers() const override {
    std::set<std::string> names;
    for (const auto& [node, cause] : env_->shared->condition.get().slow.members)
      if (node != env_->self)
        names.insert(env_->name_of(node));
    return names;
  }
  void shut_down() override {
    has_shut_down_ = true;
    ::kill(::getpid(), SIGTERM);
  }
  /// True if the process has sent itself the signal to stop.
  bool has_shut_down() const { return has_shut_down_; }
  std::shared_ptr<void> hold_for_pops() override { return env_->shared->awaited.locked()->hold(); }

  std::set<std::string> members_up() const override { return up_.get(); }
  bool has_older_members() const override {
    return env_->shared->formats.at(protocol::stored_format::collections).support() ==
           commands::collection_support::refused;
  }
  std::string members_without_field_deadlines() const override {
    return env_->shared->formats.at(protocol::stored_format::field_deadlines).state().behind;
  }
  bool all_speak(uint16_t version) const override { return oldest_version_ >= version; }
  bool may_cross_partitions() const override { return transactions() != commands::collection_support::refused; }
  bool has_crossed_partitions() const override { return transactions() == commands::collection_support::enabled; }
  std::optional<uint64_t> cluster_ms() const override { return env_->wall_ms(); }
  bool count_keys(const bucket_keys_answer& answer) override {
    keys_.ask(answer);
    return true;
  }
  uint64_t expired_keys() const override { return env_->shared->removals.expired.total(); }
  uint64_t evicted_keys() const override { return env_->shared->removals.evicted.total(); }
  uint64_t expired_fields() const override { return env_->shared->removals.expired_fields.total(); }
  uint64_t used_bytes(bucket_id bucket) const override { return env_->shared->budgets.used_bytes(bucket); }

  void settle(protocol::past& seen) const override { env_->shared->settled.settle(seen); }
  std::optional<protocol::restored_data> restored() const override { return env_->shared->settled.get().restored; }
  uint64_t founding() const override { return env_->shared->founding.load(); }

  std::string fault_of_script(const std::string& script) const override { return crema::fault_of_script(script); }
  result<commands::function_library> compile_library(const std::string& code) const override {
    return crema::compile_library(code);
  }

private:
  commands::collection_support transactions() const {
    return env_->shared->formats.at(protocol::stored_format::transactions).support();
  }

  env_ptr env_;
  const uint64_t files_at_start_ = open_files_allowed();
  std::shared_ptr<tls::credentials> own_tls_;
  std::shared_ptr<const secret_watch> secret_;
  shared_value<std::set<std::string>> up_;
  std::atomic<uint16_t> oldest_version_{message_version_newest};
  std::atomic<bool> has_shut_down_{false};
  storage::keyspace_counter keys_;
};

} // namespace crema
