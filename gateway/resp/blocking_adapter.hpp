// Connects the blocked clients of one gateway thread (protocol/modes/strong/blocking/blocked_clients.hpp) to its
// connections, its timer and its requests.
#pragma once

#include "config/worker_pool.hpp"
#include "gateway/client/request_port.hpp"
#include "gateway/resp/timer.hpp"
#include "protocol/modes/strong/blocking/blocked_clients.hpp"
#include "protocol/modes/strong/transactions/hot_keys.hpp"

#include <unordered_map>

namespace crema::gateway::resp {

class client_socket;
class worker;

class blocking_adapter final : protocol::strong::blocked_clients::outbox {
public:
  /// The low half of the ids of the poller's own requests. No request of a connection has it.
  static constexpr uint32_t own_slot = UINT32_MAX - 1;

  explicit blocking_adapter(worker& home);

  /// @param id of the reply that ends the command.
  void run(client_socket& socket, uint64_t id, blocking_request request);
  /// Ends the wait of a connection with this reply. Does nothing if it has no blocking command.
  void unblock(client_socket& socket, const commands::reply& last);
  void on_reply(client_reply&& reply);
  /// True if the connection has a blocking command, and no attempt of it is open.
  bool is_waiting(client_socket& socket) const { return has(socket) && clients_.is_waiting(ids_.at(&socket)); }
  bool has(client_socket& socket) const { return ids_.contains(&socket); }
  /// Null if the connection has no blocking command.
  const commands::arguments* command_of(client_socket& socket) const {
    return has(socket) ? clients_.command_of(ids_.at(&socket)) : nullptr;
  }
  /// Pushes back what a closed connection has popped and has not been sent.
  void put_back(client_socket& socket);
  bool is_settled() const { return clients_.is_settled() && decoding_ == 0; }
  size_t size() const { return by_id_.size(); }
  void stop() { timer_.cancel(); }

private:
  void send(uint32_t request, protocol::strong::blocked_clients::outgoing what) override;
  bool has_left(uint64_t client) override;
  vnode_id place_of(vnode_id home, std::string_view key) override;
  bool can_cancel_many() override;
  void blocked(uint64_t client) override;
  void end(uint64_t client, result<commands::reply> outcome) override;
  void end_encoded(uint64_t client, std::string_view encoded) override;
  void deliver(uint64_t client, client_reply reply);
  void lost(vnode_id where, const std::string& why) override;
  std::chrono::nanoseconds now() const;
  void set_timer();
  void start_put_backs(std::vector<std::pair<vnode_id, commands::arguments>> all);

  worker& home_;
  protocol::strong::blocked_clients clients_;
  protocol::strong::hot_keys hot_keys_; // A blocked client keeps its home, so the coordinator cannot choose it.
  std::unordered_map<uint64_t, client_socket*> by_id_;
  std::unordered_map<client_socket*, uint64_t> ids_;
  std::shared_ptr<void> hold_; // While there are push-backs.
  timer timer_;
  std::optional<std::chrono::nanoseconds> timer_due_;
  size_t decoding_ = 0; // The jobs of decoder_ whose results have not arrived.
  config::worker_pool decoder_{"crema-push-back",
                               config::worker_pool::on_demand{}}; // Turns large replies into commands.
};

} // namespace crema::gateway::resp
