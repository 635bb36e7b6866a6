// The desk of blocked clients of one node process. It connects the production `blocked_clients` with the world, as
// gateway/resp/blocking_desk.cpp does with sockets, and it ends with its process.
#pragma once

#include "apps/simulation/world.hpp"
#include "protocol/modes/strong/blocked_clients.hpp"

namespace crema::simulation {

class simulated_desk final : protocol::strong::blocked_clients::outbox {
public:
  /// None of these may call the desk.
  class observer {
  public:
    virtual ~observer() = default;
    virtual bool has_left(uint64_t client) = 0;
    /// An attempt of the client has ended. @param told null: the attempt may have run, and its reply is lost.
    virtual void attempted(uint64_t client, const commands::reply* told) = 0;
    /// The desk pushes back what it has popped for a client that has left. Called again if that has succeeded.
    virtual void puts_back(const commands::arguments& command, bool is_done) = 0;
    /// Called once for each client, also if the process ends.
    virtual void ended(uint64_t client, const result<commands::reply>& outcome) = 0;
  };

  /// The desk must live as long as the world runs, because events refer to it.
  simulated_desk(world& w, size_t node, uint64_t id, observer& out);

  /// Ends all clients if the process has ended. @returns false from then on.
  bool check_process();
  void run(uint64_t client, vnode_id where, commands::arguments command);
  void unblock(uint64_t client);

private:
  void send(uint32_t request, vnode_id to, std::string encoded, bool is_poll) override;
  bool has_left(uint64_t client) override { return out_.has_left(client); }
  void blocked(uint64_t /*client*/) override {}
  void end(uint64_t client, result<commands::reply> outcome) override;
  void on_reply(uint32_t request, const client_reply& told);
  void set_timer();
  void close();

  world& w_;
  size_t node_;
  uint64_t life_;
  observer& out_;
  protocol::strong::blocked_clients desk_;
  std::set<uint64_t> clients_;
  std::map<uint32_t, uint64_t> attempts_; // The clients of the open attempts, by request.
  std::map<uint32_t, commands::arguments> put_backs_;
  std::set<sim_time> timers_;
  bool closed_ = false;
};

} // namespace crema::simulation
