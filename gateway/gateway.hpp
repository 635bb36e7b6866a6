// What clients speak: RESP and HTTP, on threads of their own, in front of a client_backend.
#pragma once

#include "gateway/context/options.hpp"
#include "messages/client.hpp"
#include "messages/client_exchange.hpp"

#include <memory>
#include <optional>
#include <string>

namespace crema::protocol {
struct node_condition;
}

namespace crema::gateway {

namespace resp {
class slot_readers;
}

class gateway {
public:
  /// @param backend must outlive the gateway.
  gateway(options opts, client_backend& backend);
  ~gateway();
  gateway(const gateway&) = delete;
  gateway& operator=(const gateway&) = delete;

  /// Opens both ports and starts the threads. @returns an error in words, and then nothing is left running.
  std::optional<std::string> start();
  /// Stops accepting, lets commands in flight finish (options::stop_grace at most), closes everything and ends the
  /// threads. Pops are waited for until their elements have been sent or pushed back. Blocks; the backend must still
  /// answer. May be called twice.
  void stop();
  /// Commands wait while the node starts. A drained node closes connections after their next reply, or idle ones a
  /// second later. A node that steps aside closes them at once. On new connections, both answer only operators and
  /// redirect clients for Redis Cluster. Call it from one thread at a time.
  void set_condition(const protocol::node_condition& condition);

  /// Calls `then`, on any thread, when the writes have ended that clients began with rights that have changed since.
  void await_revoked_writes(const std::function<void()>& then);

  /// The interface through which this node's actors reach the clients. It lives as long as the gateway.
  client_exchange& exchange();

  /// The cluster has changed. Thread-safe.
  void set_view(cluster_view view);

  /// Where it listens, once started; of interest if the system chose.
  uint16_t resp_port() const;
  uint16_t http_port() const;
  /// RESP connections.
  size_t clients() const;
  /// The clients that have read the slots of Redis Cluster at any node.
  resp::slot_readers& cluster_clients();

private:
  struct implementation;
  std::unique_ptr<implementation> implementation_;
};

} // namespace crema::gateway
