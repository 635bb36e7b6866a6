// The poller of blocked clients of one node process. It connects the production `blocked_clients` with the world, as
// gateway/resp/blocking_adapter.cpp does with sockets, and it ends with its process.
#pragma once

#include "apps/simulation/workloads/strong_calls.hpp"
#include "apps/simulation/world/world.hpp"
#include "protocol/modes/strong/blocking/blocked_clients.hpp"

namespace crema::simulation {

class simulated_poller final : protocol::strong::blocked_clients::outbox {
public:
  /// None of these may call the poller, except for linger().
  class observer {
  public:
    virtual ~observer() = default;
    virtual bool has_left(uint64_t client) = 0;
    virtual void begins_pop(uint64_t client) = 0;
    /// A pop of the client has ended. @param told null: the pop may have run, and its reply is lost in a crash.
    virtual void attempted(uint64_t client, const commands::reply* told) = 0;
    virtual void has_put_back(const simulated_poller& by, const commands::arguments& command) = 0;
    /// Called once for each client, also if the process ends.
    virtual void ended(uint64_t client, const result<commands::reply>& outcome) = 0;
  };

  /// The poller must live as long as the world runs, because events refer to it.
  simulated_poller(world& w, size_t node, uint64_t id, observer& out);

  /// Ends all clients if the process has ended. @returns false from then on.
  bool check_process();
  void run(uint64_t client, vnode_id where, commands::arguments command);
  /// Runs a pop that does not block, and pushes back what it takes for a client that has left.
  void pop(uint64_t client, vnode_id where, commands::arguments command);
  void unblock(uint64_t client);
  /// A reply does not reach its client. The connection ends after `time`, and then `put_back` is sent.
  void linger(vnode_id where, commands::arguments put_back, sim_time time);
  /// Ends all such connections now.
  void end_lingering();
  bool is_waiting(uint64_t client) const { return poller_.is_waiting(client); }
  bool is_settled() const { return poller_.is_settled() && plain_pops_ == 0 && lingering_.empty(); }
  bool has_crashed() const { return w_.has_crashed(node_, life_); }

private:
  void send(uint32_t request, protocol::strong::blocked_clients::outgoing what) override;
  /// @param key if not empty, it chooses the partition.
  void submit(protocol::strong::blocked_clients::outgoing what, const std::string& key, const world::reply_fn& done);
  bool has_left(uint64_t client) override { return out_.has_left(client); }
  vnode_id place_of(vnode_id home, std::string_view key) override {
    return place_in(w_.ring_of(node_), home.bucket, key);
  }
  void blocked(uint64_t /*client*/) override {}
  void end(uint64_t client, result<commands::reply> outcome) override;
  void lost(vnode_id /*where*/, const std::string& why) override { w_.trace("a push-back is given up: " + why); }
  void begin_pop(uint64_t client);
  void on_popped(uint64_t client, const commands::reply* told);
  void set_timer();
  void close();

  world& w_;
  size_t node_;
  uint64_t life_;
  observer& out_;
  protocol::strong::blocked_clients poller_;
  std::set<uint64_t> clients_;
  std::set<uint64_t> popping_; // The clients with a pop in flight.
  size_t plain_pops_ = 0;
  std::vector<std::pair<vnode_id, commands::arguments>> lingering_;
  std::shared_ptr<void> hold_; // Set while something has to be pushed back.
  std::set<sim_time> timers_;
  bool closed_ = false;
};

} // namespace crema::simulation
