// A node that becomes a member of a running cluster: it learns what the cluster is like, and waits until the members
// have agreed on it.
#pragma once

#include "apps/node/run_node.hpp"
#include "protocol/ring/ring.hpp"
#include "storage/store.hpp"

#include <spdlog/logger.h>

#include <csignal>
#include <memory>

namespace crema {

/// What the cluster is like, as kept in the data directory of a node that joined it (`joined.json`).
struct shape_result {
  std::optional<std::string> shape; ///< config::shape_of; nothing: it did not join, or `error` says what is wrong.
  std::string error;
};
shape_result kept_shape(const std::string& data_dir);
/// @returns an error, or nothing.
std::string keep_shape(const std::string& data_dir, const std::string& shape);

/// Puts the shape into the configuration of the node. @returns an error, or nothing.
std::string take_shape(config::cluster_config& config, const std::string& shape, const std::string& from);

/// A cluster that runs, as one of its members tells.
struct running_cluster {
  peer_address member;
  std::string shape;                  ///< config::shape_of.
  std::optional<protocol::ring> ring; ///< Nothing: the node that asks is no member.
};
/// Asks the other nodes of the file, once. A new node must not begin a second cluster beside the one that they are.
/// @returns nothing, if none answers: they have not been started yet either.
std::optional<running_cluster> find_running_cluster(const config::cluster_config& config,
                                                    const config::node_config& me);

/// How long the member is asked again and again.
enum class join_end : uint8_t {
  done,
  stopped,
  refused,
  founds, ///< The hooks have decided that this node founds the cluster. Only before it has a data directory.
};

/// The same for a node that has asked to be let in and was stopped before it was: until one answers. It must not begin
/// a cluster of its own, however long the others are away.
/// @param signals blocked; one of them ends the waiting.
join_end wait_for_running_cluster(const config::cluster_config& config, const config::node_config& me,
                                  spdlog::logger& log, const sigset_t& signals, running_cluster& found);

class join_client {
public:
  /// @param signals blocked; one of them ends the waiting.
  /// @param hooks if not null, they find a member in place of `member`.
  join_client(const config::cluster_config& config, const config::node_config& me, peer_address member,
              std::shared_ptr<spdlog::logger> log, const sigset_t& signals, node_hooks* hooks = nullptr)
      : config_(config), me_(me), member_(std::move(member)), log_(std::move(log)), signals_(signals), hooks_(hooks) {}

  /// Asks what the cluster is like until there is an answer.
  join_end fetch_shape(std::string& shape);
  /// Asks to become a member until the node is one; its ring is in the store then.
  join_end become_member(storage::store& store, uint64_t directory);

private:
  template <class Done>
  join_end ask(uint64_t directory, Done done);
  /// @returns false if a signal has come first.
  bool wait_for_room();
  bool find_member();
  bool note_silence(const std::string& why);

  const config::cluster_config& config_;
  const config::node_config& me_;
  peer_address member_;
  std::shared_ptr<spdlog::logger> log_;
  const sigset_t& signals_;
  node_hooks* hooks_;
  bool has_member_ = false; // The hooks have found `member_`, and it has not been silent since.
  bool founds_ = false;
  std::string told_;         // The last failure that was logged.
  size_t wrong_secrets_ = 0; // Attempts in a row.
};

} // namespace crema
