// What a client has chosen or built up on its connection: user, bucket, transaction, session and subscriptions.
#pragma once

#include "gateway/client/quorum_choice.hpp"
#include "gateway/client/replica_wait.hpp"
#include "gateway/client/request_port.hpp"
#include "gateway/client/transaction.hpp"
#include "gateway/context/causal_session.hpp"
#include "gateway/context/environment.hpp"

#include <set>
#include <string>

namespace crema::gateway::resp {

/// CLIENT REPLY.
enum class reply_mode : uint8_t { on, off, skip_next, skipping };

class client_state {
public:
  client_state(environment& shared, statistics& of_thread, request_port& port, connection& owner,
               const pipeline& output, client_info details);
  client_state(const client_state&) = delete;
  client_state& operator=(const client_state&) = delete;
  ~client_state();

  environment& env;
  statistics& stats;
  client_info info; ///< Call publish() after a change.
  transaction multi;
  causal_session session;    ///< Covers all causal buckets.
  replica_wait replicas;     ///< Covers all strong buckets.
  tracking_options tracking; ///< Only `caching` may be changed without track().
  reply_mode replies = reply_mode::on;
  bool closing = false;       ///< The connection is closed when all replies are written.
  bool token_due = false;     ///< The client has brought a session and will ask for its token.
  bool in_dump_guard = false; ///< See dispatch/dump_guard.hpp.
  bool ignores_limit = false; ///< Set by CLIENT NO-LIMIT.
  /// Set by follow_view(), and cleared when the connection's waits have been reviewed.
  bool rights_have_changed = false;
  std::shared_ptr<const std::vector<std::string>> read_from; ///< Set by KV.READFROM.
  std::shared_ptr<const quorum_choice> quorums;              ///< Set by KV.QUORUM. Null: the buckets' own.

  /// Adopts changed buckets and users. Fails, with the error for the client, if the connection has to be closed.
  result<void> follow_view();
  const cluster_view& view() const { return *view_; }
  const protocol::bucket& bucket() const { return *bucket_; }
  const route& via() const { return *route_; }
  /// The place of the bucket in bucket_times.
  uint16_t timed_as() const { return timed_as_; }
  /// @param by_db the client gave a number or nothing. If the bucket is dropped, its successor with that number counts.
  void select(const protocol::bucket& bucket, bool by_db = true);
  uint64_t hash_of(std::string_view key) const {
    return std::hash<std::string_view>{}(key) + bucket_->db * 0x9E3779B97F4A7C15U;
  }

  /// Null until the client has logged in, unless it need not.
  const acl::user_ptr& user() const { return user_; }
  void log_in(acl::user_ptr who);
  void log_out() { log_in(env.users()->anonymous_user()); }
  /// A user with the name in the client's certificate needs no password.
  void log_in_by_certificate(std::string name);
  /// Fails with NOPERM, and notes the denial, unless the user may run this command. @pre The client has logged in.
  result<void> check_right(const command& spec, const argument_views& args);
  /// Adds an entry to ACL LOG.
  void note_denied(std::string reason, std::string object, std::string user);

  void monitor(bool on);
  /// Call peer_exchange::share_subscribers() afterwards.
  void subscribe(subscription kind, const std::string& name, bool on);
  void track(tracking_options wanted);
  void note_broken_redirect();
  /// Ends MONITOR, tracking and all subscriptions.
  void stop_listening();
  const std::set<std::string>& subscribed(subscription kind) const { return subscribed_[kind]; }
  size_t subscriptions() const { return info.channels + info.patterns + info.shard_channels; }
  bool is_listening() const { return monitors_ || subscriptions() > 0; }

  /// Notes whether a blocking command waits for an element. @returns whether one did.
  bool set_blocked(bool on);
  bool blocked() const { return blocked_; }
  /// Notes whether the next command waits for the end of CLIENT PAUSE. As in Redis, the client then counts as blocked.
  /// @pre No command is in flight.
  void set_paused(bool on) { set_blocked(paused_ = on); }
  bool paused() const { return paused_; }

  // What CLIENT LIST shows.
  void publish() { env.clients.update(info, board_); }
  void note_command(const command* spec) {
    last_command_ = spec;
    last_us_ = stats.now_us;
  }
  client_activity activity() const;
  /// Call it once per batch of commands. @param waiting bytes that were read and not consumed.
  void show_activity(size_t waiting = 0);
  void show_awaited(awaited_keys keys) { board_.show(std::move(keys)); }
  bool killed() const { return board_.killed; }

private:
  result<void> follow_user();
  bool may_keep_listening() const;
  void publish_tracking();

  request_port& port_;
  connection& owner_;
  const pipeline& output_;
  const cluster_view* view_;
  const protocol::bucket* bucket_; // In view_, or in an older view if it has been dropped.
  const route* route_;
  bool by_db_ = true;
  uint16_t timed_as_ = 0;
  uint64_t users_version_;
  acl::user_ptr user_;
  bool monitors_ = false, blocked_ = false, paused_ = false;
  by_subscription<std::set<std::string>> subscribed_;
  activity_board board_;
  const command* last_command_ = nullptr;
  uint64_t last_us_;
  size_t input_waiting_ = 0;
};

} // namespace crema::gateway::resp
