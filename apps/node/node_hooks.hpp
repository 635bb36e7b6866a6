// The points at which `crema serve` takes part in the life of a node. All but load_data() are called on the main
// thread.
#pragma once

#include "actors/link/peer_call.hpp"
#include "apps/client/redis_url.hpp"
#include "base/result.hpp"
#include "config/address.hpp"
#include "gateway/context/options.hpp"
#include "messages/client.hpp"
#include "protocol/health/event.hpp"
#include "protocol/ring/address_book.hpp"
#include "protocol/topology/split_guards.hpp"
#include "storage/store.hpp"

#include <spdlog/logger.h>

#include <map>
#include <memory>
#include <set>
#include <string>

namespace crema {

class node_hooks {
public:
  using addresses = std::map<std::string, protocol::address>; ///< By the name of a member.
  using user_edits = std::map<std::string, std::string>;      ///< As ring::users. An empty text removes the user.
  using record_fn = std::function<void(protocol::event)>;

  struct node_view {
    protocol::ring_ptr ring;
    uint64_t origin = 0;
    std::function<bool(node_id)> is_up; ///< True for this node too.
    std::map<node_id, uint64_t> directories;
    protocol::rejections rejecting;
    std::set<peer_call> calls;   ///< Since the last view.
    std::string stall{};         ///< The cure for the members that stall a job.
    std::set<node_id> filling{}; ///< The owners of incomplete copies.
  };

  virtual ~node_hooks() = default;

  /// Called before all others.
  virtual void use_log(std::shared_ptr<spdlog::logger> log) = 0;
  /// The peer address of a member that a new node can ask. Called again whenever that member does not answer.
  /// Nothing: the node founds the cluster instead.
  virtual result<std::optional<config::address>> find_member() = 0;
  /// The member of this name has answered the request to join.
  virtual void on_answer(const std::string& member) = 0;
  /// The node is about to start with this ring, unless that fails. @returns further places to look for members.
  virtual result<addresses> on_start(const protocol::ring& ring) = 0;
  /// Adds the options that the configuration has no fields for.
  virtual void adjust(gateway::options& clients) = 0;
  /// Called again and again before load_data() and prepare(), until it returns true.
  virtual bool create_buckets(const protocol::ring& ring, client_backend& node) = 0;
  /// True if load_data() has to run before prepare(). Known after on_start().
  virtual bool loads_data() const = 0;
  /// Writes the cluster's first data through this private port of the node. Ends early after cli::interrupt().
  virtual result<void> load_data(const cli::redis_url& node) = 0;
  /// Called again and again while the node is linked with its peers. Clients can connect once it returns true.
  virtual bool prepare(const node_view& view, client_backend& node, const record_fn& record) = 0;
  /// Set once prepare() has waited in vain for a majority. Operators need the ports then, so the node opens them, and
  /// applies these edits to its own logins until prepare() is done.
  virtual std::optional<user_edits> waiting_edits() const = 0;
  /// Called several times a second, also before the node serves.
  /// @returns the members to dial at another address from now on.
  virtual addresses find_moved(const node_view& node) = 0;
  /// Called several times a second while the node serves. A failure stops the node at once.
  virtual result<void> watch(const node_view& node) = 0;
  /// The names of the settings in which the node's configuration differs from the cluster, for the status.
  virtual std::string differing_settings() const = 0;
  /// The node has stopped, and nothing writes to the store any more.
  virtual void on_stop(const storage::store& store) = 0;
};

} // namespace crema
