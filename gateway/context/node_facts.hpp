// Facts about the node that the gateway reads directly, without a message to the actors. All calls are thread-safe.
// The defaults describe a node that knows nothing, so a test overrides only what it needs.
#pragma once

#include "base/result.hpp"
#include "commands/function_library.hpp"
#include "config/peer_secret.hpp"
#include "config/tls/peer_trust.hpp"
#include "protocol/data/past.hpp"
#include "protocol/ring/bucket_keys.hpp"
#include "protocol/sync/settled_writes.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace crema::gateway {

class node_facts {
public:
  virtual ~node_facts() = default;

  // The process.
  /// @returns false if there is no such level.
  virtual bool set_log_level(const std::string& /*level*/) { return false; }
  virtual std::string log_level() const { return "info"; }
  /// As tls::credentials::ends_at(); 0 if the node has no certificate.
  virtual int64_t certificate_ends() const { return 0; }
  /// True if the TLS files have changed and cannot be used, so that the node would not start with them.
  virtual bool has_unusable_tls_files() const { return false; }
  virtual tls::peer_trust tls_trust() const { return {}; }
  virtual config::secret_state secret() const { return {}; }
  /// Raises the limit of open files by `count` above what the node has arranged at its start, if the system allows it.
  /// @returns how many more files the system allows, at most `count`.
  virtual uint64_t allow_more_files(uint64_t count) { return count; }
  struct readings {
    uint64_t disk_room = 0, sync_ms = 0;
    uint64_t round_trip_us = 0; ///< The nearer half of the peers has answered within this time since the last call.
  };
  virtual readings take_readings() { return {}; }
  /// The names of the peers that this node takes for slow.
  virtual std::set<std::string> slow_peers() const { return {}; }
  /// Begins an orderly stop of the node.
  virtual void shut_down() {}
  /// While the result is held, the node is not removed, and peers that stop with it stay.
  virtual std::shared_ptr<void> hold_for_pops() { return nullptr; }

  // The cluster.
  /// The members that are up, including this node. Empty: all of them.
  virtual std::set<std::string> members_up() const { return {}; }
  /// True while a member runs a release without collections.
  virtual bool has_older_members() const { return false; }
  /// The names of the members that have not been seen with this format, which came with the commands of Redis 7.4.
  virtual std::string members_without_field_deadlines() const { return {}; }
  /// True if all members that are up speak this message version.
  virtual bool all_speak(uint16_t /*version*/) const { return true; }
  /// False while a member is known to run a release without transactions across partitions.
  virtual bool may_cross_partitions() const { return true; }
  /// True once the members have agreed to store such transactions, which they do for the first one.
  virtual bool has_crossed_partitions() const { return false; }
  /// Milliseconds since 1970, as the members agree. Nothing: the wall clock counts.
  virtual std::optional<uint64_t> cluster_ms() const { return std::nullopt; }
  /// Counts the keys of this node, and answers soon on another thread. @returns false if it cannot, and never answers.
  virtual bool count_keys(const bucket_keys_answer& /*answer*/) { return false; }
  /// The number of keys that have expired in the whole cluster.
  virtual uint64_t expired_keys() const { return 0; }
  virtual uint64_t evicted_keys() const { return 0; }
  virtual uint64_t expired_fields() const { return 0; }
  /// The bytes that count against the budget of a strong bucket, as far as this node knows without asking.
  virtual uint64_t used_bytes(bucket_id /*bucket*/) const { return 0; }

  // Causal sessions.
  /// Removes the writes that all owners have from a session's past.
  virtual void settle(protocol::past& /*seen*/) const {}
  /// When the data of the whole cluster was restored. Nothing: never.
  virtual std::optional<protocol::restored_data> restored() const { return std::nullopt; }
  /// protocol::causal::issuer::founding; 0 if it is not known.
  virtual uint64_t founding() const { return 0; }

  // Scripts. The gateway does not depend on Lua.
  /// The error with which SCRIPT LOAD refuses a script; empty if it compiles.
  virtual std::string fault_of_script(const std::string& /*script*/) const { return {}; }
  /// Runs the code of FUNCTION LOAD to learn its functions, which may take half a second.
  virtual result<commands::function_library> compile_library(const std::string& /*code*/) const {
    return fail("ERR the simulator cannot run scripts");
  }
};

} // namespace crema::gateway
