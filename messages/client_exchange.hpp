// The interface between the actors and the gateway of a node, so that all gateways act as one server towards clients
// (docs/internals/clients.md). Free of CAF, like client.hpp. All calls are thread-safe.
#pragma once

#include "base/scan_pace.hpp"
#include "commands/arguments.hpp"
#include "commands/reply.hpp"
#include "messages/client.hpp"
#include "protocol/clients/key_change.hpp"

#include <map>
#include <memory>
#include <string_view>
#include <vector>

namespace crema {

class client_exchange {
public:
  // From the gossiper.
  /// @param reachable the peers that are linked or have a relay, and whether they understand notes.
  virtual void on_peers(const std::map<node_id, bool>& reachable) = 0;
  /// The gateway of another node has called client_backend::send_note().
  virtual void on_note(node_id from, std::string_view note) = 0;
  virtual void on_tick() = 0;
  /// A client of another node has published a message.
  virtual void on_published(const std::string& channel, const std::string& text, bool sharded) = 0;
  /// The scripts that clients have loaded, for a peer that has just been linked.
  virtual std::vector<script_news> loaded_scripts() const = 0;
  /// Applies a SCRIPT LOAD or SCRIPT FLUSH of another node. @returns whether it was new.
  virtual bool learn_script(const script_news& news) = 0;

  // From the primaries of strong buckets.
  /// True while a client of any node tracks keys.
  virtual bool wants_changes() const = 0;
  /// @returns a pointer that expires when the nodes of those clients have the changes, or are no longer waited for.
  virtual std::weak_ptr<void> announce(std::vector<protocol::key_change> changes) = 0;
  /// The node's script cache. @returns null if it lacks the script.
  virtual std::shared_ptr<const std::string> find_script(const std::string& digest) = 0;
  virtual void cache_script(std::string_view script) = 0;
  /// The reply to INFO, PUBSUB, PUBLISH or SPUBLISH in a script. Nothing is published.
  virtual commands::reply answer_script(const commands::arguments& command) const = 0;
  /// Sends a keyspace notification to the subscribers at all nodes.
  virtual void publish(std::string channel, std::string text) = 0;
  /// True if clients have a command of this name. @param is_called a script has called it and is refused.
  virtual bool is_client_command(std::string_view name, bool is_called) = 0;
  /// The cursor of a SCAN in a script or transaction that goes on from this place.
  virtual uint64_t cursor_after(vnode_id where, const scan_place& place, uint64_t previous) = 0;
  /// The reverse. Empty: this node does not know the cursor.
  virtual scan_place place_of_cursor(bucket_id bucket, uint64_t cursor) = 0;

protected:
  ~client_exchange() = default;
};

} // namespace crema
